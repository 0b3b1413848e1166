// The commands of koi-admin that koi-setup runs, as data and as command lines.

/** One kind of order, with its fields. `group`: empty or absent for the services in no group. */
type OrderOfKind<Kind extends string, Fields = unknown> = Readonly<
  { kind: Kind; group?: string } & Fields
>;

/**
 * A command of koi-admin, as data. `name`: the host that it is about. `returnsAtOnce`: koi-admin does not wait for the
 * result. `ungrouped`: the order leaves the host's groups alone.
 */
export type Order =
  | OrderOfKind<'maintenance', { isOn: boolean; returnsAtOnce?: boolean }>
  | OrderOfKind<'start-services', { name: string; ungrouped?: boolean }>
  | OrderOfKind<
      'stop-services',
      { name: string; ungrouped?: boolean; force?: boolean; returnsAtOnce?: boolean }
    >
  | OrderOfKind<'reconfigure', { name: string }>
  | OrderOfKind<'reconfigure-all'>
  /** Lets the services that have failed try again at once. */
  | OrderOfKind<'recover', { name: string }>
  | OrderOfKind<'recover-all'>
  | OrderOfKind<'forget', { name: string }>
  /** A refusal is only a note: the host may be the master of a group that has no other. */
  | OrderOfKind<'forget-lost', { name: string }>
  /** `key`: the fingerprint of one machine's key. Empty: every machine of that name. */
  | OrderOfKind<'exclude', { name: string; key: string }>
  /** A refusal is only a note, as for `forget-lost`. */
  | OrderOfKind<'exclude-lost', { name: string }>
  | OrderOfKind<'admit', { name: string }>
  | OrderOfKind<'forget-service', { service: string }>
  | OrderOfKind<'promote', { name: string; group: string }>
  | OrderOfKind<'force-promote', { name: string; acceptsLoss: boolean }>
  | OrderOfKind<'demote', { returnsAtOnce?: boolean }>
  | OrderOfKind<'elect'>
  /** `names`: only these hosts. */
  | OrderOfKind<'restart-all', { names?: readonly string[] }>
  | OrderOfKind<'confirm-down', { name: string }>
  /** The leader chooses the host, and gives up data only if it must (D11). */
  | OrderOfKind<'accept-loss'>
  /** Changes nothing. It prints a `GetLocalResponse` for each daemon of its host. */
  | OrderOfKind<'local'>;

type Words = readonly string[];

const WITH_LOSS = ['--accept-loss', '--yes'];

const wait = (returnsAtOnce = false) => (returnsAtOnce ? [] : ['--wait']);

const scope = (ungrouped = false) => (ungrouped ? ['--ungrouped'] : []);

const WORDS: { readonly [Kind in Order['kind']]: (order: Order & { kind: Kind }) => Words } = {
  maintenance: ({ isOn, returnsAtOnce }) => [
    'maintenance',
    isOn ? 'on' : 'off',
    ...wait(returnsAtOnce),
  ],
  'start-services': ({ name, ungrouped }) => ['start', name, ...scope(ungrouped)],
  'stop-services': ({ name, ungrouped, force, returnsAtOnce }) => [
    'stop',
    name,
    ...scope(ungrouped),
    ...(force ? ['--force'] : []),
    ...wait(returnsAtOnce),
  ],
  reconfigure: ({ name }) => ['reconfigure', name],
  'reconfigure-all': () => ['reconfigure', '--all'],
  recover: ({ name }) => ['recover', name, '--no-wait'],
  'recover-all': () => ['recover'],
  forget: ({ name }) => ['forget', name],
  'forget-lost': ({ name }) => ['forget', name],
  exclude: ({ name, key }) => ['exclude', name, ...(key === '' ? [] : ['--key', key])],
  'exclude-lost': ({ name }) => ['exclude', name],
  admit: ({ name }) => ['admit', name],
  'forget-service': ({ service }) => ['forget-service', service],
  promote: ({ name }) => ['promote', name, '--wait'],
  'force-promote': ({ name, acceptsLoss }) => [
    'promote',
    name,
    '--force',
    ...(acceptsLoss ? WITH_LOSS : []),
  ],
  demote: ({ returnsAtOnce }) => ['demote', ...wait(returnsAtOnce)],
  elect: () => ['elect'],
  'restart-all': ({ names = [] }) => ['restart', ...names],
  'confirm-down': ({ name }) => ['confirm-down', name, '--yes'],
  'accept-loss': () => ['promote', ...WITH_LOSS],
  local: () => ['local', '-o', 'json'],
};

/** Whether a step of a plan is a command of koi-admin. */
export function isOrder(work: { readonly kind: string }): work is Order {
  return Object.hasOwn(WORDS, work.kind);
}

/** Whether a step does no harm if it takes effect twice. A second `recover` would clear the failure of the first. */
export function isRepeatable({ kind }: { readonly kind: string }): boolean {
  return !['recover', 'recover-all', 'restart-all'].includes(kind);
}

/** Returns the command line for an order, as a list of arguments that starts with `koi-admin`. */
export function orderWords(order: Order): Words {
  // TypeScript cannot see that the function and the order are of the same kind.
  const own = (WORDS[order.kind] as (order: Order) => Words)(order);
  return ['koi-admin', ...own, ...(order.group ? ['--group', order.group] : [])];
}
