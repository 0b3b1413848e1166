// `start`: the server starts with its newest data, as a replica without a master. `status` makes it follow.
import { lastOutcome, outcomeOf } from '../../core/facts/call-memory.ts';
import { end, once, stepFailed, waitUpTo } from '../../core/rules/rule-moves.ts';
import { correctSetting } from './chore-rules.ts';
import { withRemedyForFiles } from './damaged-files.ts';
import { SURVIVE_FULL_DISK, typedPasswordOf } from './decided-settings.ts';
import { loadsAof } from './disk-data.ts';
import {
  masterToFollow,
  ofAnswering,
  ofSilent,
  type RedisMove,
  type RedisRule,
  type RedisSituation,
} from './situation.ts';
import type { Answering, Unanswered } from './snapshot.ts';
import { stopStepOf } from './stop-rules.ts';

const START_WITH_AOF = { kind: 'start-server', writesAof: true } as const;

/** Returns how long a start may wait: 80 % of its time limit. */
function timeOf({ invocation }: RedisSituation): number {
  return Math.floor(invocation.timeLimit * 0.8);
}

/** Copies the server's errors to koi's log, and then fails the start. */
function giveUp(situation: RedisSituation, why: string): RedisMove {
  return (
    once(situation, { kind: 'tell-errors' }) ?? end('failed', `the server failed to start: ${why}`)
  );
}

/**
 * Returns the move that starts the server with its newest data, or fails if the configuration misses data that may be
 * needed.
 */
function launch(situation: RedisSituation): RedisMove | undefined {
  const { clusterValue, settings, wantsAof } = situation;
  const disk = lastOutcome(situation, 'inspect-disk')?.disk;
  if (disk === undefined || lastOutcome(situation, 'start-server') !== undefined) return undefined;
  const { dump, aof, unusedFile } = disk;
  // An empty server would count as complete.
  const mayBeNeeded = (clusterValue?.isOnDisk ?? true) && masterToFollow(situation) === undefined;
  const hasOnlyUnusedFile = !dump.hasData && !aof.hasData && unusedFile !== undefined;
  if (mayBeNeeded && hasOnlyUnusedFile) {
    return end(
      'failed',
      `${unusedFile} contains data, but ${settings.configuration} points to other files: ` +
        `${dump.path} and ${aof.path}. Correct dir, dbfilename or appendfilename there, or move that file elsewhere`,
    );
  }
  const writesAof = loadsAof(disk, wantsAof);
  const step = { kind: 'start-server', writesAof } as const;
  if (hasOnlyUnusedFile)
    return once(
      situation,
      step,
      `${unusedFile} is not used, because ${settings.configuration} points to other files`,
    );
  const say = `the server is loading its append-only file, which is newer than ${dump.path}`;
  return once(situation, step, writesAof && !wantsAof ? say : undefined);
}

const SILENT_RULES: readonly RedisRule<Unanswered>[] = [
  {
    name: 'koi-is-not-let-in',
    about: "If the server refuses koi's login, the start fails.",
    move: ({ server, settings }) => {
      if (server.silence !== 'denied') return undefined;
      return end(
        'failed',
        `the server failed to start: its ACLs do not let koi log in as the user ${settings.user || 'default'}. ` +
          `Give a user all permissions and the password in ${settings.passwordFile}, ` +
          'and name it in koi-service.yaml: user: NAME',
      );
    },
  },
  {
    name: 'clients-were-faster',
    about: 'If clients have taken all its connections, the start succeeds.',
    move: ({ server }) => (server.silence === 'full' ? end('ok') : undefined),
  },
  {
    name: 'wait-for-an-answer',
    about: 'koi waits for its answer, and the start fails without one.',
    move: (situation) =>
      waitUpTo(situation, timeOf(situation)) ?? giveUp(situation, situation.server.why),
  },
];

const ANSWERING_RULES: readonly RedisRule<Answering>[] = [
  {
    name: 'survive-a-full-disk',
    about: 'koi sets the server to survive a full disk.',
    move: (situation) => correctSetting(situation, [SURVIVE_FULL_DISK]),
  },
  {
    // Without the command CONFIG, the log cannot be turned on in a running server.
    name: 'write-the-log-for-a-restart',
    about:
      'If the server needs its log and has no command CONFIG, it writes the log for a restart.',
    move: (situation) => {
      const { server, wantsAof } = situation;
      if (!wantsAof || server.config !== undefined || outcomeOf(situation, START_WITH_AOF))
        return undefined;
      if (server.loading === undefined)
        return once(situation, { kind: 'write-log', timeout: timeOf(situation) });
      return (
        waitUpTo(situation, timeOf(situation)) ?? giveUp(situation, 'it is still loading its data')
      );
    },
  },
  {
    name: 'give-the-typed-password',
    about: 'If the password as people type it differs from the file, the server accepts both.',
    move: (situation) =>
      typedPasswordOf(situation.settings) === situation.settings.password
        ? undefined
        : once(situation, { kind: 'give-typed-password' }),
  },
  { name: 'started', about: 'Then the start succeeds.', move: () => end('ok') },
];

export const REDIS_START_RULES: readonly RedisRule[] = [
  // A status tries a correction again, and reports it.
  stepFailed(({ kind }) => kind !== 'correct' && kind !== 'tell-errors'),
  {
    name: 'inspect-host',
    about: "First koi checks that the host's settings allow a server.",
    move: (situation) => once(situation, { kind: 'inspect-host' }),
  },
  {
    name: 'take-from-systemd',
    about: 'koi keeps systemd from running the server.',
    move: (situation) => once(situation, { kind: 'take-from-systemd' }),
  },
  {
    name: 'end-the-last-server',
    about: 'A server that still runs is stopped.',
    move: (situation) =>
      lastOutcome(situation, 'stop-server') ? undefined : once(situation, stopStepOf(situation)),
  },
  {
    name: 'inspect-disk',
    about: 'koi finds out which data are on the disk.',
    move: (situation) => once(situation, { kind: 'inspect-disk' }),
  },
  {
    name: 'launch',
    about: 'The server starts with its newest data, unless its configuration misses the only ones.',
    move: launch,
  },
  {
    name: 'restart-with-the-log',
    about: 'A server that has written its log restarts with it.',
    move: (situation) => lastOutcome(situation, 'write-log') && once(situation, START_WITH_AOF),
  },
  ...ofSilent(SILENT_RULES),
  ...ofAnswering(ANSWERING_RULES),
  {
    name: 'ended',
    about: 'If the server has ended, the start fails.',
    move: (situation) => giveUp(situation, withRemedyForFiles('it exited', situation)),
  },
];
