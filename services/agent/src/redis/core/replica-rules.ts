// A replica follows the master, and tells whether it can take over.
import type { Duration } from '@koi/lib/base/time';
import { lastOutcome, outcomeOf } from '../../core/facts/call-memory.ts';
import { adminCommand, type Master } from '../../core/facts/invocation.ts';
import type { End } from '../../core/facts/move.ts';
import { isReadReplica } from '../../core/rules/read-replica.ts';
import { end, once } from '../../core/rules/rule-moves.ts';
import { dataAndPositionOf } from './reports.ts';
import { askDataHolders, whyOutdated, whyTooEarly } from './restarted-data.ts';
import {
  acceptsLoss,
  masterToFollow,
  ofAnswering,
  type RedisMove,
  type RedisRule,
  type RedisSituation,
} from './situation.ts';
import { type Answering, type Info, NOBODY, type Unanswered } from './snapshot.ts';
import type { RedisStep } from './step.ts';
import { hasHadData, listedHosts } from './value.ts';

/** Before its promotion a master refuses replicas, which would try again only after a second. So koi waits for it. */
const PROMOTION_WAIT: Duration = 200;

/** After so many seconds of silence, koi tries to connect to the master. An idle one sends a PING every ten. */
const UNHEARD_MAX = { linked: 12, unlinked: 5 };

/** When the network returns, koi-runner has so long to hear what has happened meanwhile. */
const NEWS_WITHIN: Duration = 10_000;

function askStep({ address }: Master): RedisStep {
  return { kind: 'ask-peer', address, timeout: PROMOTION_WAIT };
}

/** Records a master's silence, and then ends the call with the reason why this server cannot follow it. */
function cannotFollow(
  situation: RedisSituation,
  { name, epoch }: Master,
  { silence, why }: Unanswered,
): RedisMove {
  const note = silence === 'mute' ? once(situation, { kind: 'note-silence', epoch }) : undefined;
  if (note !== undefined) return note;
  const { settings } = situation;
  const lines = [`cannot replicate from ${name}: ${why}`];
  if (silence === 'denied') lines.push(`${settings.passwordFile} must be the same on all hosts`);
  if (silence === 'closed') {
    lines.push(
      `check bind in ${settings.configuration} on ${name}: Redis may be listening only on the loopback interface`,
    );
  }
  return end('live', lines.join('\n'));
}

/**
 * Whether a copy from the master may replace this server's data. The cluster's own data may be replaced, but not by an
 * empty master with another history, nor by one that has continued with less while this host was away.
 */
function mayReplace(situation: RedisSituation<Answering>, master: Info): boolean {
  const { server, clusterValue, invocation, hasForeignData, loaded } = situation;
  if (!server.hasKeys || hasForeignData || acceptsLoss(situation)) return true;
  const passedOver = clusterValue?.passedOver.find(({ host }) => host === invocation.host);
  // A server that saves nothing still has the dump of its last copy, however old.
  const counts = loaded === undefined || clusterValue?.isOnDisk;
  if (passedOver !== undefined && counts && server.offset > passedOver.offset) return false;
  const isSameStream = [master.replicationId, master.formerReplicationId].includes(
    server.replicationId,
  );
  return hasHadData(clusterValue, invocation.host) && (master.hasKeys || isSameStream);
}

/** Whether the master has all of the server's stream. The former id is not enough: an old dump has that, too. */
function continuesStream(master: Info, { replicationId, offset }: Info): boolean {
  if (master.replicationId === replicationId) return true;
  return master.formerReplicationId === replicationId && offset < master.formerEnd;
}

/**
 * Whether this host was cut off from the master so recently that its invocation may be stale. The master may have
 * restarted with less data since, and only the value of its new epoch shows that.
 */
function mayLackNews(situation: RedisSituation<Answering>, master: Master, peer: Info): boolean {
  const { server, unreachedMaster } = situation;
  const wasCutOff = unreachedMaster?.epoch === master.epoch && unreachedMaster.age < NEWS_WITHIN;
  return wasCutOff && !continuesStream(peer, server);
}

/**
 * Whether this host must wait for the new master's stored value before it follows. Only that value names the hosts that
 * the master has passed over. This host may be one of them. Or it may be the next master, and after a copy it would no
 * longer ask them itself.
 */
function needsValue({ server, loaded, inSync, invocation }: RedisSituation<Answering>): boolean {
  return inSync.members.includes(invocation.host) ? loaded !== undefined : server.hasKeys;
}

/**
 * Returns a message, with remedies, if the server does not follow the master because that would destroy data of its
 * own. Otherwise undefined, also if the master has not answered in this call.
 */
export function whyKeepsData(
  situation: RedisSituation<Answering>,
  master: Master,
): string | undefined {
  const { server, clusterValue, invocation } = situation;
  const peer = outcomeOf(situation, askStep(master))?.peer;
  if (clusterValue === undefined || server.source?.address === master.address) return undefined;
  if (peer?.kind !== 'answering' || mayReplace(situation, peer)) return undefined;
  const { host } = invocation;
  return (
    `has data of its own, which would be replaced by the data from ${master.name}. ` +
    `To continue with this host's data instead, run ${adminCommand(invocation, 'demote')}, ` +
    `then ${adminCommand(invocation, `promote ${host} --accept-loss`)}. ` +
    `To discard it, add this line to the service's file on ${host}: accept-loss: ${clusterValue.epoch}`
  );
}

/**
 * Returns the next move towards following the master, whose data then replace the server's. Undefined if it follows
 * already, or there is no master or stored value yet.
 */
function follow(
  situation: RedisSituation<Answering>,
  master: Master | undefined,
): RedisMove | undefined {
  const { server, settings, clusterValue } = situation;
  if (master === undefined || clusterValue === undefined) return undefined;
  if (server.source?.address === master.address && server.source.port === settings.port)
    return undefined;
  const peer = outcomeOf(situation, askStep(master))?.peer;
  if (peer === undefined) return once(situation, askStep(master)) ?? end('live');
  if (peer.kind === 'silent') return cannotFollow(situation, master, peer);
  if (peer.source !== undefined || (clusterValue.epoch < master.epoch && needsValue(situation)))
    return end('live', undefined, { asksStatus: true });
  if (server.hasKeys && mayLackNews(situation, master, peer)) return end('live');
  if (!mayReplace(situation, peer)) return end('live', whyKeepsData(situation, master));
  return (
    once(situation, { kind: 'follow', source: { address: master.address, port: settings.port } }) ??
    end('live')
  );
}

/**
 * Returns a move that tests or leaves a master that seems lost. Otherwise Redis would reconnect, and copy that server
 * even if it has restarted with less data. Only `follow` may decide that.
 */
function leaveLostMaster(situation: RedisSituation<Answering>): RedisMove | undefined {
  const { server, invocation, inSync } = situation;
  const { source, isLinked, wasLinked, unheardFor, copying } = server;
  if (source === undefined || source.port === NOBODY.port || copying !== undefined)
    return undefined;
  // Its last master may run again, and refuse replicas only until its promotion.
  const isDown = !isLinked && (!wasLinked || unheardFor >= UNHEARD_MAX.unlinked);
  if (isDown && masterToFollow(situation) === undefined)
    return once(situation, { kind: 'follow', source: NOBODY });
  // The election must not wait for the question below.
  if (invocation.isSealing && inSync.members.includes(invocation.host)) return undefined;
  if (unheardFor < UNHEARD_MAX[isLinked ? 'linked' : 'unlinked']) return undefined;
  // A master that runs a long command still accepts connections.
  const step = { kind: 'reach-peer', source } as const;
  const isLost = outcomeOf(situation, step)?.isReached === false;
  return once(situation, isLost ? { kind: 'follow', source: NOBODY } : step);
}

/**
 * Ends a replica's status, with its position if it has to seal. Until there is a new master, the server may follow the
 * old one: nothing is guaranteed, and its last writes help.
 */
function standBy(situation: RedisSituation<Answering>): End {
  const { invocation, clusterValue } = situation;
  // D10: a read replica is never ready to be promoted, so the leader does not choose it.
  const ending = isReadReplica(invocation) ? 'live' : 'standby';
  if (!invocation.isSealing || clusterValue === undefined) return end(ending);
  const { position } = dataAndPositionOf(situation);
  const why = whyOutdated(situation) ?? 'has no data, and the last master had some';
  return end(ending, position === '0' ? why : undefined, {
    position,
    ...listedHosts(clusterValue, invocation),
  });
}

export const REPLICA_RULES: readonly RedisRule<Answering>[] = [
  {
    name: 'loading',
    about: 'A server that loads its data cannot take over.',
    move: ({ server }) => server.loading && end('live'),
  },
  {
    name: 'follow-the-master',
    about: 'A replica follows the master, unless that would replace data that only it has.',
    move: (situation) => follow(situation, masterToFollow(situation)),
  },
  {
    name: 'leave-a-lost-master',
    about:
      'A replica stops following a master that accepts no connection, or that has lost its link and its role.',
    move: leaveLostMaster,
  },
  {
    name: 'not-following-yet',
    about: 'A replica that is neither linked nor in sync cannot take over.',
    move: (situation) => {
      const { server, inSync, invocation } = situation;
      const master = masterToFollow(situation);
      if (master === undefined || server.isLinked || inSync.members.includes(invocation.host))
        return undefined;
      if (server.copying !== undefined) return end('live');
      const peer = lastOutcome(situation, 'ask-peer')?.peer;
      if (peer?.kind === 'silent') return cannotFollow(situation, master, peer);
      return once(situation, askStep(master)) ?? end('live');
    },
  },
  {
    name: 'cannot-save',
    about: 'While there is a master, a replica that cannot save does not take over.',
    move: (situation) =>
      situation.server.refusal !== undefined && masterToFollow(situation) !== undefined
        ? end('live')
        : undefined,
  },
  {
    // The log must be complete before clients can write here.
    name: 'writing-its-first-log',
    about: 'A server that writes its first log cannot take over.',
    move: ({ loaded, server }) =>
      loaded !== undefined && server.isRewritingAof ? end('live') : undefined,
  },
  {
    // A promotion would drop the writes that wait for the end of a pause.
    name: 'end-a-pause',
    about: 'If it has to seal and has unapplied writes, koi ends a CLIENT PAUSE.',
    move: (situation) =>
      situation.invocation.isSealing && situation.server.unapplied > 0n
        ? once(situation, { kind: 'unpause' })
        : undefined,
  },
  {
    name: 'ask-who-has-more',
    about: 'If other hosts may have more data than it has loaded, koi asks them.',
    move: askDataHolders,
  },
  {
    name: 'let-lost-replicas-notice',
    about:
      'A restarted server does not take over before its old replicas have stopped following it.',
    move: (situation) => {
      const why = whyTooEarly(situation);
      return why === undefined ? undefined : end('live', why);
    },
  },
  {
    name: 'standby',
    about:
      'Otherwise it can take over unless it is a read replica, and reports its position if it has to seal.',
    move: standBy,
  },
];

/** A replica follows a new master at once, instead of after the next status. */
export const REDIS_MASTER_CHANGED_RULES: readonly RedisRule[] = [
  ...ofAnswering([
    {
      name: 'follow-the-new-master',
      about: 'A replica follows the new master, unless that would replace data that only it has.',
      move: (situation) => {
        const { server, invocation } = situation;
        if (server.source === undefined || server.loading !== undefined) return undefined;
        const move = follow(situation, invocation.master);
        return move?.kind === 'end' ? { ...move, ending: 'ok' } : move;
      },
    },
  ]),
  {
    name: 'leave-the-rest-to-the-status',
    about: 'Otherwise the next status decides.',
    move: () => end('ok'),
  },
];
