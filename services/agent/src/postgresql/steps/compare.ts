// Asks the master what it has, and compares that with the data here.

import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Position } from '../../core/facts/position.ts';
import type { Finding, Findings } from '../../core/synchronous/facts/step.ts';
import type { Task } from '../../io/database.ts';
import { Refusal } from '../../io/repeated-probe.ts';
import { now, pause, unlessAborted } from '../../io/waiting.ts';
import { placesOfRedo } from '../core/checkpoint-record.ts';
import { endOfTimeline, forksIn, otherFork, segmentName } from '../core/wal-names.ts';
import { readControl } from '../server/control-data.ts';
import { hasStayedStandby, noteComparison } from '../server/foreign-start.ts';
import type { Instance } from '../server/instance.ts';
import {
  numberFrom,
  PRIMARY_LOG,
  type PrimaryLog,
  type ServerStatus,
  textsFrom,
} from '../server/questions.ts';
import { forkOf } from '../server/wal-end.ts';
import { follow } from './configure.ts';
import { tidyWalOfStandby } from './tidy-wal.ts';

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

/** Single bytes of WAL files, in hexadecimal. That of a missing file is empty. */
const WAL_BYTES =
  textsFrom(`select coalesce(encode(pg_read_binary_file('pg_wal/' || name, at, 1, true), 'hex'), '')
  from unnest($1::text[], $2::bigint[]) with ordinality as place (name, at, number) order by number`);

/** Whether the master's WAL has something else where this server has its last checkpoint. False if that WAL is gone. */
async function hasOwnCheckpoint(instance: Instance, log: PrimaryLog, task: Task): Promise<boolean> {
  const control = await readControl(instance.places);
  if (control === undefined) return false;
  const layout = { ...log, forks: forksIn(historyOf(log)), pageBytes: BigInt(control.pageBytes) };
  const places = placesOfRedo(control.checkpoint.offset, layout);
  const values = [`{${places.map(({ name }) => name)}}`, `{${places.map(({ offset }) => offset)}}`];
  const asking = instance.withPeer(instance.invocation.master?.name ?? '', ANSWER_MAX, (session) =>
    session.ask(WAL_BYTES, values),
  );
  const theirs = await unlessAborted(asking, task.signal);
  const own = Buffer.from(BigUint64Array.of(control.redo).buffer).toString('hex');
  return !theirs.includes('') && theirs.join('') !== own;
}

/**
 * Asks the master whether a standby at `position` can follow it. The finding is `follows`, `diverged` if the position
 * is not in the master's history, or `removed` if the master no longer has the WAL at `next`. `early`, `refused` and
 * `silent` mean that no comparison was possible. A standby in the master's timeline loses the files of discarded ones.
 */
export async function compare(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  { position, next, timeout }: { position: Position; next: bigint; timeout: Duration },
  task: Task,
): Promise<MasterAnswer> {
  const { log, ...answer } = await askMaster(instance, timeout, task);
  if (log === undefined) return answer;
  const { version } = instance.places;
  if (log.version !== version) {
    const remedy = `koi-setup upgrade-postgresql ${Math.max(log.version, version)}`;
    const detail =
      `it runs PostgreSQL ${log.version}, but this host runs ${version}. ` +
      `If this host missed a step of the upgrade, run this again: ${remedy}`;
    return { finding: 'refused', detail };
  }
  const end = masterEndOf(position.history, log);
  // The history files alone prove nothing: an archive can give a healthy standby that of another server.
  const start = otherForkOf(instance, position.history, log)?.offset ?? 0n;
  if (end === undefined || position.offset > end || position.offset < start)
    return { finding: 'diverged' };
  if (!hasStayedStandby(instance)) {
    if (await hasOwnCheckpoint(instance, log, task)) return { finding: 'diverged' };
    noteComparison(instance, next, log.flushed);
  }
  if (position.history === log.timeline) await tidyWalOfStandby(instance, serverStatus, task);
  const needed = segmentName(position.history, next / log.segmentBytes, log.segmentBytes).slice(8);
  return { finding: needed < log.oldest ? 'removed' : 'follows' };
}

/** A timeline above which another host leads no follower. A server enters none without its history file and its WAL. */
const TIMELINE_LIMIT = numberFrom(`with wal as (select name from pg_ls_waldir())
  select greatest((select timeline_id from pg_control_checkpoint()), ('x' || left(max(name), 8))::bit(32)::int)
  from wal where name ~ '^[0-9A-F]{24}$' and left(name, 8) || '.history' in (select name from wal)`);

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
  const asking = instance.withPeer(host, ANSWER_MAX, (session) => session.ask(TIMELINE_LIMIT));
  if ((await unlessAborted(asking, task.signal)) > position.history) {
    throw new Error('it has started a timeline of its own since those commits');
  }
  await follow(instance, serverStatus, { host, epoch: undefined }, task);
}
