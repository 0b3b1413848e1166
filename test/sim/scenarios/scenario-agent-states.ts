// Defines the states of databases, of a mirrored disk and of PgBouncer's clients that a story can name.
import { MysqlServer } from '../database/sim-mysql-server.ts';
import { firstMissing } from '../redis/redis-keys.ts';
import type { ScenarioStage } from './scenario-stage.ts';

/** `holds` gets what the pattern captures. */
function state(form: string, holds: (stage: ScenarioStage, ...names: string[]) => boolean) {
  return {
    form,
    pattern: new RegExp(`^${form.replaceAll(/r-[ab]/g, '(r-[a-z])')}$`),
    state:
      (...names: string[]) =>
      (stage: ScenarioStage) =>
        holds(stage, ...names) ? undefined : 'it is not so',
  };
}

function redisOf({ cluster }: ScenarioStage, name: string) {
  return cluster.redis?.services.get(name)?.host.server;
}

function clientsOf({ cluster }: ScenarioStage, name: string) {
  return cluster.poolers?.services.get(name)?.pooler;
}

export const AGENT_STATES = [
  state('the database of r-a is frozen', ({ cluster }, name) => {
    return cluster.servers?.named(name)?.isSuspended === true;
  }),
  state('the database of r-a is not frozen', ({ cluster }, name) => {
    return cluster.servers?.named(name)?.isSuspended === false;
  }),
  state('the database of r-a has continued', ({ cluster }, name) => {
    return cluster.servers?.named(name)?.hasResumed === true;
  }),
  state('the database of r-a has not continued', ({ cluster }, name) => {
    return cluster.servers?.named(name)?.hasResumed === false;
  }),
  state('the report on r-a runs', ({ cluster }, name) => {
    const server = cluster.servers?.named(name)?.server;
    return server instanceof MysqlServer && server.blocker?.kind === 'query';
  }),
  state('no commit waits for r-a', ({ cluster }, name) => {
    const { primary } = cluster.servers ?? {};
    return primary?.configuration.inForce.synchronousStandbys.hosts.includes(name) === false;
  }),
  state('the Redis of r-a follows', ({ cluster }, name) => {
    const { redis } = cluster;
    return redis?.master?.name !== name && redis?.hasMastersData(name) === true;
  }),
  state('the Redis of r-a has the noted data', (stage, name) => {
    const noted = stage.cluster.redis?.noted;
    return noted !== undefined && firstMissing(redisOf(stage, name)?.keys, noted) === undefined;
  }),
  state('the mirror of r-a confirms writes', ({ cluster }, name) => {
    return cluster.mirror?.mirrors.get(name)?.isConfirming === true;
  }),
  state('the mirror of r-a confirms nothing', ({ cluster }, name) => {
    return cluster.mirror?.mirrors.get(name)?.isConfirming === false;
  }),
  state('the clients of r-a write to r-b', (stage, name, primary) => {
    return clientsOf(stage, name)?.servedBy === primary;
  }),
  state('the clients of r-a are held', (stage, name) => clientsOf(stage, name)?.isPaused === true),
  state('no client has had an error', ({ cluster }) => {
    const services = [...(cluster.poolers?.services.values() ?? [])];
    return services.length > 0 && services.every(({ pooler }) => pooler.errors === 0);
  }),
];
