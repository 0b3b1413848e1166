// `status`: whether the server has failed depends on what its clients notice.
import { type Duration, LONG_AGO } from '@koi/lib/base/time';
import { lastOutcome, outcomeOf } from '../../core/facts/call-memory.ts';
import { isMaster } from '../../core/facts/invocation.ts';
import { end, once, waitUpTo } from '../../core/rules/rule-moves.ts';
import { UPKEEP_RULES } from './chore-rules.ts';
import { withRemedyForFiles } from './damaged-files.ts';
import { NOTE_BEING_ALONE } from './lone-master.ts';
import { endScriptForTakeover } from './promote-rules.ts';
import { REPLICA_RULES } from './replica-rules.ts';
import { masterReports } from './reports.ts';
import {
  followersOf,
  ofAnswering,
  ofSilent,
  type RedisMove,
  type RedisRule,
  type RedisSituation,
  refusesKoi,
  silentFor,
  waitWhileSilent,
} from './situation.ts';
import type { Answering, Unanswered } from './snapshot.ts';
import { STALL_MAX } from './stalled-server.ts';

/** A server that runs a long command answers nobody until that is done, but has not failed. */
const COMMAND_MAX: Duration = 30_000;

/** The time for a script to end after koi has told it to. */
const SCRIPT_END_MAX: Duration = 5_000;

/**
 * How long a master may admit no new client while it serves no reads or writes. A full one gets longer, since it may
 * soon have room again.
 */
const UNREACHABLE_MAX: Duration = 10_000;
const FULL_MAX: Duration = 30_000;

/** The time that a server gets for a successful save, once its disk has room again. */
const NEXT_SAVE_MAX: Duration = 30_000;

const SILENT_RULES: readonly RedisRule<Unanswered>[] = [
  {
    name: 'serves-others',
    about: 'A server that refuses only koi keeps its role, but cannot take over.',
    move: (situation) => {
      if (!refusesKoi(situation)) return undefined;
      const why = `the server is serving other clients, but not koi: ${situation.server.why}`;
      return end(situation.invocation.isPromoted ? 'ok' : 'live', why);
    },
  },
  {
    name: 'gone-or-stalled',
    about: 'A server whose port is closed, or whose process stands still, has failed.',
    move: (situation) => {
      const { server } = situation;
      const hangs = server.isStalled && silentFor(situation) >= STALL_MAX;
      return hangs || server.silence === 'closed'
        ? end('failed', `the server is not responding: ${server.why}`)
        : undefined;
    },
  },
  {
    name: 'end-a-script-for-the-takeover',
    about: 'If a script blocks a replica that has to seal, koi ends the script.',
    move: (situation) => {
      const { isSealing, isPromoted } = situation.invocation;
      return isSealing && !isPromoted ? endScriptForTakeover(situation) : undefined;
    },
  },
  {
    // A status that waited for the script would not learn that the master has died.
    name: 'replica-runs-a-script',
    about: 'A replica may run a script for 30 s, and cannot take over meanwhile.',
    move: (situation) => {
      const { server, invocation } = situation;
      const mayContinue = server.silence === 'busy' && silentFor(situation) < COMMAND_MAX;
      return mayContinue && !invocation.isPromoted ? end('live') : undefined;
    },
  },
  {
    name: 'wait-for-a-long-command',
    about: 'koi waits up to 30 s for a long command.',
    move: (situation) => waitWhileSilent(situation, COMMAND_MAX),
  },
  {
    // If the script has written nothing, the server continues.
    name: 'end-a-long-script',
    about: 'Then koi tries to end a script that blocks the server.',
    move: (situation) => {
      if (situation.server.silence !== 'busy') return undefined;
      if (lastOutcome(situation, 'end-script')?.failure !== undefined) return undefined;
      const why = `a script has been blocking the server for ${COMMAND_MAX / 1_000} s: koi is killing the script`;
      return (
        once(situation, { kind: 'end-script' }, why) ??
        waitWhileSilent(situation, COMMAND_MAX + SCRIPT_END_MAX) ??
        waitUpTo(situation, SCRIPT_END_MAX)
      );
    },
  },
  {
    name: 'silent',
    about: 'A server that still does not answer has failed.',
    move: ({ server }) => end('failed', `the server is not responding: ${server.why}`),
  },
];

/** Fails this master if a replica in sync admits a new client, and can save. */
function giveWay(
  situation: RedisSituation<Answering>,
  explain: (host: string) => string,
): RedisMove | undefined {
  if (situation.server.source !== undefined || !isMaster(situation)) return undefined;
  for (const { name, address } of followersOf(situation)) {
    // D6: the leader would not elect it yet.
    if (situation.invocation.inSync?.members.includes(name) === false) continue;
    const step = { kind: 'ask-peer', address, timeout: 0 } as const;
    const outcome = outcomeOf(situation, step);
    if (outcome === undefined) return once(situation, step);
    if (outcome.peer?.kind === 'answering' && outcome.peer.refusal === undefined)
      return end('failed', explain(name));
  }
  return undefined;
}

/**
 * Returns a message if the server has admitted and served no client for too long, otherwise undefined. A server that
 * still gets writes or reads, or refuses only koi's login, serves its clients (T6).
 */
function whyNobodyIsServed({
  server,
  probes,
  memory,
  now,
}: RedisSituation<Answering>): string | undefined {
  const failure = probes.client?.failure;
  const isFull = server.freeConnections <= 0;
  if (failure === undefined || (failure.kind === 'refused' && !isFull)) return undefined;
  const limit = isFull ? FULL_MAX : UNREACHABLE_MAX;
  if (now - Math.max(failure.since, memory.keyAccesses?.since ?? now) < limit) return undefined;
  return `the server has not accepted a new client or served an existing one for ${limit / 1_000} s (${failure.why})`;
}

/** M20: whether a lack of room explains that the server cannot save. The leader then moves the role. */
function hasLackedRoom({ lackedRoomAt = LONG_AGO, now }: RedisSituation): boolean {
  return now - lackedRoomAt < NEXT_SAVE_MAX;
}

const WRITABLE_RULES: readonly RedisRule<Answering>[] = [
  {
    name: 'give-way-to-a-replica-that-can-save',
    about:
      'A master that refuses writes, although its disk has room, has failed if a replica can save them.',
    move: (situation) =>
      situation.server.refusal === undefined || hasLackedRoom(situation)
        ? undefined
        : giveWay(situation, (host) => `${host} is able to save writes, so it is taking over`),
  },
  {
    name: 'give-way-to-a-replica-that-admits-clients',
    about: 'A master that serves nobody has failed if a replica admits clients.',
    move: (situation) => {
      const why = whyNobodyIsServed(situation);
      return why === undefined
        ? undefined
        : giveWay(situation, (host) => `${why}, so ${host} is taking over`);
    },
  },
  NOTE_BEING_ALONE,
  {
    // If somebody else has promoted it, koi demotes it after this.
    name: 'takes-writes',
    about:
      'A server that takes writes reports that it is promoted, and as master also its replicas.',
    move: (situation) => {
      if (situation.server.source !== undefined) return undefined;
      if (!isMaster(situation)) return end('promoted', undefined, {});
      // D14: the rules before this one have adapted min-replicas-to-write to the set.
      return end('promoted', undefined, { ...masterReports(situation), isSetInForce: true });
    },
  },
];

export const REDIS_STATUS_RULES: readonly RedisRule[] = [
  {
    name: 'no-server',
    about:
      'Without a server, the service is stopped, or has failed if the server has ended by itself.',
    move: (situation) => {
      const { server } = situation;
      if (server.kind !== 'stopped') return undefined;
      if (!server.hasEnded) return end('stopped');
      return end('failed', withRemedyForFiles('the server has exited', situation));
    },
  },
  ...ofSilent(SILENT_RULES),
  ...ofAnswering([...UPKEEP_RULES, ...WRITABLE_RULES, ...REPLICA_RULES]),
];
