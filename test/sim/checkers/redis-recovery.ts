// Checks that Redis comes back after a storm: there is a master, and every other server follows it. If koi waits for a
// decision about data, an administrator gives the command that koi names.
import type { Cluster } from '../cluster/cluster.ts';
import type { RedisCluster } from '../redis/redis-cluster.ts';
import { judge, watch } from './liveness.ts';

/** The agent waits a minute for other hosts, and so does Redis for a link that is dead. */
const PATIENCE = 80_000;
const DEMOTED_WITHIN = 10_000;
const LOOK_EVERY = 500;

function runUntil({ sim }: Cluster, holds: () => boolean): boolean {
  const until = sim.now + PATIENCE;
  while (sim.violation === undefined && sim.now < until && !holds()) sim.run(sim.now + LOOK_EVERY);
  return holds();
}

/** The hosts whose checks name an epoch for the setting `accept-loss` get that setting. */
function acceptLossOfReplicas({ leaders }: Cluster, redis: RedisCluster): void {
  for (const { name, report } of leaders[0]?.view()?.runners ?? []) {
    const texts = report?.services.flatMap(({ checks = [] }) => checks) ?? [];
    const [, epoch] = /accept-loss: (\d+)/.exec(texts.map(({ text }) => text).join()) ?? [];
    const settings = redis.services.get(name)?.settings;
    if (epoch === undefined || settings === undefined) continue;
    redis.writes.acceptLoss();
    settings.acceptedLoss = Number(epoch);
  }
}

/** F9: if the master runs without Redis, and no standby has its data, gives the orders that the verdict names. */
function acceptLossOfHeldRedis({ leaders, redis, sim }: Cluster): void {
  const { master = '', blocked = [], runners = [], replicated = [] } = leaders[0]?.view() ?? {};
  const set = replicated.find(({ service }) => blocked[0]?.startsWith(`${service} has no primary`));
  const hasData = runners
    .filter(({ name }) => name !== master && set?.inSync.includes(name))
    .flatMap(({ report }) => report?.services ?? [])
    .some(({ name, data }) => name === set?.service && !data?.startsWith('0.'));
  if (set === undefined || hasData) return;
  redis?.writes.acceptLoss();
  leaders[0]?.order({ kind: 'demote' }, () => {});
  sim.run(sim.now + DEMOTED_WITHIN);
  leaders[0]?.order({ kind: 'promote', runner: master, acceptLoss: true, force: true }, () => {});
}

/**
 * Checks that two databases get a master. The administrator accepts a loss only if Redis alone would wait too, because
 * its last writes are on no host. No confirmed commit may be missing even then.
 */
export function checkTwoDatabases(cluster: Cluster): void {
  let troubledAt = cluster.sim.now;
  const hasLastingMaster = () => {
    const [leader] = cluster.leaders;
    if (leader?.view()?.waiting.includes('where the data is gone')) {
      cluster.redis?.writes.acceptLoss();
      leader.order({ kind: 'accept-loss' }, () => {});
    }
    acceptLossOfHeldRedis(cluster);
    if (typeof judge(cluster) === 'string') troubledAt = cluster.sim.now;
    return cluster.sim.now >= troubledAt + watch(cluster);
  };
  if (runUntil(cluster, hasLastingMaster)) return;
  cluster.sim.violate('two databases never block each other', JSON.stringify(judge(cluster)));
}

export function checkRedisRecovery(cluster: Cluster, redis: RedisCluster): void {
  const strays = () => [...redis.services.keys()].filter((name) => !redis.hasMastersData(name));
  const hasMaster = () => typeof judge(cluster) !== 'string';
  if (!runUntil(cluster, hasMaster)) {
    const waiting = cluster.leaders[0]?.view()?.waiting ?? '';
    const runner = cluster.runners[0]?.name ?? '';
    cluster.sim.say('admin', `accepts the loss, since: ${waiting}`);
    redis.writes.acceptLoss();
    cluster.leaders[0]?.order({ kind: 'promote', runner, acceptLoss: true }, () => {});
  }
  const isWhole = () => {
    acceptLossOfReplicas(cluster, redis);
    return hasMaster() && strays().length === 0;
  };
  if (!runUntil(cluster, isWhole))
    cluster.sim.violate('a cluster comes back', `${strays().join(', ')} follows no master`);
}
