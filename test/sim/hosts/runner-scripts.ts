// Creates the simulated scripts of one runner, and reports what happens to them to checkers and trace.
import type { Input } from '../../../services/runner/src/core/facts/input.ts';
import type { ServiceDefinition } from '../../../services/runner/src/core/facts/service-definition.ts';
import type { ServiceAgent } from '../database/sim-agent.ts';
import { DATABASE } from '../database/sim-database.ts';
import { ADDRESS, type HostPlan, type Plan, PROXY, type ServicePlan } from '../plan/plan.ts';
import type { Machine } from './machine.ts';
import { ServiceSpeech } from './service-speech.ts';
import type { RunnerKit } from './sim-kit.ts';
import { SimulatedScripts } from './simulated-scripts.ts';

/** The properties of a runner on which its host's database depends. */
interface DatabaseHost {
  readonly name: string;
  readonly goesBy: string;
  readonly group: string | undefined;
  readonly host: Pick<Machine, 'name' | 'up' | 'scripts' | 'servers'>;
  readonly services: readonly ServiceDefinition[];
}

const SECOND_DATABASE = 's2';

function isSql({ hasSecondDatabase }: Plan, service: string): boolean {
  return service === DATABASE || (service === SECOND_DATABASE && hasSecondDatabase === true);
}

/** Redis is the first service, or the second one next to an SQL database. */
function redisServiceOf({ commits }: Plan): string {
  return commits === undefined ? DATABASE : SECOND_DATABASE;
}

function agentsOf(
  { name, goesBy, group, host, services }: DatabaseHost,
  { plan, servers, secondServers, redis, poolers, mirror, draw }: RunnerKit<never>,
): ReadonlyMap<string, ServiceAgent> {
  const agents = new Map<string, ServiceAgent>();
  if (group !== undefined) return agents;
  if (servers) agents.set(DATABASE, servers.add(goesBy, host, draw(`server ${name}`)));
  if (secondServers)
    agents.set(SECOND_DATABASE, secondServers.add(goesBy, host, draw(`second server ${name}`)));
  if (redis) agents.set(redisServiceOf(plan), redis.add(goesBy, host, draw(`server ${name}`)));
  if (mirror) agents.set(DATABASE, mirror.add(goesBy, host));
  if (poolers && services.some((service) => service.name === PROXY.name))
    agents.set(PROXY.name, poolers.add(goesBy, host, draw(`pooler ${name}`)));
  return agents;
}

/** The interval between two statuses of the database service, and its time limit, at default times. */
const DATABASE_STATUS = 1_000;
const DATABASE_TIMEOUT = 6_000;

/** The agents of Redis and PgBouncer wait for longer than the usual simulated limits. */
const PRODUCTION_TIMEOUTS = {
  start: 360_000,
  stop: 360_000,
  status: 120_000,
  promote: 30_000,
  demote: 30_000,
};

const TALKING = ['before-demote', 'master-changed'] as const;

/** Two groups with the same name of a service would have the same service. */
function renamed(service: ServicePlan): ServicePlan {
  return { ...service, name: `web-${service.name}` };
}

/** The service definitions that a runner reads from its services directory. */
export function definitionsOf(
  { services, groupServices = services.map(renamed) }: NonNullable<HostPlan['runner']>,
  { plan, servers }: Pick<RunnerKit<never>, 'plan' | 'servers'>,
  group: string | undefined,
): readonly ServiceDefinition[] {
  const { fast, manners } = plan;
  const fall = manners.talks?.fall;
  const scale = fast ? 0.25 : 1;
  const every = DATABASE_STATUS * scale;
  const timeout = DATABASE_TIMEOUT * scale;
  return (group === undefined ? services : groupServices).map((service) => ({
    ...service,
    disabled: false,
    fingerprint: '',
    ...(service.name === ADDRESS && { inSuspension: 'needless' as const }),
    ...(manners.talks && {
      extra: [...new Set([...(service.extra ?? []), ...TALKING])],
      status: { fall },
    }),
    ...(servers &&
      group === undefined &&
      isSql(plan, service.name) && {
        extra: TALKING,
        status: { every, fall, ...service.status },
        timeouts: { status: timeout, promote: timeout },
        ...(plan.suspendFor !== undefined && { inSuspension: 'frozen' as const }),
      }),
    ...(plan.redis &&
      service.name === redisServiceOf(plan) && {
        inSuspension: 'demoted' as const,
        extra: TALKING,
        status: { ...service.status, every },
        timeouts: PRODUCTION_TIMEOUTS,
      }),
    ...(plan.hasMirror &&
      service.name === DATABASE && {
        extra: TALKING,
        status: { ...service.status, every },
        timeouts: PRODUCTION_TIMEOUTS,
      }),
    ...(plan.hasPoolers &&
      service.name === PROXY.name && { timeouts: { status: PRODUCTION_TIMEOUTS.status } }),
  }));
}

/** `tell` passes events of the scripts to the runner's present process, and returns false if there is none. */
export function scriptsOf<Runner extends DatabaseHost>(
  runner: Runner,
  kit: RunnerKit<Runner>,
  tell: (input: Input) => boolean,
): SimulatedScripts {
  const { name } = runner;
  const { sim, observer, plan } = kit;
  const scale = plan.fast ? 0.25 : 1;
  const { talks } = plan.manners;
  const speech = new ServiceSpeech(kit.draw(`talk ${name}`), kit.draw(`mood ${name}`), talks);
  speech.isDataless = plan.suspendFor !== undefined || plan.hasApplications === true;
  return new SimulatedScripts(
    runner.host.scripts,
    {
      random: kit.draw(`scripts ${name}`),
      speech,
      agents: agentsOf(runner, kit),
    },
    plan.manners,
    scale,
    {
      begins: ({ service, action, environment, onEnd }) => {
        const by = onEnd === undefined ? 'runner' : 'deadman';
        sim.say(name, `${service}: ${action} begins (epoch ${environment.epoch})`);
        observer.scriptBegins(runner, service, action, environment.epoch, by);
      },
      ended: ({ service, action }, succeeded) => {
        sim.say(name, `${service}: ${action} ${succeeded ? 'has succeeded' : 'has failed'}`);
        observer.scriptEnded(runner, service, action, succeeded);
      },
      disturbed: (service, how) => observer.scriptDisturbed(runner, service, how),
      promotionChanged: () => observer.promotionChanged(runner),
      tell,
    },
  );
}
