// Asks the master what it has, and compares that with the data here.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Position } from '../../core/facts/position.ts';
import type { Finding, Findings } from '../../core/synchronous/facts/step.ts';
import type { Task } from '../../io/database.ts';
import { Refusal } from '../../io/repeated-probe.ts';
import { now, pause, unlessAborted } from '../../io/waiting.ts';
import { endOfTimeline, forksIn, otherFork, segmentName } from '../core/wal-names.ts';
import type { Instance } from '../server/instance.ts';
import {
  numberFrom,
  PRIMARY_LOG,
  type PrimaryLog,
  type ServerStatus,
} from '../server/questions.ts';
import { forkOf } from '../server/wal-end.ts';
import { follow } from './configure.ts';

const ANSWER_MAX: Duration = 2_000;

export type MasterAnswer = Pick<Findings, 'detail'> & {
  readonly finding: Finding;
  readonly log?: PrimaryLog;
};

/**
 * Asks the master for the state of its WAL, and waits up to the given time for its promotion. The finding is `follows`,
 * with `log`, if it accepts writes, `early` if it is still a standby, and otherwise `refused` or `silent`.
 */
export async function askMaster(
  instance: Instance,
  timeout: Duration,
  { signal }: Task,
): Promise<MasterAnswer> {
  const { master } = instance.invocation;
  if (master === undefined) return { finding: 'silent', detail: 'no other host is master' };
  const deadline = now() + timeout;
  const asking = instance.withPeer(master.name, timeout + ANSWER_MAX, async (session) => {
    for (;;) {
      const log = await session.ask(PRIMARY_LOG);
      if (log !== null || now() >= deadline) return log;
      await pause(10, signal);
    }
  });
  try {
    const log = await unlessAborted(asking, signal);
    return log === null ? { finding: 'early' } : { finding: 'follows', log };
  } catch (error) {
    signal.throwIfAborted();
    return { finding: error instanceof Refusal ? 'refused' : 'silent', detail: messageOf(error) };
  }
}

/** Returns the text of the primary's timeline history file; empty if it has none. */
export function historyOf(log: PrimaryLog): string {
  return Buffer.from(log.history, 'hex').toString('latin1');
}

/**
 * Returns the offset up to which the master's WAL goes in a timeline, or undefined if it has never had that timeline.
 */
export function masterEndOf(timeline: number, log: PrimaryLog): bigint | undefined {
  return endOfTimeline(timeline, { history: log.timeline, offset: log.flushed }, historyOf(log));
}

/**
 * Returns where the master's timeline of this number begins if this host's begins elsewhere, as after a promotion by
 * hand. Undefined if both agree, or one is unknown.
 */
export function otherForkOf(
  instance: Instance,
  timeline: number,
  log: PrimaryLog,
): Position | undefined {
  const ends = [...forksIn(historyOf(log)), { history: log.timeline, offset: log.flushed }];
  return otherFork(timeline, forkOf(instance, timeline), ends);
}

/**
 * Asks the master whether a standby at `position` can follow it. The finding is `follows`, `diverged` if the position
 * is not in the master's history, or `removed` if the master no longer has the WAL at `next`. `early`, `refused` and
 * `silent` mean that no comparison was possible.
 */
export async function compare(
  instance: Instance,
  { position, next, timeout }: { position: Position; next: bigint; timeout: Duration },
  task: Task,
): Promise<MasterAnswer> {
  const { log, ...answer } = await askMaster(instance, timeout, task);
  if (log === undefined) return answer;
  const { version } = instance.places;
  if (log.version !== version) {
    const remedy = `koi-setup upgrade-postgresql ${Math.max(log.version, version)}`;
    const detail =
      `it has PostgreSQL ${log.version}, and this host ${version}. If this host has missed a step, type again: ` +
      `${remedy}`;
    return { finding: 'refused', detail };
  }
  const end = masterEndOf(position.history, log);
  // The history files alone prove nothing: an archive can give a healthy standby that of another server.
  const start = otherForkOf(instance, position.history, log)?.offset ?? 0n;
  if (end === undefined || position.offset > end || position.offset < start)
    return { finding: 'diverged' };
  const needed = segmentName(position.history, next / log.segmentBytes, log.segmentBytes).slice(8);
  return { finding: needed < log.oldest ? 'removed' : 'follows' };
}

const NEWEST_TIMELINE = numberFrom(`select ('x' || left(max(name), 8))::bit(32)::int
  from pg_ls_waldir() where name ~ '^[0-9A-F]{24}$'`);

/**
 * Points this standby at `host` to fetch missing WAL, without waiting for it. Rejects if that host has a newer timeline
 * than `position`: it may have been promoted by hand, and a standby follows its source into the newest timeline.
 */
export async function fetchFrom(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  { host, position }: { host: string; position: Position },
  task: Task,
): Promise<void> {
  const asking = instance.withPeer(host, ANSWER_MAX, (session) => session.ask(NEWEST_TIMELINE));
  if ((await unlessAborted(asking, task.signal)) > position.history) {
    throw new Error('it has begun a timeline of its own after them');
  }
  await follow(instance, serverStatus, { host, epoch: undefined }, task);
}
