// Services that replicate their data, in ordinary storms and in storms of their own: there hosts die one after the
// other or all at once, while standbys lag behind.
import { PRESETS } from '@koi/lib/config/timing-rules';
import { Random } from '../simulation/random.ts';
import type { FaultKind, Plan } from './plan.ts';

/** One seed in so many is a storm over a database. */
export const DATABASE_EVERY = 6;
export const DATABASE_REMAINDER = 5;

const KINDS: readonly FaultKind[] = [
  'crash-all-hosts',
  'replace-database',
  'outpace-standby',
  'crash-host',
  'lose-master',
  'crash-leader-and-master',
  'isolate-master',
  'cut-pair',
  'break-service',
  'kill-runner',
];

/** In the other half of the storms, leaders change, and hear a silent master again. */
const KINDS_WITHOUT_POWER_CUTS: readonly FaultKind[] = [
  ...KINDS.filter((kind) => kind !== 'crash-all-hosts'),
  'pause-runner',
  'pause-elector',
  'isolate-leader',
  'restart-runner',
  // Listed again, so that it is drawn more often.
  'outpace-standby',
  'outpace-standby',
];

/**
 * One storm over a database in so many also has standbys that lag behind only after the master was lost. The seeds of
 * tests and mutants are among the others.
 */
const LATE_EVERY = 12;
const LATE_REMAINDER = 11;

const KINDS_WITH_LATE_LAG: readonly FaultKind[] = [
  ...KINDS_WITHOUT_POWER_CUTS,
  'outpace-after-loss',
  'outpace-after-loss',
  'outpace-after-loss',
];

/** Of so many storms over a database, the first few have an administrator who makes mistakes. */
const ADMINISTERED_OF = 5;
const ADMINISTERED = 2;

const ACTS: readonly FaultKind[] = [
  'set-back-disk',
  'reload-with-mistake',
  'reset-settings',
  'change-password',
  'promote-by-hand',
  'connect-impostor',
];

/** Its acts are listed twice, so that they are drawn more often. */
const KINDS_WITH_ADMINISTRATOR: readonly FaultKind[] = [
  ...ACTS,
  ...ACTS,
  'kill-agent',
  'fill-database-disk',
  'turn-clients-away',
  'crash-host',
  'crash-all-hosts',
  'kill-runner',
  'pause-elector',
  'isolate-master',
  'outpace-standby',
  'outpace-standby',
];

/** Two storms over a database in seven have MySQL. PostgreSQL keeps the first ones, which catch its mutants. */
const MYSQL_OF = 7;
const MYSQL_REMAINDERS = [4, 6];
const MYSQL_FROM = 100;

/** One storm over a database in so many has a read replica. The first ones keep the hosts that catch their mutants. */
const REPLICA_OF = 11;
const REPLICA_REMAINDER = 3;
const REPLICA_FROM = 1_000;

/** Whole hosts are paused from this storm over a database on, unless it has an administrator. */
const PAUSES_FROM = 1_000;

const PAUSES: readonly FaultKind[] = ['halt-host', 'halt-host', 'halt-host', 'halt-in-change'];

/** From this seed on, a lost lease suspends most primaries. */
const SUSPENSIONS_FROM = 6_000;

const OUTAGES: readonly FaultKind[] = ['outage', 'outage', 'outage', 'kill-in-step'];

/** What takes the place of the acts that only PostgreSQL knows. */
const MYSQL_ACTS: Partial<Record<FaultKind, FaultKind>> = {
  'reload-with-mistake': 'stop-execution',
  'promote-by-hand': 'write-to-standby',
  'connect-impostor': 'block-execution',
};

export function isDatabaseStorm({ seed, gentle, lone }: Plan): boolean {
  return seed % DATABASE_EVERY === DATABASE_REMAINDER && !gentle && lone !== true;
}

export function hasAdministrator(plan: Plan): boolean {
  const number = Math.floor(plan.seed / DATABASE_EVERY);
  return isDatabaseStorm(plan) && number % ADMINISTERED_OF < ADMINISTERED;
}

export function hasMysql(plan: Plan): boolean {
  const number = Math.floor(plan.seed / DATABASE_EVERY);
  return (
    isDatabaseStorm(plan) && number >= MYSQL_FROM && MYSQL_REMAINDERS.includes(number % MYSQL_OF)
  );
}

export function hasPauses(plan: Plan): boolean {
  const number = Math.floor(plan.seed / DATABASE_EVERY);
  return isDatabaseStorm(plan) && number >= PAUSES_FROM && !hasAdministrator(plan);
}

function withPauses(plan: Plan): Plan {
  return hasPauses(plan) ? { ...plan, faultKinds: [...plan.faultKinds, ...PAUSES] } : plan;
}

/** S1 to S6. A storm over a database also gets outages of the switch, and a service above the database. */
function withSuspensions(plan: Plan): Plan {
  const random = new Random(plan.seed, 'suspensions');
  if (plan.seed < SUSPENSIONS_FROM || random.chance(0.2)) return plan;
  const suspendFor = random.oneOf(3, 10, 40) * plan.times.masterLease;
  if (!isDatabaseStorm(plan) || plan.hasTrials) return { ...plan, suspendFor };
  const services = [
    { name: 's1', priority: 10 },
    { name: 's2', priority: 20 },
  ];
  const hosts = plan.hosts.map(({ runner, ...host }) => ({
    ...host,
    runner: runner && { ...runner, services },
  }));
  return { ...plan, suspendFor, hosts, faultKinds: [...plan.faultKinds, ...OUTAGES] };
}

function hasReplica({ seed }: Plan): boolean {
  const number = Math.floor(seed / DATABASE_EVERY);
  return number >= REPLICA_FROM && number % REPLICA_OF === REPLICA_REMAINDER;
}

/** A further host that does not vote, and would be the first choice if it were no read replica. */
function withReplica(plan: Plan, random: Random): Plan {
  const added = plan.hosts.slice(0, 1).flatMap(({ runner, ...host }) =>
    runner === undefined
      ? []
      : {
          ...host,
          name: 'host-z',
          elector: undefined,
          runner: { ...runner, name: 'r-z', priority: 1 },
        },
  );
  const delay = plan.isMysql ? 0 : random.oneOf(0, 3_000);
  const replicas = { hosts: ['r-z'], delay, areChanged: random.chance(0.5) };
  return { ...plan, hosts: [...plan.hosts, ...added], replicas };
}

export function withDatabase(plan: Plan): Plan {
  const random = new Random(plan.seed, 'database');
  const commits = random.oneOf('available', 'available', 'available', 'strict', 'off');
  if (isDatabaseStorm(plan)) {
    // The agent's own times do not depend on the protocol's, so its promises are tried with the default ones.
    const fast = plan.fast && !hasAdministrator(plan);
    const policy = commits === 'off' ? 'available' : commits;
    const storm = databaseStorm({ ...plan, fast, commits: policy }, random);
    const whole = withPauses(hasMysql(plan) ? withMysql(storm) : storm);
    return withSuspensions(hasReplica(plan) ? withReplica(whole, random) : whole);
  }
  if (!random.chance(0.3)) return plan;
  // A database that still replays its records says so: it must not be promoted yet.
  return withSuspensions({ ...plan, commits, manners: { ...plan.manners, tellsTruth: true } });
}

function databaseStorm({ calmLasts: _, ...plan }: Plan, random: Random): Plan {
  const count = random.oneOf(2, 2, 3, 3, 4);
  const hosts = plan.hosts.slice(0, 1).flatMap((host) =>
    Array.from({ length: Math.max(count, 3) }, (_, index) => {
      const letter = String.fromCharCode('a'.charCodeAt(0) + index);
      const services = [{ name: 's1', priority: undefined }];
      const runner = { name: `r-${letter}`, priority: 0, mode: 'active', services } as const;
      return {
        ...host,
        name: `host-${letter}`,
        elector: { name: `e-${letter}`, priority: index },
        runner: index < count ? runner : undefined,
      };
    }),
  );
  const number = Math.floor(plan.seed / DATABASE_EVERY);
  const hasPowerCuts = number % 2 === 0;
  const lagsLate = number % LATE_EVERY === LATE_REMAINDER;
  const scale = plan.fast ? 1 : 4;
  return {
    ...plan,
    hosts,
    grouped: false,
    times: PRESETS[plan.fast ? 'fast' : 'default'],
    ...(hasPowerCuts ? withPowerCuts(scale) : withLateness(plan, lagsLate)),
    diskSlow: 0.5 * scale,
    initialPromotion: 200 * scale,
    orderEvery: random.oneOf(0, 2_000) * scale,
    overWire: false,
    faultEvery: 700 * scale,
    faultLasts: 500 * scale,
    stormLasts: 20_000 * scale,
    ...(hasAdministrator(plan) && withAdministrator(hasPowerCuts, scale)),
  };
}

/** A relay log outlives its server but not the power, so servers also die alone, and their execution falls behind. */
function withMysql(plan: Plan): Plan {
  const kinds = plan.faultKinds.map((kind) => MYSQL_ACTS[kind] ?? kind);
  const more = hasAdministrator(plan)
    ? []
    : (['block-execution', 'crash-all-and-lose-master'] as const);
  return {
    ...plan,
    isMysql: true,
    faultKinds: [...kinds, 'kill-server', 'stop-execution', ...more],
  };
}

/**
 * Fewer faults, so that the cluster is often in order when the administrator acts. READY is tried only if nothing is
 * late by chance, and nobody gives orders: these would be second failures.
 */
function withAdministrator(hasTrials: boolean, scale: number): Partial<Plan> {
  return {
    faultKinds: KINDS_WITH_ADMINISTRATOR,
    unasked: true,
    faultEvery: (hasTrials ? 2_500 : 1_200) * scale,
    stormLasts: 40_000 * scale,
    ...(hasTrials && { hasTrials, orderEvery: 0 }),
  };
}

/** All hosts lose their power at once, and everything else works well. */
function withPowerCuts(scale: number): Partial<Plan> {
  return {
    weather: { least: 0.1, jitter: 0.1, loss: 0, retransmission: 50 * scale },
    manners: { slow: 0, hangs: 0, fails: 0, ignoresTerm: 0, tellsTruth: true },
    faultKinds: KINDS,
  };
}

/** Messages and scripts may be late, and services decline to be promoted. */
function withLateness({ manners }: Plan, lagsLate: boolean): Partial<Plan> {
  const talks = { declines: 0.3, fall: 1 };
  const faultKinds = lagsLate ? KINDS_WITH_LATE_LAG : KINDS_WITHOUT_POWER_CUTS;
  return { manners: { ...manners, talks, tellsTruth: true }, faultKinds };
}
