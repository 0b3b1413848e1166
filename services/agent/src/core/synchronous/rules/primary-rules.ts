// The status of a primary: it reports which standbys work, and makes commits wait for the hosts in sync.
import type { Duration } from '@koi/lib/base/time';
import { isMaster } from '../../facts/invocation.ts';
import type { Reports } from '../../facts/move.ts';
import { positionText } from '../../facts/position.ts';
import { end, once, waitUpTo } from '../../rules/rule-moves.ts';
import type { ClusterIdentity } from '../../stored/stored-value.ts';
import { type Situation, valueToStore } from '../facts/agent-situation.ts';
import { lagOf } from '../facts/lag.ts';
import type { Primary } from '../facts/snapshot.ts';
import type { CommonRule } from './agent-rule.ts';
import { diskHangsSince, IDLE_STATUS_INTERVAL, idleFor } from './readiness.ts';
import { hasCaughtUp, workingStandbys } from './replication-progress.ts';
import { areSynchronousStandbysInForce, setSynchronousStandbys } from './synchronous-standbys.ts';

/** A primary whose disk takes no write for so long gives up its role, if a standby can take it (A4). */
const DISK_SILENCE_MAX: Duration = 30_000;

/** A primary that answers no new client for this time gives up its role, if a standby can take it. */
const CLIENT_SILENCE_MAX: Duration = 15_000;

/**
 * Returns the identity that the cluster should have stored: the present one, or a new one for this primary if the
 * report of its promotion was lost. That happens if koi-runner dies at that moment.
 */
function identityOf(situation: Situation<Primary>): ClusterIdentity | undefined {
  const { clusterIdentity: stored, data, server, invocation } = situation;
  const [database, history, epoch] = [data.identity, server.position.history, invocation.epoch];
  const isLost = stored === undefined || (stored.epoch < epoch && stored.history < history);
  return isLost && database !== undefined ? { database, history, epoch } : stored;
}

function reportsOf(situation: Situation<Primary>): Reports {
  const { position, followers, pending, complete } = situation.server;
  const { incarnation } = situation;
  const lags = followers.map((follower) => {
    const { unflushed, unreplayed } = lagOf(situation.server, follower);
    return { host: follower.host, unflushed: unflushed.count, unreplayed: unreplayed.count };
  });
  return {
    data: positionText(position),
    durable: positionText({ ...position, offset: complete }),
    ...(incarnation && { incarnation }),
    pending,
    lags,
    replicas: { commits: situation.invocation.commits, hosts: workingStandbys(situation) },
  };
}

/** Whether a working standby is in sync, and so could take over. */
function hasSuccessor(situation: Situation<Primary>): boolean {
  return workingStandbys(situation).some((host) => situation.inSync.members.includes(host));
}

export const PRIMARY_RULES: readonly CommonRule<Primary>[] = [
  {
    // koi demotes it next.
    name: 'primary-without-the-role',
    about: 'A primary on a host that is not master reports that it is promoted.',
    move: (situation) => {
      if (isMaster(situation)) return undefined;
      const { server, data, incarnation } = situation;
      const position = data.mark.role === 'by-hand' ? data.fork : server.position;
      return end('promoted', undefined, {
        ...(position && { data: positionText(position) }),
        ...(incarnation && { incarnation }),
      });
    },
  },
  {
    name: 'give-up-a-disk-that-hangs',
    about: 'If its disk has taken no write for 30 s and a standby can take over, it has failed.',
    move: (situation) => {
      const { now, data } = situation;
      const silentFor = Math.min(now - (diskHangsSince(situation) ?? now), idleFor(situation));
      if (silentFor < DISK_SILENCE_MAX || !hasSuccessor(situation)) return undefined;
      const time = `${DISK_SILENCE_MAX / 1000} s`;
      return end(
        'failed',
        `the disk that holds ${data.directory} has not completed a write for ${time}`,
      );
    },
  },
  {
    name: 'give-up-what-admits-nobody',
    about: 'If it has answered no new client for 15 s and a standby can take over, it has failed.',
    move: (situation) => {
      const { now, probes, log } = situation;
      const failure = probes.client?.failure;
      if (failure?.kind !== 'silent' || now - failure.since < CLIENT_SILENCE_MAX) return undefined;
      // An error at once may concern koi alone, as when somebody has removed the server's socket.
      const servesOthers = !failure.hasWaited && idleFor(situation) < 2 * CLIENT_SILENCE_MAX;
      if (servesOthers || !hasSuccessor(situation)) return undefined;
      const time = `${Math.floor((now - failure.since) / 1000)} s`;
      return end('failed', `the server has not answered new connections for ${time}: check ${log}`);
    },
  },
  {
    // Until the cluster has stored the new value, a leader without a set would use the hosts that the old value lists.
    name: 'store-the-value',
    about:
      "If the cluster has not stored this primary's identity and history, it asks for that first.",
    move: (situation) => {
      const { value, isKept } = situation.invocation;
      const identity = identityOf(situation);
      const keep = identity && valueToStore(identity, situation);
      if (keep === undefined || (keep === value && isKept)) return undefined;
      const reports = {
        ...reportsOf(situation),
        ...(keep !== value && { keep }),
        asksStatus: true,
      };
      return (
        (keep === value ? waitUpTo(situation, 50) : undefined) ??
        end('promoted', undefined, reports)
      );
    },
  },
  {
    name: 'make-commits-wait',
    about: 'If commits do not wait for exactly the hosts in sync, koi makes them.',
    move: (situation) => {
      if (areSynchronousStandbysInForce(situation)) return undefined;
      return setSynchronousStandbys(situation, 1_000);
    },
  },
  {
    name: 'record-the-history',
    about: 'The mark gets the role and the history of this primary.',
    move: (situation) => {
      const { history } = situation.server.position;
      const { mark } = situation.data;
      if (mark.state === 'good' && mark.role === 'primary' && mark.history === history)
        return undefined;
      return once(situation, { kind: 'mark', mark: { state: 'good', role: 'primary', history } });
    },
  },
  {
    name: 'wait-for-joining-standbys',
    about: 'koi waits half a second for joining standbys to get the earlier commits.',
    move: (situation) => {
      return areSynchronousStandbysInForce(situation) && !hasCaughtUp(situation)
        ? waitUpTo(situation, 500)
        : undefined;
    },
  },
  {
    name: 'serve',
    about:
      'Otherwise it reports its position, the standbys that work, and whether the set is in force.',
    move: (situation) => {
      const isSetInForce = areSynchronousStandbysInForce(situation) && hasCaughtUp(situation);
      const isChanging = situation.inSync.next.length > 0;
      return end('promoted', undefined, {
        ...reportsOf(situation),
        isSetInForce,
        asksStatus: isChanging && !isSetInForce,
        ...(isSetInForce && !isChanging && { rest: IDLE_STATUS_INTERVAL }),
      });
    },
  },
];
