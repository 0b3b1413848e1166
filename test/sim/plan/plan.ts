// Draws the plan of a run from its seed: hosts, protocol times, clocks, network quality, and the kinds and frequency
// of faults.
import { PRESETS } from '@koi/lib/config/timing-rules';
import type { CommitPolicy } from '@koi/lib/protocol/in-sync-set';
import type { Times } from '../../../services/elector/src/core/facts/options.ts';
import type { ServiceDefinition } from '../../../services/runner/src/core/facts/service-definition.ts';
import type { Weather } from '../network/network.ts';
import { Random } from '../simulation/random.ts';

/** Every kind of fault that a normal storm can have. */
export const FAULT_KINDS = [
  'pause-elector',
  'pause-runner',
  'pause-host',
  'suspend-host',
  'crash-elector',
  'crash-in-write',
  'crash-all-electors',
  'crash-host',
  'crash-leader-and-master',
  'restart-elector',
  'restart-runner',
  'kill-runner',
  'detach-runner',
  'kill-in-step',
  'kill-deadman',
  'pause-deadman',
  'twin-runner',
  'wipe-elector',
  'change-list',
  'cut-pair',
  'cut-one-way',
  'cut-host',
  'partition',
  'isolate-leader',
  'isolate-master',
  'break-stream',
  'stall-stream',
  'slow-disk',
  'failing-disk',
  'full-disk',
  'damaged-disk',
  'change-rate',
  'break-service',
  'hang-scripts',
  'lose-master',
] as const;

/** Additional kinds, which only some seeds draw (`plan-variety.ts`). */
export const RARE_FAULT_KINDS = ['freeze-host', 'distant-host', 'change-times'] as const;

/** Additional kinds if a service replicates its data. */
const DATABASE_FAULT_KINDS = [
  'crash-all-hosts',
  'crash-all-and-lose-master',
  'replace-database',
  'set-back-disk',
  'reload-with-mistake',
  'reset-settings',
  'change-password',
  'promote-by-hand',
  'connect-impostor',
  'stop-execution',
  'block-execution',
  'write-to-standby',
  'kill-server',
  'kill-agent',
  'fill-database-disk',
  'turn-clients-away',
  'outpace-standby',
  'outpace-after-loss',
  'halt-host',
  'halt-in-change',
  'outage',
  'disturb-redis',
] as const;

/** The kinds of storms over a stack (`stack-plan.ts`). */
export const STACK_KINDS = [
  'slow-applications',
  'database-crashes',
  'moves',
  'two-databases',
  'busy-mounts',
] as const;

export type StackKind = (typeof STACK_KINDS)[number];

export type FaultKind =
  | 'slow-application'
  | 'deploy-in-pause'
  | 'busy-mount'
  | 'crash-below-application'
  | 'move-service'
  | 'split-data'
  | 'spoil-application'
  | (typeof FAULT_KINDS)[number]
  | (typeof RARE_FAULT_KINDS)[number]
  | (typeof DATABASE_FAULT_KINDS)[number];

/** How scripts behave, as shares of their runs. */
export interface ScriptManners {
  readonly slow: number;
  readonly hangs: number;
  readonly fails: number;
  readonly ignoresTerm: number;
  /** Whether the status shows the real state by exit codes 90 to 93, or only 0 and 1. */
  readonly tellsTruth: boolean;
  /** Present if services report more than exit codes; they then also have all optional scripts. */
  readonly talks?: Talks;
  /** For how long their events are collected into one input, as in a busy koi-runner. Absent: they come singly. */
  readonly batchedFor?: number;
}

/** How services behave that report more than exit codes. */
export interface Talks {
  /** Share of promotions that decline, and of the scripts that prepare a switchover. */
  readonly declines: number;
  /** How many failed statuses in a row count as a failure. */
  readonly fall: number;
}

/** A service as defined by its folder. */
export type ServicePlan = Pick<
  ServiceDefinition,
  'name' | 'priority' | 'extra' | 'status' | 'onFailure' | 'timeouts'
>;

/** M14: a service that passes clients on to the master. */
export const PROXY: ServicePlan = {
  name: 'proxy',
  priority: undefined,
  extra: ['before-switchover', 'master-promoted'],
};

/** The names of two services without processes: one of the agent `virtual-ip`, and one with a user's scripts. */
export const ADDRESS = 'address';
export const MOUNT = 'mount';

export interface RedisPlan {
  /** `save` with Redis' default, `appendonly yes` with it, or `save ""`. */
  readonly persistence: 'dumps' | 'aof' | 'none';
  /** `repl-diskless-sync-delay`. */
  readonly copyDelay: number;
}

export interface HostPlan {
  readonly name: string;
  readonly elector: { readonly name: string; readonly priority: number } | undefined;
  readonly runner:
    | {
        readonly name: string;
        readonly priority: number;
        readonly mode: 'active' | 'passive';
        readonly services: readonly ServicePlan[];
        /** The services of the second group; absent if it has one like each of those in no group. */
        readonly groupServices?: readonly ServicePlan[];
      }
    | undefined;
  /** The rate of the host's clock; 1 is exact. */
  readonly rate: number;
  readonly zero: number;
}

/** Everything about a run that is known before it starts. Durations are in milliseconds. */
export interface Plan {
  readonly seed: number;
  readonly hosts: readonly HostPlan[];
  readonly times: Times;
  readonly fast: boolean;
  /**
   * Faults come one at a time with long pauses, and none of them should disturb a master. So no change of leader may
   * disturb one either.
   */
  readonly gentle: boolean;
  /**
   * The only fault is the death of the master's host, repeated whenever the cluster has been healthy for a while.
   * This measures how long a cluster has no master.
   */
  readonly lone?: boolean;
  /** Whenever the leader has said READY for a while, a single failure shows whether that is true. */
  readonly hasTrials?: boolean;
  /** Preemption (P9) is on, and the storm is long enough for it. */
  readonly preempt: boolean;
  readonly initialPromotion: number;
  readonly forgetAfter: number;
  readonly statusInterval: number;
  readonly recoveryDelay: number;
  readonly weather: Weather;
  readonly diskSlow: number;
  /** The hosts that stay slow, with what that adds to each write of their elector, and to each message. */
  readonly slowHosts?: readonly {
    readonly name: string;
    readonly write: number;
    readonly message: number;
  }[];
  readonly manners: ScriptManners;
  /** Average time between two faults. */
  readonly faultEvery: number;
  readonly faultKinds: readonly FaultKind[];
  /** Average length of a fault. */
  readonly faultLasts: number;
  /** Average time between two orders of the administrator; 0 means no orders. */
  readonly orderEvery: number;
  /** How long the storm lasts. */
  readonly stormLasts: number;
  /** How long nothing may change after the cluster has recovered. */
  readonly calmLasts?: number;
  /** Whether messages pass through the production codecs. */
  readonly overWire: boolean;
  /** Whether no client asks the electors for the master, so that they need fewer reports (P11). Absent: clients ask. */
  readonly unasked?: boolean;
  /** Whether each host has a second service group, which has its own master. */
  readonly grouped?: boolean;
  /** If present, the first service of each host replicates its data, and its commits wait as this says. */
  readonly commits?: CommitPolicy | undefined;
  /** Whether that service behaves as MariaDB and MySQL do. Absent: as PostgreSQL does. */
  readonly isMysql?: boolean;
  /** Whether the second service is another such database, which behaves as PostgreSQL does. */
  readonly hasSecondDatabase?: boolean;
  readonly stack?: StackKind;
  /** Whether the proxy is PgBouncer, in front of that service. */
  readonly hasPoolers?: boolean;
  /** D16: whether the first service is a disk that two hosts mirror. */
  readonly hasMirror?: boolean;
  /** F1, F2: whether a storm's services have keys for their failures. */
  readonly hasApplications?: boolean;
  /** W1: whether a watchdog resets a host whose services are not down in time. */
  readonly hasWatchdogs?: boolean;
  /** The first service of each host is Redis, or with `commits` the second one. */
  readonly redis?: RedisPlan | undefined;
  /** S1: for how long a lost lease suspends that service's primary. Absent: it is killed. */
  readonly suspendFor?: number;
  /** D10: its read replicas, by how much they replay late, and whether an administrator edits that list in a storm. */
  readonly replicas?: {
    readonly hosts: readonly string[];
    readonly delay: number;
    readonly areChanged: boolean;
  };
}

/** The largest error of a clock's rate (P10, drift). */
const CLOCK_ERROR_MAX = 0.01;

/** Faults that must not disturb a master in a cluster of three or more electors, if they come one at a time. */
const GENTLE_KINDS: readonly FaultKind[] = [
  'kill-runner',
  'detach-runner',
  'kill-in-step',
  'kill-deadman',
  'pause-deadman',
  'pause-elector',
  'crash-elector',
  'restart-elector',
  'isolate-leader',
  'cut-pair',
  'slow-disk',
  'break-stream',
  'twin-runner',
];

/** Long enough for preemption: a higher-ranked elector waits for a minute before it asks to lead. */
const PREEMPT_STORM = 130_000;

/** One in this many seeds is gentle. */
const GENTLE_EVERY = 12;

/** One in this many seeds has lone failures, if its cluster can survive them and the seed is not gentle. */
const LONE_EVERY = 10;
const LONE_REMAINDER = 7;

/** Time for about five lone failures, at default times. */
const LONE_STORM = 50_000;

/** Draws the plan of a run. */
export function drawPlan(seed: number): Plan {
  const plan = drawStorm(seed);
  const { electors, active } = count(plan.hosts);
  if (seed % GENTLE_EVERY === 0 && electors >= 3 && active > 0) {
    const stormLasts = plan.stormLasts * 2;
    return { ...withoutDisturbances(plan), gentle: true, faultKinds: GENTLE_KINDS, stormLasts };
  }
  if (seed % LONE_EVERY === LONE_REMAINDER && active >= 2) {
    const stormLasts = plan.fast ? LONE_STORM / 4 : LONE_STORM;
    return { ...withoutDisturbances(plan), lone: true, preempt: false, stormLasts };
  }
  return plan;
}

/** Removes everything else that could disturb a master: network losses, slow scripts and disks, and orders. */
function withoutDisturbances(plan: Plan): Plan {
  return {
    ...plan,
    weather: { ...plan.weather, jitter: plan.weather.least, loss: 0 },
    // Scripts also react to SIGTERM: a promotion waits for the end of a status script, and one that ignores SIGTERM
    // would add a second.
    manners: { ...plan.manners, slow: 0, hangs: 0, fails: 0, ignoresTerm: 0 },
    diskSlow: Math.min(plan.diskSlow, 2),
    orderEvery: 0,
  };
}

function count(hosts: readonly HostPlan[]) {
  return {
    electors: hosts.filter(({ elector }) => elector !== undefined).length,
    active: hosts.filter(({ runner }) => runner?.mode === 'active').length,
  };
}

function drawStorm(seed: number): Plan {
  const random = new Random(seed, 'plan');
  const fast = random.chance(0.35);
  const scale = fast ? 0.25 : 1;
  const electors = random.pick([1, 2, 2, ...Array<number>(14).fill(3), 5, 5, 7]) ?? 3;
  const runners = random.oneOf(1, 2, 2, 2, 3, 3, 3, 4);
  const preempt = random.chance(0.03);
  return {
    seed,
    hosts: drawHosts(random, electors, runners),
    times: PRESETS[fast ? 'fast' : 'default'],
    fast,
    gentle: false,
    preempt,
    initialPromotion: random.oneOf(500, 1_000, 3_000) * scale,
    forgetAfter: random.oneOf(1_800_000, 30_000),
    statusInterval: random.oneOf(10_000, 2_000),
    recoveryDelay: random.oneOf(500, 2_000) * scale,
    weather: {
      least: random.oneOf(0.02, 0.02, random.between(0.05, 2)) * scale,
      jitter: random.oneOf(0.02, 0.1, 1, 5) * scale,
      loss: random.oneOf(0, 0, 0.001, 0.01),
      retransmission: random.between(100, 600) * scale,
    },
    diskSlow: random.oneOf(0.3, 1, 5, 20) * scale,
    manners: {
      slow: random.oneOf(0, 0.1, 0.3),
      hangs: random.oneOf(0, 0, 0.02, 0.1),
      fails: random.oneOf(0, 0, 0.02, 0.1),
      ignoresTerm: random.oneOf(0, 0.5),
      tellsTruth: random.chance(0.5),
    },
    faultEvery: preempt ? 10_000 : random.oneOf(500, 1_000, 2_000, 4_000) * scale,
    faultKinds: drawKinds(random),
    faultLasts: random.oneOf(200, 1_000, 3_000) * scale,
    orderEvery: random.oneOf(0, 0, 0, 300, 1_000, 5_000) * scale,
    stormLasts: preempt ? PREEMPT_STORM : random.between(6_000, 25_000) * scale,
    overWire: random.chance(0.12),
    unasked: random.chance(0.5),
  };
}

/** Draws only a few kinds of faults, so that storms differ from each other. */
function drawKinds(random: Random): readonly FaultKind[] {
  const share = random.oneOf(0.1, 0.25, 0.5);
  const kinds = FAULT_KINDS.filter((kind) => random.chance(kind === 'lose-master' ? 0.5 : share));
  return kinds.length > 0 ? kinds : FAULT_KINDS;
}

function drawHosts(random: Random, electors: number, runners: number): readonly HostPlan[] {
  const apart = random.chance(0.3);
  const equal = random.chance(0.3);
  const count = apart ? electors + runners : Math.max(electors, runners);
  const hosts: HostPlan[] = [];
  for (let index = 0; index < count; index += 1) {
    const letter = String.fromCharCode('a'.charCodeAt(0) + index);
    const runner = apart ? index - electors : index;
    hosts.push({
      name: `host-${letter}`,
      elector:
        index < electors
          ? { name: `e-${letter}`, priority: equal ? 1 : random.whole(1, electors) }
          : undefined,
      runner: runner >= 0 && runner < runners ? drawRunner(random, letter) : undefined,
      rate: drawRate(random),
      zero: random.between(1_000, 50_000_000),
    });
  }
  return hosts;
}

/** Draws the rate of a clock; 1 is exact. */
export function drawRate(random: Random): number {
  if (random.chance(0.15)) return 1;
  if (random.chance(0.7)) return 1 + random.oneOf(-1, 1) * CLOCK_ERROR_MAX;
  return 1 + random.between(-CLOCK_ERROR_MAX, CLOCK_ERROR_MAX);
}

function drawRunner(random: Random, letter: string): HostPlan['runner'] {
  const count = random.oneOf(1, 1, 2, 3);
  const services = Array.from({ length: count }, (_, index) => ({
    name: `s${index + 1}`,
    priority: random.chance(0.15) ? undefined : random.whole(1, 3) * 10,
  }));
  return {
    name: `r-${letter}`,
    priority: random.chance(0.7) ? 0 : random.whole(0, 3),
    mode: random.chance(0.08) ? 'passive' : 'active',
    services,
  };
}
