// Whether the clients that one pg_hba.conf admits would get the same answer from another one. The first line that fits
// a client decides, so the order matters.
import { ClientIndex, type Indexed } from './client-index.ts';
import type { AccessRule } from './server-profile.ts';

/** The clients of one kind of connection, one database, one user and one network of a rule. */
interface Clients extends Indexed {
  readonly rule: AccessRule;
  /** The number of the rule in its list. */
  readonly index: number;
  readonly transport: string;
  readonly database: string;
  readonly user: string;
  /** `4:` or `6:` and the bits of a prefix; or a word such as samenet, which only the server can resolve. */
  readonly network: string;
}

/** Limits on the size and the work of a comparison, since the agent does nothing else meanwhile. */
const CLIENTS_MAX = 60_000;
const STEPS_MAX = 2_000_000;

const TRANSPORTS: Readonly<Record<string, readonly string[]>> = {
  host: ['tls', 'gss', 'plain'],
  hostssl: ['tls'],
  hostnossl: ['gss', 'plain'],
  hostgssenc: ['gss'],
  hostnogssenc: ['tls', 'plain'],
};

/** Returns an IPv4 or IPv6 address as a string of 0s and 1s. */
function bitsOf(address: string): string {
  const bits = (group: string, radix: number, width: number) =>
    Number.parseInt(group, radix).toString(2).padStart(width, '0');
  const groupBits = (group: string) =>
    group.includes('.')
      ? group
          .split('.')
          .map((byte) => bits(byte, 10, 8))
          .join('')
      : bits(group, 16, 16);
  const [start = '', end = ''] = address
    .split('::')
    .map((half) => half.split(':').filter(Boolean).map(groupBits).join(''));
  return start.padEnd(address.includes(':') ? 128 - end.length : 32, '0') + end;
}

/** Returns the CIDR prefix length of an IPv4 or IPv6 netmask, such as 24 for 255.255.255.0. */
export function prefixLengthOf(netmask: string): number {
  return bitsOf(netmask).lastIndexOf('1') + 1;
}

function networksOf({ address, netmask }: AccessRule): readonly string[] {
  if (address === 'all') return ['4:', '6:'];
  if (address === null || netmask === null) return [address?.toLowerCase() ?? ''];
  return [`${address.includes(':') ? 6 : 4}:${bitsOf(address).slice(0, prefixLengthOf(netmask))}`];
}

/**
 * Returns a key for comparing lines of pg_hba.conf. It ignores their place, and the order of their databases and users.
 */
export function keyOf(rule: AccessRule): string {
  const { type, databases, users, address, netmask, method, digest } = rule;
  return `${type} ${databases.toSorted()} ${users.toSorted()} ${address?.toLowerCase()} ${netmask} ${method} ${digest}`;
}

function countClients(rules: readonly AccessRule[]): number {
  const countOf = ({ type, databases, users, address }: AccessRule) =>
    (TRANSPORTS[type]?.length ?? 1) * databases.length * users.length * (address === 'all' ? 2 : 1);
  return rules.reduce((sum, rule) => sum + countOf(rule), 0);
}

/** Returns the keys for `ClientIndex`. A network's key is its /24, or its /64 with IPv6. A wider network has none. */
function indexKeysOf(words: Pick<Clients, Field['name']>): Indexed['keys'] {
  return FIELDS.map(({ name, isVague }) => {
    const word = words[name];
    if (word === 'all' || isVague(word)) return undefined;
    if (name !== 'network') return word;
    const length = '4:'.length + (word.startsWith('4') ? 24 : 64);
    return word.length < length ? undefined : word.slice(0, length);
  });
}

function clientsOf(rule: AccessRule, index: number): readonly Clients[] {
  const networks = networksOf(rule);
  const transports = TRANSPORTS[rule.type] ?? [rule.type];
  return rule.databases.flatMap((database) =>
    rule.users.flatMap((user) =>
      networks.flatMap((network) => {
        const keys = indexKeysOf({ database, user, network });
        return transports.map((transport) => ({
          rule,
          index,
          transport,
          database,
          user,
          network,
          keys,
        }));
      }),
    ),
  );
}

interface Field {
  readonly name: 'database' | 'user' | 'network';
  readonly includes: (wide: string, narrow: string) => boolean;
  /** Whether only the server knows whom this word means, as for a group or a pattern. */
  readonly isVague: (word: string) => boolean;
}

const isPrefix = (network: string) => network[1] === ':';

const FIELDS: readonly Field[] = [
  {
    name: 'database',
    includes: (wide, narrow) => wide === narrow || wide === 'all',
    isVague: (word) => /^(\/|same(user|role|group)$)/.test(word),
  },
  {
    name: 'user',
    includes: (wide, narrow) => wide === narrow || wide === 'all',
    isVague: (word) => word.startsWith('+') || word.startsWith('/'),
  },
  {
    name: 'network',
    includes: (wide, narrow) =>
      isPrefix(narrow) ? isPrefix(wide) && narrow.startsWith(wide) : [narrow, '4:'].includes(wide),
    isVague: (word) => !isPrefix(word),
  },
];

/**
 * Whether both use the same transport, and both or neither replicate. The database `all` does not include replication.
 */
function isSameKind(one: Clients, other: Clients): boolean {
  return (
    one.transport === other.transport &&
    (one.database === 'replication') === (other.database === 'replication')
  );
}

/** Whether `wide` has all clients that belong to each of the others. */
function includesCommon(wide: Clients, one: Clients, other = one): boolean {
  return (
    isSameKind(wide, one) &&
    FIELDS.every(
      ({ name, includes }) => includes(wide[name], one[name]) || includes(wide[name], other[name]),
    )
  );
}

function mayOverlap(one: Clients, other: Clients): boolean {
  return (
    isSameKind(one, other) &&
    FIELDS.every(
      ({ name, includes, isVague }) =>
        includes(one[name], other[name]) ||
        includes(other[name], one[name]) ||
        isVague(one[name]) ||
        isVague(other[name]),
    )
  );
}

/**
 * Whether a login that passes `wanted` also passes `own`. With the method md5, a role with a SCRAM password uses SCRAM.
 */
function acceptsLoginOf(own: AccessRule, wanted: AccessRule): boolean {
  if (own.method === 'trust' && own.options.length === 0) return true;
  const fits =
    own.method === wanted.method || (own.method === 'md5' && wanted.method === 'scram-sha-256');
  return fits && own.digest === wanted.digest;
}

export interface Refused {
  /** The number of the wanted rule in its list. */
  readonly index: number;
  /** The own rule that treats its clients in another way; undefined if none fits them. */
  readonly by: AccessRule | undefined;
}

/** Checks the wanted rules against this host's own. They must be passed one by one, in their order. */
class RuleJudge {
  readonly #own = new ClientIndex<Clients>();
  readonly #ownByKey = new Map<string, readonly Clients[]>();
  readonly #earlier = new ClientIndex<Clients>();
  steps = 0;

  constructor(own: readonly AccessRule[]) {
    for (const [index, rule] of own.entries()) {
      const key = keyOf(rule);
      if (!this.#ownByKey.has(key)) this.#ownByKey.set(key, clientsOf(rule, index));
    }
    for (const clients of [...this.#ownByKey.values()].flat()) this.#own.add(clients);
  }

  /**
   * Returns a refusal if the own rules may refuse a client of this rule. Meaningless once `steps` has passed its limit.
   */
  judge(rule: AccessRule, index: number): Refused | undefined {
    const all = clientsOf(rule, index);
    const refusal =
      rule.method === 'reject' ? undefined : all.map((one) => this.#refusalOf(one)).find(Boolean);
    for (const clients of all) this.#earlier.add(clients);
    // All clients of the same line here have been judged now.
    for (const clients of this.#ownByKey.get(keyOf(rule)) ?? []) this.#own.delete(clients);
    return refusal;
  }

  #refusalOf(clients: Clients): Refused | undefined {
    const { rule, index } = clients;
    // Clients for which an earlier wanted rule decides are judged with that rule.
    const areDecided = (other: Clients) =>
      this.#first(this.#earlier.near(clients), (one) => includesCommon(one, clients, other)) !==
      undefined;
    const by = this.#first(this.#own.near(clients), (other) =>
      acceptsLoginOf(other.rule, rule)
        ? includesCommon(other, clients)
        : mayOverlap(clients, other) && !areDecided(other),
    )?.rule;
    const isServed = by === undefined ? areDecided(clients) : acceptsLoginOf(by, rule);
    return isServed ? undefined : { index, by };
  }

  #first(
    groups: readonly ReadonlySet<Clients>[],
    fits: (one: Clients) => boolean,
  ): Clients | undefined {
    let first: Clients | undefined;
    for (const group of groups) {
      for (const one of group) {
        this.steps += 1;
        if (this.steps > STEPS_MAX || (first !== undefined && one.index >= first.index)) break;
        if (fits(one)) first = one;
      }
    }
    return first;
  }
}

/**
 * Returns the `wanted` lines of pg_hba.conf that admit clients which the `own` lines may refuse. `isComplete` is false
 * if the comparison was too much work: the list then has only those found so far.
 */
export function refusedRules(
  wanted: readonly AccessRule[],
  own: readonly AccessRule[],
): { readonly refused: readonly Refused[]; readonly isComplete: boolean } {
  const refused: Refused[] = [];
  if (Math.max(countClients(wanted), countClients(own)) > CLIENTS_MAX)
    return { refused, isComplete: false };
  const judge = new RuleJudge(own);
  for (const [index, rule] of wanted.entries()) {
    const refusal = judge.judge(rule, index);
    if (judge.steps > STEPS_MAX) return { refused, isComplete: false };
    if (refusal !== undefined) refused.push(refusal);
  }
  return { refused, isComplete: true };
}
