// A replica follows the master, and tells whether it can take over.
import type { Duration } from '@koi/lib/base/time';
import type { Master } from '../facts/agent-assignment.ts';
import { lastOutcome, outcomeOf } from '../facts/agent-situation.ts';
import type { End } from '../facts/move.ts';
import { isReadReplica } from '../facts/read-replica.ts';
import { end, once } from '../rules/agent-rule.ts';
import { holdingsOf } from './redis-reports.ts';
import {
  acceptsLoss,
  lastingMaster,
  ofRedis,
  type RedisMove,
  type RedisRule,
  type RedisSituation,
} from './redis-situation.ts';
import type { Answering, Info, Unanswered } from './redis-snapshot.ts';
import type { RedisStep } from './redis-step.ts';
import { knows } from './redis-value.ts';

/** Before its promotion a master refuses replicas, which would try again only after a second. So koi waits for it. */
const promotionWait: Duration = 200;

function askStep({ address }: Master): RedisStep {
  return { kind: 'ask-peer', address, patience: promotionWait };
}

function cannotFollow(
  { settings }: RedisSituation,
  { name }: Master,
  { silence, why }: Unanswered,
): End {
  const lines = [`cannot follow ${name}: ${why}`];
  if (silence === 'denied') lines.push(`${settings.passwordFile} must be the same on all hosts`);
  if (silence === 'closed') {
    lines.push(
      `check bind in ${settings.configuration} on ${name}: Redis may listen only on loopback`,
    );
  }
  return end('live', lines.join('\n'));
}

/** The cluster's own data may be replaced, but not by an empty master with another history. */
function mayReplace(situation: RedisSituation<Answering>, master: Info): boolean {
  const { server, kept, assignment, hasForeignData } = situation;
  if (!server.hasKeys || hasForeignData || acceptsLoss(situation)) return true;
  const isSameHistory = [master.history, master.formerHistory].includes(server.history);
  return knows(kept, assignment.host) && (master.hasKeys || isSameHistory);
}

/** Makes the server follow the master, whose data then replace its own. Undefined once it does. */
function follow(
  situation: RedisSituation<Answering>,
  master: Master | undefined,
): RedisMove | undefined {
  const { server, settings, kept } = situation;
  if (master === undefined || kept === undefined) return undefined;
  if (server.source?.address === master.address && server.source.port === settings.port)
    return undefined;
  const peer = outcomeOf(situation, askStep(master))?.peer;
  if (peer === undefined) return once(situation, askStep(master)) ?? end('live');
  if (peer.kind === 'silent') return cannotFollow(situation, master, peer);
  if (peer.source !== undefined) return end('live', undefined, { asksStatus: true });
  if (!mayReplace(situation, peer)) {
    const remedy = `To lose them: accept-loss: ${kept.epoch}`;
    return end(
      'live',
      `has data of its own, which the data of ${master.name} would replace. ${remedy}`,
    );
  }
  return (
    once(situation, { kind: 'follow', source: { address: master.address, port: settings.port } }) ??
    end('live')
  );
}

/** Until there is a new master, the server may follow the old one: nothing is guaranteed, and its last writes help. */
function standBy(situation: RedisSituation<Answering>): End {
  const { assignment, kept } = situation;
  // D10: a read replica is never ready to be promoted, so no leader of any release chooses it.
  const ending = isReadReplica(assignment) ? 'live' : 'standby';
  const reports = { acceptsLoss: acceptsLoss(situation) && ending === 'standby' };
  if (!assignment.isSealing || kept === undefined) return end(ending, undefined, reports);
  const { position } = holdingsOf(situation);
  const listed = { commits: 'off', hosts: [kept.master, ...kept.close] } as const;
  return end(ending, position === '0' ? 'has no data, and the last master had some' : undefined, {
    ...reports,
    position,
    ...(assignment.inSync === undefined && { replicas: listed }),
  });
}

export const REPLICA_RULES: readonly RedisRule<Answering>[] = [
  { name: 'loading', move: ({ server }) => server.loading && end('live') },
  { name: 'follow-the-master', move: (situation) => follow(situation, lastingMaster(situation)) },
  {
    name: 'not-following-yet',
    move: (situation) => {
      const { server, inSync, assignment } = situation;
      const master = lastingMaster(situation);
      if (master === undefined || server.isLinked || inSync.members.includes(assignment.host))
        return undefined;
      if (server.copying !== undefined) return end('live');
      const peer = lastOutcome(situation, 'ask-peer')?.peer;
      if (peer?.kind === 'silent') return cannotFollow(situation, master, peer);
      return once(situation, askStep(master)) ?? end('live');
    },
  },
  {
    name: 'cannot-save',
    move: (situation) =>
      situation.server.refusal !== undefined && lastingMaster(situation) !== undefined
        ? end('live')
        : undefined,
  },
  {
    // The log must be complete before clients can write here.
    name: 'writing-its-first-log',
    move: ({ loaded, server }) =>
      loaded !== undefined && server.isRewritingLog ? end('live') : undefined,
  },
  { name: 'standby', move: standBy },
];

/** A replica follows a new master at once, instead of after the next status. */
export const REDIS_MASTER_CHANGED_RULES: readonly RedisRule[] = [
  ...ofRedis('answering', [
    {
      name: 'follow-the-new-master',
      move: (situation) => {
        const { server, assignment } = situation;
        if (server.source === undefined || server.loading !== undefined) return undefined;
        const move = follow(situation, assignment.master);
        return move?.kind === 'end' ? { ...move, ending: 'ok' } : move;
      },
    },
  ]),
  { name: 'leave-the-rest-to-the-status', move: () => end('ok') },
];
