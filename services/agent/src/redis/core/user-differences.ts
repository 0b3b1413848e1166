// How a replica's ACL users differ from those of its master (T5). Redis does not replicate them. No text has a hash.
import { COPY_AND_RESTART, type Difference, shortened } from '../../core/rules/differences.ts';
import { type Categories, RightsJudge, type Selector, selectorKey } from './user-rights.ts';

interface Users {
  readonly host: string;
  readonly version: string;
  /** The lines of ACL LIST. */
  readonly users: readonly string[] | undefined;
  readonly userNames?: readonly string[] | undefined;
}

interface User {
  readonly isOn: boolean;
  /** Their hashes, or `nopass`. */
  readonly passwords: readonly string[];
  /** Its own rules come first. */
  readonly selectors: readonly Selector[];
}

const PASSWORD = /^(#|nopass$)/;

/** Versions differ in whether they list the last three. */
const NO_RULE = /^(on|off|resetchannels|(skip-)?sanitize-payload)$/;

const RULES_MAX = 120;

/** Before 7.2, Redis computes for milliseconds to list one user's rules, and serves nobody until the list's end. */
const SLOW_USERS_MAX = 300;

/** Whether ACL LIST would stall this server: it is older than Redis 7.2, and has more than 300 users. */
export function hasTooManyUsers({
  version,
  userNames = [],
}: Pick<Users, 'version' | 'userNames'>): boolean {
  return userNames.length > SLOW_USERS_MAX && /^redis_version:(6|7\.0)\./.test(version);
}

/** Parses the lines of ACL LIST into users, by name. */
export function usersIn(lines: readonly string[]): ReadonlyMap<string, User> {
  return new Map(
    lines.map((line) => {
      const [, name = '', ...words] = line.split(' ');
      const passwords = words.filter((word) => PASSWORD.test(word));
      const selectors = words
        .join(' ')
        .split(' (')
        .map((text, place) => (place === 0 ? text : text.slice(0, -1)).split(' '))
        .map((rules) => rules.filter((word) => !PASSWORD.test(word) && !NO_RULE.test(word)));
      return [name, { isOn: words.includes('on'), passwords, selectors }];
    }),
  );
}

/**
 * Returns the command categories, such as `@read`, that occur in ACL lines that only one of the two servers has. `@all`
 * is left out.
 */
export function disputedCategories(here: Users, master: Users): readonly string[] {
  const [own, wanted] = [new Set(here.users), new Set(master.users)];
  const lines = [...own, ...wanted].filter((line) => own.has(line) !== wanted.has(line));
  return [...new Set(lines.join(' ').match(/(?<= [+-])@(?!all\b)[\w-]+/g))];
}

function rightsKey({ selectors }: User): string {
  return selectors.map(selectorKey).toSorted().join('\n');
}

function shownRules({ selectors: [own = [], ...others] }: User): string {
  return shortened([...own, ...others.map((rules) => `(${rules.join(' ')})`)].join(' '), RULES_MAX);
}

function nameDifferences(here: Users, { userNames = [], host }: Users): readonly Difference[] {
  const own = new Set(here.userNames ?? userNames);
  const missing = userNames
    .filter((name) => !own.has(name))
    .map((name) => ({
      name: `user:${name}`,
      turnsAway: true,
      text: `the user ${shortened(name)} exists on ${host}, but not here`,
      remedy: COPY_AND_RESTART,
    }));
  const text =
    'koi is comparing only the user names, ' +
    `because listing more than ${SLOW_USERS_MAX} users would stall the server`;
  return [...missing, { name: 'users', turnsAway: false, text, remedy: 'Upgrade to Redis 7.2' }];
}

/**
 * Returns how this server's ACL users differ from the master's in logins, passwords and rights. If there are too many
 * users to list, only their names are compared. Empty if a server refuses ACL LIST.
 */
export function userDifferences(
  here: Users,
  master: Users,
  koiUser: string,
  categories: Categories = new Map(),
): readonly Difference[] {
  if ([here, master].some(hasTooManyUsers)) return nameDifferences(here, master);
  if (here.users === undefined || master.users === undefined) return [];
  const [ownUsers, wantedUsers] = [usersIn(here.users), usersIn(master.users)];
  const { host } = master;
  const judge = new RightsJudge(categories);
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
    const lacking = `is missing a password that it has on ${host}`;
    // While koi's own password changes, a server that has not restarted yet has the old one too.
    if (lacksPassword && name !== koiUser) return difference(true, lacking);
    if (rightsKey(own) === rightsKey(wanted))
      return lacksPassword ? difference(false, lacking) : [];
    const [mine, theirs] = [own, wanted].map(shownRules);
    // Two versions may describe the same rights in other words.
    const turnsAway =
      here.version === master.version && judge.lacksRights(own.selectors, wanted.selectors);
    return difference(turnsAway, `has the rules "${mine}" here, but "${theirs}" on ${host}`);
  });
}
