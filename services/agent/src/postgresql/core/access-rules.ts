// koi's lines in pg_hba.conf: the role koi may connect from the hosts of the cluster, and from nowhere else. They come
// before the host's own rules, which may admit any role.
import type { Member } from '../../core/facts/invocation.ts';

const OWN_RULE = /^host(?:ssl)? (?:all,)?replication koi (\S+) \S+ # koi: (.*)$/;
const LAST_RULE = 'host all,replication koi all reject # koi: all others';

/**
 * The line that keeps standbys away from data that were changed by hand. Standbys follow the next master before its
 * promotion, and would replay those changes.
 */
const NO_REPLICATION = 'host replication koi all reject # koi: changed by hand';

const ADDRESS = /^(\d+(\.\d+){3}|[0-9a-f]*:[0-9a-f:.]+)$/;

/** From where, and how, the role koi may connect. */
export interface Admission {
  readonly members: readonly Member[];
  /** Further addresses of members. */
  readonly aliases: readonly Member[];
  /** The setting peer-networks. */
  readonly networks: readonly string[];
  readonly requiresTls: boolean;
  readonly isChangedByHand?: boolean;
}

/** Removes trailing white space. An editor or a tool may have changed the ends of all lines, also of koi's. */
function withoutEnd(line: string): string {
  return line.replace(/[ \t\r]+$/, '');
}

function linesOf(text: string): readonly string[] {
  return text.split('\n').map(withoutEnd);
}

/** Whether a line of pg_hba.conf is koi's rule in the form of 05514e2, which admits its role from any address. */
function isOpenRule(line: string): boolean {
  return /^host(ssl)? all,replication koi all scram-sha-256$/.test(line);
}

/** Whether this text of pg_hba.conf still has the rule that admits the role koi from any address. */
export function hasOpenRule(text: string): boolean {
  return linesOf(text).some(isOpenRule);
}

/** Whether this text of pg_hba.conf has koi's line that rejects replication because the data were changed by hand. */
export function refusesStandbys(text: string): boolean {
  return linesOf(text).includes(NO_REPLICATION);
}

/**
 * Returns the lines that koi wants at the top of pg_hba.conf: they admit the role koi from the cluster's hosts and
 * networks, and reject it elsewhere. `text` is the present file, whose lines stay for hosts that have not
 * reported their addresses.
 */
export function ownRules(
  text: string,
  { members, aliases, networks, requiresTls, isChangedByHand }: Admission,
): readonly string[] {
  const rule = (network: string, note: string) =>
    `${requiresTls ? 'hostssl' : 'host'} all,replication koi ${network} scram-sha-256 # koi: ${note}`;
  const sources = members.flatMap(({ name, sources = [] }) =>
    sources.map((address) => ({ name, address })),
  );
  const present = [...members, ...sources, ...aliases].flatMap(({ name, address }) => {
    const member = members.find((one) => one.name === name);
    if (member === undefined || !ADDRESS.test(address)) return [];
    return [rule(`${address}/${address.includes(':') ? 128 : 32}`, `${name}=${member.address}`)];
  });
  // A line stays until its host has left, has another address, or has reported its sources. After a boot or an
  // election, koi may know none of that yet.
  const kept = linesOf(text).flatMap((line) => {
    const [, network = '', note = ''] = OWN_RULE.exec(line) ?? [];
    const [name, address] = note.split('=');
    const stays = members.some(
      (one) =>
        one.name === name && one.sources === undefined && [address, ''].includes(one.address),
    );
    return address !== undefined && (stays || members.length === 0) ? [rule(network, note)] : [];
  });
  return [
    ...(isChangedByHand ? [NO_REPLICATION] : []),
    ...[...new Set([...present, ...kept])].toSorted(),
    ...networks.map((network) => rule(network, 'peer-networks')),
    LAST_RULE,
  ];
}

/** Returns the text of pg_hba.conf without the lines that koi has added. */
export function withoutOwnRules(text: string): string {
  const isOwn = (line: string) => isOpenRule(line) || OWN_RULE.test(line);
  const others = text.split('\n').filter((line) => !isOwn(withoutEnd(line)));
  return others.join('\n');
}

/** Returns the text of pg_hba.conf with `rules` at the top, and without koi's earlier lines. */
export function withOwnRules(text: string, rules: readonly string[]): string {
  return `${[...rules, withoutOwnRules(text)].join('\n').replace(/\n+$/, '')}\n`;
}

/** Returns the networks, such as 10.0.0.1/32, from which these lines of koi in pg_hba.conf admit its role. */
export function networksIn(rules: readonly string[]): readonly string[] {
  return rules
    .filter((line) => line !== LAST_RULE && line !== NO_REPLICATION)
    .map((line) => OWN_RULE.exec(line)?.[1] ?? '');
}

/** The fields of each rule, with the number of its first line. A backslash at its end continues a line. */
function rulesIn(text: string): readonly { number: number; fields: readonly string[] }[] {
  let next = 1;
  return text.split(/(?<!\\\r*)\n/).map((lines) => {
    const number = next;
    next += lines.split('\n').length;
    const [rule = ''] = /^(?:"[^"]*"|[^#])*/.exec(lines.replace(/\\\r*\n/g, '')) ?? [];
    return { number, fields: rule.match(/(?:"[^"]*"|,[ \t]*|[^ \t\r])+/g) ?? [] };
  });
}

/** Whether a field matches postgres. Undefined if only the server can tell: for a group, a pattern or another file. */
function namesPostgres(field = ''): boolean | undefined {
  const names = field.split(/,\s*/);
  if (names.some((name) => /^(all|sameuser|samerole|postgres|"postgres")$/.test(name))) return true;
  return names.some((name) => /^(@|"?[+/])/.test(name)) ? undefined : false;
}

/**
 * Returns the number of the line in pg_hba.conf that keeps postgres from logging in on the socket without a password,
 * or undefined if this file alone shows none. The line's text is not returned: its options may have a password.
 */
export function ruleAgainstPostgres(text: string): number | undefined {
  for (const { number, fields } of rulesIn(text)) {
    const [kind = '', databases, users, method = ''] = fields;
    if (kind.startsWith('include')) return undefined;
    const fits = [namesPostgres(databases), namesPostgres(users)];
    if (kind !== 'local' || fits.includes(false)) continue;
    return fits.includes(undefined) || /^"?(peer|ident|trust)"?$/.test(method) ? undefined : number;
  }
  return undefined;
}
