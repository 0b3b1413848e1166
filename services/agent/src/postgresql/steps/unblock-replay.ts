// Ends the queries on a standby that hold up its replay. The server ignores a promotion and a reload meanwhile, and
// max_standby_streaming_delay may let it wait for ever.
import type { Task } from '../../io/database.ts';
import { signalQuietly, sleepsAfterHangup } from '../../io/server-processes.ts';
import type { Instance } from '../server/instance.ts';
import { numberFrom, type ServerStatus } from '../server/questions.ts';
import {
  awaitsQuery,
  backgroundProcessOf,
  connectionsOf,
  openSegmentOf,
} from '../server/server-processes.ts';

const END_BLOCKING_QUERIES =
  numberFrom(`select count(pg_terminate_backend(pid)) from pg_stat_activity
  where backend_type = 'client backend' and pid <> pg_backend_pid() and xact_start is not null
    and exists (select from pg_stat_activity where backend_type = 'startup'
      and (wait_event_type in ('Lock', 'BufferPin') or wait_event ~ '^RecoveryConflict'))`);

/**
 * Signals the busy clients to end if the replay is blocked, and returns their number. Without a receiver, a replay that
 * sleeps within a segment waits for a query.
 */
function endWithoutSession(server: number): number {
  const startup = backgroundProcessOf(server, 'startup');
  if (startup === undefined) return 0;
  const sleepsInSegment = sleepsAfterHangup(startup.id) && openSegmentOf(startup.id) !== undefined;
  const isBlocked =
    awaitsQuery(startup) || (sleepsInSegment && !backgroundProcessOf(server, 'walreceiver'));
  const clients = isBlocked ? connectionsOf(server, 'client') : [];
  const busy = clients.filter(({ title }) => !title.endsWith(' idle'));
  for (const { id } of busy) signalQuietly(id, 'SIGTERM');
  return busy.length;
}

/**
 * If a query blocks this standby's replay, terminates all client sessions that are in a transaction. Uses signals if
 * the server has not answered koi.
 */
export async function endBlockingQueries(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  task: Task,
): Promise<void> {
  const { local, postmaster } = instance;
  const ended =
    serverStatus === undefined && postmaster !== undefined
      ? endWithoutSession(postmaster.id)
      : await local.ask(END_BLOCKING_QUERIES);
  if (ended > 0) task.say('terminated queries on this standby that were blocking a takeover');
}
