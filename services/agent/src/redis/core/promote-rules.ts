// `promote`: the server takes writes, unless another host has more data.
import type { Duration } from '@koi/lib/base/time';
import { lastOutcome } from '../../core/facts/call-memory.ts';
import { end, once, waitUpTo } from '../../core/rules/rule-moves.ts';
import { NO_SET_YET } from '../../core/stored/stored-value.ts';
import { correctSetting } from './chore-rules.ts';
import { MIN_REPLICAS } from './decided-settings.ts';
import { masterReports } from './reports.ts';
import { askDataHolders, passedOverBy, unstoredPassedOver, whyOutdated } from './restarted-data.ts';
import {
  hasLostData,
  hasOtherInSync,
  ofAnswering,
  ofSilent,
  type RedisMove,
  type RedisRule,
  type RedisSituation,
  waitWhileSilent,
} from './situation.ts';
import type { Answering, Unanswered } from './snapshot.ts';
import { isListedInSync } from './value.ts';

const ANSWER_MAX: Duration = 2_000;
const PROMOTION_MAX: Duration = 5_000;

/**
 * Returns a move that kills the Lua script that blocks the server, and then moves that wait for its end. Undefined if
 * no script blocks it, the kill has failed, or the call has taken 2 s. A script on a replica only reads, so it gives
 * way to a takeover (T2).
 */
export function endScriptForTakeover(situation: RedisSituation<Unanswered>): RedisMove | undefined {
  if (situation.server.silence !== 'busy') return undefined;
  if (lastOutcome(situation, 'end-script')?.failure !== undefined) return undefined;
  const why =
    'a script is blocking the server, and would delay a takeover: koi is killing the script';
  return once(situation, { kind: 'end-script' }, why) ?? waitUpTo(situation, ANSWER_MAX);
}

/**
 * Returns a move that disconnects the readers of a full server, to make room for the application (T2). If that fails,
 * the server stays promoted.
 */
function admitClients(situation: RedisSituation<Answering>): RedisMove | undefined {
  const why =
    'the server has no connections left for the application: ' +
    'koi is disconnecting the clients that were reading from it';
  // The other hosts take the last connections.
  const isFull = situation.server.freeConnections <= situation.invocation.members.length;
  return isFull ? once(situation, { kind: 'drop-clients' }, why) : undefined;
}

/** Whether this epoch has had a promotion already. The position that koi demands applies only to the first. */
function isRepeated({ clusterValue, invocation }: RedisSituation): boolean {
  return clusterValue?.epoch === invocation.epoch;
}

/**
 * Whether the promotion requires the cluster's data: there has been a master, and no loss is accepted. koi demands
 * position 0 if an administrator has accepted the loss of all data.
 */
function needsData(situation: RedisSituation): boolean {
  const isWaived = situation.needed?.data === '0' && !isRepeated(situation);
  return situation.clusterValue !== undefined && !isWaived;
}

/** Whether the server may lack writes up to the position that koi demands. */
function lacksWrites(situation: RedisSituation<Answering>): boolean {
  const { needed, invocation, server } = situation;
  if (needed === undefined || needed.data === '0') return false;
  if (isRepeated(situation) || needed.host === invocation.host) return false;
  // A position of three numbers is that of data loaded from a disk, which no offset can be compared with.
  const [, offset] = /^\d+\.(\d+)$/.exec(needed.data) ?? [];
  return offset === undefined || server.offset < BigInt(offset);
}

/** The other hosts would copy an empty master, and whoever accepts a loss does not expect that of a former standby. */
function whyFilesAreBetter({
  clusterValue,
  loaded,
  setAside = [],
}: RedisSituation): string | false {
  return (
    clusterValue !== undefined &&
    loaded !== undefined &&
    setAside.length > 0 &&
    `it has no data, but its files from before a rebuild are in ${setAside.join(', ')}. ` +
      'Put them back as the troubleshooting guide describes, or move them elsewhere to continue without data'
  );
}

/** Makes a rule that declines the promotion if `why` returns a reason. */
function objection(
  name: string,
  about: string,
  why: (situation: RedisSituation<Answering>) => string | false,
): RedisRule<Answering> {
  return {
    name,
    about,
    move: (situation) => {
      const text = why(situation);
      return text === false ? undefined : end('declined', text);
    },
  };
}

const OBJECTIONS: readonly RedisRule<Answering>[] = [
  objection(
    'loading',
    'A host whose server still loads its data declines.',
    ({ server }) => server.loading !== undefined && 'its server is still loading its data',
  ),
  objection(
    'restarted',
    'If its server has restarted within this epoch and another host is in sync, the host declines.',
    (situation) =>
      isRepeated(situation) &&
      situation.loaded !== undefined &&
      hasOtherInSync(situation) &&
      'its server has restarted: other hosts may have more data',
  ),
  objection(
    'lacks-writes',
    'A host without the position that koi demands declines.',
    (situation) =>
      lacksWrites(situation) && `it does not have all the writes from ${situation.needed?.host}`,
  ),
  objection(
    'foreign-data',
    'A host with the data of a foreign server declines.',
    (situation) =>
      needsData(situation) &&
      situation.hasForeignData &&
      'it has data from a server that koi does not manage',
  ),
  objection(
    'lost-data',
    'A host without data declines if the last master had some. If a rebuild has set its files aside, it does so ' +
      'even after an accepted loss.',
    (situation) =>
      needsData(situation)
        ? hasLostData(situation) && 'it has no data, and the last master had some'
        : whyFilesAreBetter(situation),
  ),
  objection(
    'leader-without-sets',
    'While the leader keeps no set, a host declines unless the stored value shows that it has kept up.',
    (situation) => {
      const { invocation, clusterValue, loaded } = situation;
      return (
        needsData(situation) &&
        invocation.inSync === undefined &&
        (loaded !== undefined || !isListedInSync(clusterValue, invocation.host)) &&
        NO_SET_YET
      );
    },
  ),
  {
    name: 'ask-who-has-more',
    about: 'If other hosts may have more data than it has loaded, koi asks them.',
    move: (situation) => (needsData(situation) ? askDataHolders(situation) : undefined),
  },
  objection(
    'outdated',
    'A host whose data are older than those of another host declines.',
    (situation) => whyOutdated(situation) ?? false,
  ),
];

export const REDIS_PROMOTE_RULES: readonly RedisRule[] = [
  {
    name: 'after-the-promotion',
    about:
      'After the promotion the call succeeds if the server takes writes, and makes room for clients.',
    move: (situation) => {
      const { server } = situation;
      const outcome = lastOutcome(situation, 'promote');
      if (outcome === undefined) return undefined;
      if (outcome.isHarmless) return end('declined', outcome.failure);
      if (outcome.failure !== undefined)
        return end('failed', `the server cannot be promoted: ${outcome.failure}`);
      if (server.kind === 'answering' && server.source === undefined) {
        const promoted = { ...situation, server };
        return (
          admitClients(promoted) ??
          end('ok', lastOutcome(situation, 'drop-clients')?.failure, masterReports(promoted))
        );
      }
      if (server.kind === 'stopped')
        return end('failed', 'the server has exited during its promotion');
      const wait = server.kind === 'silent' ? waitUpTo(situation, PROMOTION_MAX) : undefined;
      return wait ?? end('failed', 'the server is not accepting writes after its promotion');
    },
  },
  ...ofAnswering([
    ...OBJECTIONS,
    {
      name: 'need-no-replica-at-first',
      about: 'A former master stops waiting for the replica that it had then.',
      move: (situation) =>
        situation.server.source &&
        correctSetting(situation, [[MIN_REPLICAS, `${situation.settings.minReplicasToWrite}`]]),
    },
    {
      name: 'promote',
      about: 'The server is promoted.',
      move: (situation) => {
        const unasked = needsData(situation) ? passedOverBy(situation) : [];
        const passedOver = [...unstoredPassedOver(situation), ...unasked];
        const { epoch } = situation.invocation;
        return once(situation, { kind: 'promote', promotion: { epoch, passedOver } });
      },
    },
  ]),
  ...ofSilent([
    {
      name: 'end-a-script',
      about: 'If a script blocks the server, koi ends the script.',
      move: endScriptForTakeover,
    },
  ]),
  {
    name: 'no-answer',
    about:
      'Otherwise the host declines after a short wait, or the call fails if it may have promoted the server before.',
    move: (situation) => {
      const { server } = situation;
      const wait =
        server.kind === 'silent' && server.silence === 'mute'
          ? waitWhileSilent(situation, ANSWER_MAX)
          : undefined;
      return wait ?? end('declined', 'its server is not responding');
    },
  },
];
