// How a replica's ACL users differ from those of its master (T5). Redis does not replicate them. No text has a hash.
import { COPY_AND_RESTART, type Difference, shortened } from '../../core/rules/differences.ts';

interface Users {
  readonly host: string;
  readonly version: string;
  /** The lines of ACL LIST. */
  readonly users: readonly string[] | undefined;
}

interface User {
  readonly isOn: boolean;
  /** Their hashes, or `nopass`. */
  readonly passwords: readonly string[];
  readonly rules: readonly string[];
}

const PASSWORD = /^(#|nopass$)/;

/** Versions differ in whether they list the last three. */
const NO_RULE = /^(on|off|resetchannels|(skip-)?sanitize-payload)$/;

const RULES_MAX = 120;

export function usersIn(lines: readonly string[]): ReadonlyMap<string, User> {
  return new Map(
    lines.map((line) => {
      const [, name = '', ...words] = line.split(' ');
      const passwords = words.filter((word) => PASSWORD.test(word));
      const rules = words.filter((word) => !PASSWORD.test(word) && !NO_RULE.test(word));
      return [name, { isOn: words.includes('on'), passwords, rules }];
    }),
  );
}

/** False if only the server could tell, as for two different categories. */
function allowsAsMuch({ rules: own }: User, { rules: wanted }: User): boolean {
  const wildcardFor = (rule: string) =>
    ({ '~': '~*', '%': '~*', '&': '&*', '+': '+@all' })[rule[0] ?? ''];
  const grants = (rule: string) => own.includes(rule) || own.includes(wildcardFor(rule) ?? rule);
  const isDenial = (rule: string) => rule.startsWith('-');
  return (
    wanted.every((rule) => isDenial(rule) || grants(rule)) &&
    own.every((rule) => !isDenial(rule) || rule === '-@all' || wanted.includes(rule))
  );
}

export function userDifferences(
  here: Users,
  master: Users,
  koiUser: string,
): readonly Difference[] {
  if (here.users === undefined || master.users === undefined) return [];
  const [ownUsers, wantedUsers] = [usersIn(here.users), usersIn(master.users)];
  const { host } = master;
  return [...new Set([...wantedUsers.keys(), ...ownUsers.keys()])].flatMap((name) => {
    const [own, wanted] = [ownUsers.get(name), wantedUsers.get(name)];
    const difference = (turnsAway: boolean, fault: string): Difference => ({
      name: `user:${name}`,
      turnsAway,
      text: `the user ${shortened(name)} ${fault}`,
      remedy: COPY_AND_RESTART,
    });
    if (!wanted?.isOn)
      return own?.isOn ? difference(false, `can log in here, but not on ${host}`) : [];
    if (!own?.isOn) return difference(true, `can log in on ${host}, but not here`);
    const lacksPassword =
      !own.passwords.includes('nopass') &&
      wanted.passwords.some((one) => !own.passwords.includes(one));
    const lacking = `lacks a password that it has on ${host}`;
    // While koi's own password changes, a server that has not restarted yet has the old one too.
    if (lacksPassword && name !== koiUser) return difference(true, lacking);
    if (own.rules.toSorted().join() === wanted.rules.toSorted().join())
      return lacksPassword ? difference(false, lacking) : [];
    const [mine, theirs] = [own, wanted].map(({ rules }) => shortened(rules.join(' '), RULES_MAX));
    // Two versions may describe the same rights in other words.
    const turnsAway = here.version === master.version && !allowsAsMuch(own, wanted);
    return difference(turnsAway, `has the rules "${mine}" here, and "${theirs}" on ${host}`);
  });
}
