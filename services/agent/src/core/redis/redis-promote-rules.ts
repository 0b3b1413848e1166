// `promote`: the server takes writes, unless another host has more data.
import type { Duration } from '@koi/lib/base/time';
import { lastOutcome } from '../facts/agent-situation.ts';
import { end, once, waitUpTo } from '../rules/agent-rule.ts';
import { masterReports } from './redis-reports.ts';
import {
  acceptsLoss,
  hasCopy,
  hasLostData,
  ofRedis,
  type RedisRule,
  type RedisSituation,
} from './redis-situation.ts';
import type { Answering } from './redis-snapshot.ts';
import { askRivals, passedOverBy, whyOutdated } from './rival-data.ts';

const answerMax: Duration = 2_000;
const promotionMax: Duration = 5_000;

/** koi's demand was for the first promotion in this epoch. */
function isRepeated({ kept, assignment }: RedisSituation): boolean {
  return kept?.epoch === assignment.epoch;
}

/** koi demands position 0 if an administrator has accepted the loss of all data. */
function needsData(situation: RedisSituation): boolean {
  const isWaived = situation.demand.position === '0' && !isRepeated(situation);
  return situation.kept !== undefined && !isWaived && !acceptsLoss(situation);
}

function lacksWrites(situation: RedisSituation<Answering>): boolean {
  const { demand, assignment, server } = situation;
  if (isRepeated(situation) || demand.host === assignment.host || /^0?$/.test(demand.position))
    return false;
  // A position of three numbers is that of data loaded from a disk, which no offset can be compared with.
  const [, offset] = /^\d+\.(\d+)$/.exec(demand.position) ?? [];
  return offset === undefined || server.offset < BigInt(offset);
}

function objection(
  name: string,
  why: (situation: RedisSituation<Answering>) => string | false,
): RedisRule<Answering> {
  return {
    name,
    move: (situation) => {
      const text = why(situation);
      return text === false ? undefined : end('declined', text);
    },
  };
}

const OBJECTIONS: readonly RedisRule<Answering>[] = [
  objection(
    'loading',
    ({ server }) => server.loading !== undefined && 'its server is still loading its data',
  ),
  objection(
    'restarted',
    (situation) =>
      isRepeated(situation) &&
      situation.loaded !== undefined &&
      hasCopy(situation) &&
      'its server has restarted: other hosts may have more data',
  ),
  objection(
    'lacks-writes',
    (situation) =>
      lacksWrites(situation) && `it does not have all writes of ${situation.demand.host}`,
  ),
  objection(
    'foreign-data',
    (situation) =>
      needsData(situation) &&
      situation.hasForeignData &&
      "it has the data of a server that is not koi's",
  ),
  objection(
    'lost-data',
    (situation) =>
      needsData(situation) &&
      hasLostData(situation) &&
      'it has no data, and the last master had some',
  ),
  objection('earlier-leader', (situation) => {
    const { assignment, kept, loaded } = situation;
    const hasKeptUp = kept?.master === assignment.host || kept?.close.includes(assignment.host);
    return (
      needsData(situation) &&
      assignment.inSync === undefined &&
      (loaded !== undefined || !hasKeptUp) &&
      'the leading koi-elector has an earlier release, which does not know who has the most data: upgrade it'
    );
  }),
  {
    name: 'ask-who-has-more',
    move: (situation) => (needsData(situation) ? askRivals(situation) : undefined),
  },
  objection('outdated', (situation) => whyOutdated(situation) ?? false),
];

export const REDIS_PROMOTE_RULES: readonly RedisRule[] = [
  {
    name: 'after-the-promotion',
    move: (situation) => {
      const { server } = situation;
      const outcome = lastOutcome(situation, 'promote');
      if (outcome?.step.kind !== 'promote') return undefined;
      if (outcome.isHarmless) return end('declined', outcome.failure);
      if (outcome.failure !== undefined)
        return end('failed', `the server cannot be promoted: ${outcome.failure}`);
      if (server.kind === 'answering' && server.source === undefined) {
        return end(
          'ok',
          undefined,
          masterReports({ ...situation, server }, outcome.step.passedOver),
        );
      }
      const wait = server.kind === 'silent' ? waitUpTo(situation, promotionMax) : undefined;
      return wait ?? end('failed', 'the server takes no writes after its promotion');
    },
  },
  ...ofRedis('answering', [
    ...OBJECTIONS,
    {
      name: 'promote',
      move: (situation) => {
        const passedOver = needsData(situation) ? passedOverBy(situation) : [];
        return once(situation, { kind: 'promote', passedOver });
      },
    },
  ]),
  {
    name: 'no-answer',
    move: (situation) => {
      const { server } = situation;
      const wait =
        server.kind === 'silent' && server.silence === 'mute'
          ? waitUpTo(situation, answerMax)
          : undefined;
      return wait ?? end('declined', 'its server does not answer');
    },
  },
];
