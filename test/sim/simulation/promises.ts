// The names of all promises that the simulator checks. A run that breaks one is a counterexample to the protocol.
// Program errors, such as an exception in a core, also end a run, but prove nothing about the protocol.

/** One name for each promise that a checker can report as broken. */
export const PROMISES = [
  'at most one valid leader lease',
  'no assignment without a majority',
  'durable before sent',
  'a damaged file is refused',
  'what is committed is never lost',
  'an order is answered once',
  'an epoch is committed before it is leased',
  'maintenance is committed before it is told',
  'only committed epochs are released',
  'at most one promoted runner',
  'one instance in all groups',
  'no confirmed commit is lost',
  "repaired data are the primary's",
  'koi removes only its own data',
  'epochs of different holders rise',
  'one host is called master',
  'a lost lease is down within demoteGrace',
  'a change of leader disturbs no master',
  'a process that has heard no leader disturbs nothing',
  'nothing runs beside a deadman that acts',
  'who was told to detach touches nothing',
  'what runs is not started again',
  'in maintenance no script runs',
  'one script at a time',
  'priorities are honoured',
  'no host fails for a service without failover',
  'no restart next to old processes',
  'no application holds up a failover',
  'only a switchover is undone, and only once',
  'two databases never block each other',
  'a lone failure is over in time',
  'what is READY takes over',
  'a cluster comes back',
  'no proxy goes on holding its clients',
  'no client is sent to a standby',
  'one server takes writes',
  'a switchover loses no write',
  'no server that is far behind is promoted',
  'a restarted server replaces no newer data',
  'in calm nothing changes',
  'in calm the leader stays',
  'in calm the master stays',
  'in calm messages keep their rate',
] as const;

export type PromiseName = (typeof PROMISES)[number];

/** Program errors that end a run although no promise was broken. */
export type Breakdown = 'no fault in a core' | 'every message is understood';

/** The promise that a violation's text names; undefined if it names none. */
export function promiseOf(violation: string): PromiseName | undefined {
  return PROMISES.find((promise) => violation.startsWith(`${promise}: `));
}

/** Whether a violation broke a promise, and was not just a program error. */
export function isPromise(violation: string): boolean {
  return promiseOf(violation) !== undefined;
}
