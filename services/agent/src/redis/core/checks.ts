// The checks of a Redis server that have to pass for READY (A4). Each says what is wrong and what helps.
import type { Duration } from '@koi/lib/base/time';
import { type Check, checkOf } from '../../core/facts/check.ts';
import { isMaster } from '../../core/facts/invocation.ts';
import {
  type CheckRule,
  clientResult,
  evaluateChecks,
  isFull,
  loginResult,
  probeResultOf,
} from '../../core/rules/check-table.ts';
import { differenceChecks } from '../../core/rules/differences.ts';
import { roomChecks } from '../../core/rules/disk-room.ts';
import { isReadReplica } from '../../core/rules/read-replica.ts';
import { inheritanceChecks } from '../../core/rules/turned-roles.ts';
import { hasUnboundedBuffer } from './read-replica-rules.ts';
import { lagResult } from './replica-lag.ts';
import { whyKeepsData } from './replica-rules.ts';
import { whyOutdated } from './restarted-data.ts';
import { followersOf, keepsUp, masterToFollow, type RedisSituation } from './situation.ts';
import type { Answering } from './snapshot.ts';

/**
 * How long a replica may leave received writes unapplied. A short pause is harmless, but Redis drops such writes when
 * its master ends.
 */
const STUCK_MAX: Duration = 1_900;

export const REDIS_CHECKS: readonly CheckRule<RedisSituation<Answering>>[] = [
  { name: 'answers', failure: () => undefined },
  {
    name: 'accepts-clients',
    prevents: 'serving',
    // A takeover disconnects the readers of a full replica.
    isWarning: isFull,
    result: ({ probes, now }) => clientResult(probes, now),
  },
  {
    name: 'has-rights',
    result: ({ probes, now }) =>
      probes.rights &&
      probeResultOf(
        probes.rights,
        now,
        (why) =>
          `${why}. Give koi's user all permissions, and do not rename any of the commands that koi uses`,
      ),
  },
  { name: 'logs-in-to-peers', result: loginResult },
  {
    name: 'saves',
    prevents: 'serving',
    failure: ({ server: { refusal } }) => refusal && `the server refuses writes: ${refusal}`,
  },
  {
    name: 'settings-in-force',
    failure: ({ memory }) =>
      memory.outcomes.flatMap(({ step, failure: why }) =>
        step.kind === 'correct' && why !== undefined ? [`koi cannot set ${step.name}: ${why}`] : [],
      )[0],
  },
  {
    name: 'own-history',
    failure: ({ hasForeignData }) => {
      const text =
        'the server has copied data from a server that koi does not manage, or may have writes of its own. ' +
        "It will copy the master's data again";
      return hasForeignData ? text : undefined;
    },
  },
  {
    name: 'refuses-writes',
    isWarning: true,
    result: ({ server: { source, isWritableReplica } }) => {
      const text = 'clients can write to this replica: run CONFIG SET replica-read-only yes on it';
      return source && { failure: isWritableReplica ? text : undefined };
    },
  },
  {
    name: 'has-all-writes',
    result: ({ server, memory: { keyDifference, failedBeforeLink }, settings }) => {
      if (!server.isLinked) return undefined;
      const copy =
        'Then make this replica copy the master again, by running these four commands in one connection: ' +
        'MULTI, REPLICAOF NO ONE, REPLICAOF 127.0.0.1 0, EXEC';
      if (keyDifference !== undefined)
        return { failure: `${keyDifference}. Stop using redis.set_repl or DEBUG. ${copy}` };
      const failed = server.failedWrites - failedBeforeLink;
      const text =
        `${failed} of the master's writes have failed here. ` +
        `Make ${settings.configuration} and the modules the same on all hosts. ${copy}`;
      return { failure: failed > 0n ? text : undefined };
    },
  },
  {
    // A paused replica still answers its master, and so stays in sync.
    name: 'applies-writes',
    result: ({ server, memory: { stuckOffset }, now }) => {
      if (!server.isLinked) return undefined;
      const text =
        "the server is receiving the master's writes, but is not applying them. " +
        'If it has been paused, run CLIENT UNPAUSE on it';
      const isStuck = stuckOffset !== undefined && now - stuckOffset.since >= STUCK_MAX;
      return { failure: isStuck ? text : undefined };
    },
  },
  {
    // Only the master sees all replicas. A failed check on the replicas would also make them less eligible than the
    // master.
    name: 'has-spare-replica',
    result: (situation) => {
      const { minReplicasToWrite } = situation.settings;
      if (minReplicasToWrite === 0 || !isMaster(situation) || situation.server.source !== undefined)
        return undefined;
      const left = Math.max(0, followersOf(situation).length - 1);
      const text =
        `the next master would refuse writes: min-replicas-to-write is ${minReplicasToWrite}, ` +
        `but after a failover the number of replicas would be ${left}. ` +
        'Bring a replica back, add a host, or lower that setting and run koi-admin restart';
      return { failure: left < minReplicasToWrite ? text : undefined };
    },
  },
  {
    name: 'takes-writes',
    prevents: 'serving',
    result: (situation) => {
      const { server, settings } = situation;
      const needed = settings.minReplicasToWrite;
      if (needed === 0 || !isMaster(situation) || server.source !== undefined) return undefined;
      const text = `the server refuses writes, because min-replicas-to-write is ${needed}. Bring a replica back`;
      const good = server.replicas.filter(keepsUp);
      return { failure: good.length < needed ? text : undefined };
    },
  },
  { name: 'replicas-keep-up', result: lagResult },
  { name: 'newest-data', failure: whyOutdated },
  {
    name: 'takes-new-password',
    isWarning: true,
    result: ({ memory }) => {
      const why = memory.outcomes.find(({ step }) => step.kind === 'give-password')?.failure;
      return why === undefined
        ? undefined
        : { failure: `the server needs a restart to apply the new password: ${why}` };
    },
  },
  {
    name: 'finds-its-files',
    isWarning: true,
    result: ({ server: { config }, nextFiles, settings }) => {
      if (config === undefined) return undefined;
      const [name, next] =
        [...nextFiles].find(([one, value]) => (config.get(one) ?? value) !== value) ?? [];
      const text =
        `the server is running with ${name} ${config.get(name ?? '')}, but its next start would load ` +
        `from ${next}. Correct ${settings.configuration}, or move the files while the server is stopped`;
      return { failure: name && text };
    },
  },
  {
    name: 'limits-replica-buffers',
    isWarning: true,
    result: ({ server, invocation, settings }) => {
      if (invocation.readReplicas.length === 0) return undefined;
      const text =
        "a slow read replica can use up the master's memory: " +
        `set client-output-buffer-limit replica in ${settings.configuration}`;
      return { failure: hasUnboundedBuffer(server) ? text : undefined };
    },
  },
  {
    // koi decides by the hosts in sync whether it can still take over.
    name: 'follows',
    isWarning: true,
    result: (situation) => {
      const master = masterToFollow(situation);
      if (master === undefined) return undefined;
      if (situation.server.isLinked) return { failure: undefined };
      const why = whyKeepsData(situation, master) ?? `is not replicating from ${master.name} yet`;
      return { failure: `the server ${why}` };
    },
  },
];

/**
 * Returns the checks for a Redis status, including the comparison with the master. A stopped server has none, and a
 * silent one only the failed check `answers`.
 */
export function redisChecksOf(situation: RedisSituation): readonly Check[] {
  const { server, now, probes, settings, invocation } = situation;
  if (server.kind === 'stopped') return [];
  if (server.kind === 'silent')
    return [
      checkOf(
        'answers',
        'failed',
        `the server is not responding to koi: ${server.why}`,
        now,
        'serving',
      ),
    ];
  // Depending on its configuration, the server refuses writes as soon as a dump does not fit, or never.
  const stopsWrites = server.refusal !== undefined;
  const own = [
    ...roomChecks(situation.room, now, { stopsWrites }),
    ...evaluateChecks(REDIS_CHECKS, { ...situation, server }, now),
  ];
  const intentions = { differs: settings.differs, isReadReplica: isReadReplica(invocation) };
  return probes.comparison
    ? [...own, ...differenceChecks(probes.comparison, intentions, now)]
    : [...own, ...inheritanceChecks(probes.inheritance, settings.differs, now)];
}
