// Storms over a stack: several services that depend on each other, such as a database, its address and applications.
import { Random } from '../simulation/random.ts';
import { drawApplications, drawPolicy } from './application-plan.ts';
import { withDatabase } from './database-plan.ts';
import {
  ADDRESS,
  type FaultKind,
  type HostPlan,
  MOUNT,
  type Plan,
  type ServicePlan,
  STACK_KINDS,
  type StackKind,
} from './plan.ts';
import { vary } from './plan-variety.ts';
import { redisStorm } from './redis-plan.ts';

/** Five seeds in so many, one of each kind. Tests of the simulator itself depend on the lower seeds. */
const STACKS_EVERY = 24;
const STACK_REMAINDERS = [4, 8, 16, 20, 10];
const STACKS_FROM = 10_000;

export function stackKindOf(seed: number): StackKind | undefined {
  if (seed < STACKS_FROM) return undefined;
  return STACK_KINDS[STACK_REMAINDERS.indexOf(seed % STACKS_EVERY)];
}

const DRAWS: Readonly<Record<StackKind, (drawn: Plan, random: Random) => Plan>> = {
  'slow-applications': withSlowApplications,
  'database-crashes': withDatabaseCrashes,
  moves: withMoves,
  'two-databases': withTwoDatabases,
  'busy-mounts': withBusyMounts,
};

export function stackStorm(drawn: Plan, stack: StackKind): Plan {
  return { ...DRAWS[stack](drawn, new Random(drawn.seed, 'stack')), stack };
}

type RunnerPlan = NonNullable<HostPlan['runner']>;

/** Changes the runners of all hosts. */
function withRunners(
  plan: Plan,
  change: (services: readonly ServicePlan[]) => Partial<RunnerPlan>,
): Plan {
  const hosts = plan.hosts.map(({ runner, ...host }) => ({
    ...host,
    runner: runner && { ...runner, ...change(runner.services) },
  }));
  return { ...plan, hosts };
}

/** Adds kinds of faults, so that they are about half of all. */
function withFaults(plan: Plan, ...kinds: readonly FaultKind[]): Plan {
  const count = Math.ceil(plan.faultKinds.length / kinds.length);
  const added = Array.from({ length: count }, () => kinds).flat();
  return { ...plan, faultKinds: [...plan.faultKinds, ...added] };
}

/**
 * An ordinary storm with applications. Most of them are calmer than usual, since their own faults need a master
 * that has promoted everything.
 */
function ordinaryStorm(drawn: Plan, random: Random): Plan {
  const plan = withDatabase(vary(drawn));
  const { manners, times } = plan;
  const calmer = {
    manners: { ...manners, hangs: 0, fails: 0 },
    faultEvery: 2.5 * times.masterLease,
    orderEvery: 0,
    stormLasts: 16 * times.masterLease,
  };
  return { ...plan, ...drawApplications(plan, random), ...(random.chance(0.7) && calmer) };
}

/** The applications lie above a service that no kill ends. */
function withSlowApplications(drawn: Plan, random: Random): Plan {
  const lowest = { name: random.oneOf(ADDRESS, MOUNT), priority: random.oneOf(1, 15) };
  const plan = withRunners(ordinaryStorm(drawn, random), (all) => ({ services: [...all, lowest] }));
  // Only a status that tells the role can show a start by hand.
  const manners = { ...plan.manners, tellsTruth: true };
  return withFaults({ ...plan, manners, grouped: false }, 'slow-application', 'deploy-in-pause');
}

/** All services lie on a mount whose scripts may fail, so the hosts have watchdogs. */
function withBusyMounts(drawn: Plan, random: Random): Plan {
  const plan = withRunners(ordinaryStorm(drawn, random), (all) => ({
    services: [...all, { name: MOUNT, priority: 1 }],
  }));
  return withFaults({ ...plan, grouped: false, hasWatchdogs: true }, 'busy-mount');
}

/** The second group has a service of its own, or begins with the first one that moves. */
function withMoves(drawn: Plan, random: Random): Plan {
  const groupServices = random.chance(0.5) ? [] : [{ name: 's4', priority: 20 }];
  const plan = withRunners(ordinaryStorm(drawn, random), () => ({ groupServices }));
  return withFaults({ ...plan, grouped: true }, 'move-service', 'move-service', 'slow-application');
}

/** Two or three hosts with an SQL database and Redis, on a good network and with quick scripts. */
function quietStorm(drawn: Plan, random: Random): Plan {
  const { replicas: _, manners, ...plan } = redisStorm(drawn);
  return {
    ...plan,
    commits: 'available',
    isMysql: random.chance(0.3),
    ...(random.chance(0.8) && { suspendFor: 60_000 }),
    manners: { ...manners, slow: 0 },
    faultEvery: 7_000,
    faultLasts: 3_000,
    stormLasts: 40_000,
  };
}

/** Only the applications are slow, so the time of a failover shows what they cost. */
function withDatabaseCrashes(drawn: Plan, random: Random): Plan {
  const applications = ['s2', 's3'].map((name) => ({
    name,
    priority: random.pick([undefined, 20, 30, 30]),
    onFailure: random.chance(0.7) ? drawPolicy(random) : undefined,
  }));
  const services = [{ name: 's1', priority: 10 }, { name: ADDRESS, priority: 15 }, ...applications];
  return {
    ...withRunners(quietStorm(drawn, random), () => ({ services })),
    ...(random.chance(0.3) ? { commits: undefined, isMysql: false } : { redis: undefined }),
    hasApplications: true,
    faultKinds: ['crash-below-application', 'crash-below-application', 'isolate-master'],
  };
}

/** No fault destroys a disk, so the hosts together always have all that was saved. */
function withTwoDatabases(drawn: Plan, random: Random): Plan {
  const services = [
    { name: 's1', priority: 10 },
    { name: 's2', priority: random.oneOf(5, 10, 20) },
  ];
  return {
    ...withRunners(quietStorm(drawn, random), () => ({ services })),
    ...(random.chance(0.3) && { redis: undefined, hasSecondDatabase: true }),
    faultKinds: [
      'split-data',
      'split-data',
      'split-data',
      'crash-host',
      'isolate-master',
      'kill-runner',
    ],
  };
}
