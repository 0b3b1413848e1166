// PostgreSQL's part in the recovery from an I/O error: the proof is a checkpoint, or on a standby a restartpoint.
import { namesDiskError, sinceLastStart } from '../core/rules/disk-errors.ts';
import { wantedDelay } from '../core/rules/read-replica.ts';
import {
  FAULT_FILE,
  FLUSH_MAX,
  type LoggedError,
  type RecoveringServer,
} from '../io/disk-recovery.ts';
import { becomesTrue } from '../io/waiting.ts';
import { fatalMessagesIn } from './core/harmless-text.ts';
import type { Instance } from './server/instance.ts';
import { booleanFrom, textsFrom } from './server/questions.ts';

const LAST_CHECKPOINT = textsFrom('select checkpoint_lsn::text from pg_control_checkpoint()');
const HAS_REPLAYED = booleanFrom('pg_last_wal_replay_lsn() > $1::pg_lsn');
const HAS_CHECKPOINT = booleanFrom(
  '(select checkpoint_lsn from pg_control_checkpoint()) >= $1::pg_lsn',
);

/** After a PANIC the server may restart by itself, so that counts while it runs, too. */
export function diskErrorIn(log: string, isRunning: boolean): LoggedError | undefined {
  if (!namesDiskError(log)) return undefined;
  return sinceLastStart(log, /\bLOG: {2}starting PostgreSQL /)
    .split('\n')
    .filter((line) => namesDiskError(line) && (!isRunning || line.includes('PANIC:')))
    .flatMap((line) => fatalMessagesIn(line).map((text) => ({ text, identity: line })))
    .findLast(({ text }) => namesDiskError(text));
}

/** Whether a log lacks the usual lines of the plain format in English. It may be CSV, JSON or translated. */
export function hidesErrors(log: string): boolean {
  return !/\bLOG: {2}(starting PostgreSQL|database system|(checkpoint|restartpoint) starting)/.test(
    log,
  );
}

/** A standby flushes only at a checkpoint that it has replayed, and an idle primary makes none by itself. */
async function flush(instance: Instance): Promise<void> {
  const checkpoint = () => instance.withServer(FLUSH_MAX, (session) => session.run('checkpoint'));
  const { invocation, local } = instance;
  if (!(await instance.serverStatus()).isStandby) return void (await checkpoint());
  if (invocation.master === undefined) throw new Error('there is no master to make a checkpoint');
  const place = await instance.withPeer(invocation.master.name, FLUSH_MAX, async (session) => {
    await session.run('checkpoint');
    return await session.ask(LAST_CHECKPOINT);
  });
  const limit = FLUSH_MAX + wantedDelay(invocation);
  const waiting = { limit, every: 500, signal: new AbortController().signal };
  if (await becomesTrue(() => local.ask(HAS_REPLAYED, [...place]), waiting)) await checkpoint();
  if (!(await local.ask(HAS_CHECKPOINT, [...place])))
    throw new Error("the server has not made a restartpoint at the master's last checkpoint");
}

export function recoveringPostgres(instance: Instance): RecoveringServer {
  return {
    places: () => ({ data: instance.data, log: instance.log, note: FAULT_FILE }),
    restartsItself: true,
    errorIn: diskErrorIn,
    hidesErrors,
    flush: () => flush(instance),
  };
}
