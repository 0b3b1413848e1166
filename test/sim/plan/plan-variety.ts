// Varies the plan of a seed by a random stream of its own: other protocol times than the presets, four electors or a
// single one, rare faults, service groups, and a calm period after the storm.
import {
  DEMOTE_GRACE_MIN,
  DRIFT_MIN,
  LEADER_LEASE_HEARTBEATS,
  masterLeaseMin,
} from '@koi/lib/config/timing-rules';
import type { Times } from '../../../services/elector/src/core/facts/options.ts';
import { Random } from '../simulation/random.ts';
import { type FaultKind, type HostPlan, type Plan, PROXY, RARE_FAULT_KINDS } from './plan.ts';

/** Share of seeds without such variety. */
const PLAIN = 0.3;

/** Number of electors; 0 keeps the number already drawn. */
const COUNTS = [4, 4, 1, ...Array<number>(12).fill(0)] as const;

/** How often each kind of rare fault is part of a storm with variety. */
const RARE_SHARE = 0.4;

/** The rare faults that must not disturb a master. */
const GENTLE_KINDS: readonly FaultKind[] = ['freeze-host', 'distant-host'];

/** The length of the calm period after a storm, at default times. With a single elector there always is one. */
const CALM_LEAST = 10_000;
const CALM_MOST = 40_000;

/** The slowest protocol times, as a multiple of the default. */
const GENEROUS_MOST = 4;

/**
 * In some seeds services report more than exit codes. This has its own random stream, so that other draws stay the
 * same.
 */
function withTalk(plan: Plan): Plan {
  const random = new Random(plan.seed, 'talk');
  if (!random.chance(0.4)) return plan;
  const declines = plan.gentle || random.chance(0.5) ? 0 : random.between(0.05, 0.5);
  const talks = { declines, fall: random.chance(0.5) ? 1 : 3 };
  return { ...plan, manners: { ...plan.manners, talks } };
}

/**
 * Adds service groups to about half of the storms, but not where single faults are tested, since those runs measure
 * one master.
 */
function withGroups(plan: Plan): Plan {
  const grouped = !plan.gentle && plan.lone !== true && new Random(plan.seed, 'groups').chance(0.6);
  return grouped ? { ...plan, grouped } : plan;
}

/** Gives all runners a proxy in about a third of the storms. */
export function withProxies(plan: Plan): Plan {
  if (!new Random(plan.seed, 'proxies').chance(0.35)) return plan;
  const hosts = plan.hosts.map(({ runner, ...host }) => ({
    ...host,
    runner: runner && { ...runner, services: [...runner.services, PROXY] },
  }));
  return { ...plan, hosts };
}

/** Applies all kinds of variety to a plan. */
export function vary(plan: Plan): Plan {
  return withGroups(withTalk(withWeather(plan)));
}

function withWeather(plan: Plan): Plan {
  const random = new Random(plan.seed, 'weather');
  if (random.chance(PLAIN)) return plan;
  const count = random.pick(COUNTS) ?? 0;
  const fits = count > (plan.gentle ? 2 : 0);
  const hosts = fits ? withElectors(plan.hosts, count, random) : plan.hosts;
  const electors = hosts.filter(({ elector }) => elector !== undefined).length;
  const times = random.chance(0.5) ? plan.times : drawTimes(plan.times, electors, random);
  const rare = RARE_FAULT_KINDS.filter(
    (kind) => random.chance(RARE_SHARE) && (!plan.gentle || GENTLE_KINDS.includes(kind)),
  );
  const calm = random.chance(0.4) || electors === 1;
  const slowness = times.heartbeat / 200;
  return {
    ...plan,
    hosts,
    times,
    // Listed twice, so that they are drawn often enough among many other kinds.
    faultKinds: [...plan.faultKinds, ...rare, ...rare],
    ...(calm && !plan.preempt && { calmLasts: random.between(CALM_LEAST, CALM_MOST) * slowness }),
  };
}

/** Draws unusual protocol times: the shortest that a configuration may have, or long ones. */
export function drawTimes(usual: Times, electors: number, random: Random): Times {
  const tight = random.chance(0.5);
  const heartbeat = Math.round(usual.heartbeat * (tight ? 1 : random.between(1, GENEROUS_MOST)));
  const beats = tight ? LEADER_LEASE_HEARTBEATS : random.between(LEADER_LEASE_HEARTBEATS, 6);
  const grace = tight
    ? random.between(DEMOTE_GRACE_MIN, usual.demoteGrace)
    : random.between(1, GENEROUS_MOST) * usual.demoteGrace;
  const times = {
    heartbeat,
    leaderLease: Math.ceil(beats * heartbeat),
    masterLease: 0,
    demoteGrace: Math.round(grace),
    drift: tight ? DRIFT_MIN : random.between(DRIFT_MIN, 0.1),
  };
  const least = masterLeaseMin(times, electors);
  return { ...times, masterLease: tight ? least : Math.ceil(least * random.between(1, 2)) };
}

/** Changes the number of electors by removing some or adding new ones, on new hosts if necessary. */
function withElectors(
  hosts: readonly HostPlan[],
  count: number,
  random: Random,
): readonly HostPlan[] {
  let left = count;
  const changed = hosts.map((host) => {
    const letter = host.name.slice(-1);
    const elector = host.elector ?? { name: `e-${letter}`, priority: random.whole(1, count) };
    left -= 1;
    return { ...host, elector: left >= 0 ? elector : undefined };
  });
  const useful = changed.filter(({ elector, runner }) => elector ?? runner);
  for (let index = hosts.length; left > 0; index += 1, left -= 1) {
    const letter = String.fromCharCode('a'.charCodeAt(0) + index);
    useful.push({
      name: `host-${letter}`,
      elector: { name: `e-${letter}`, priority: random.whole(1, count) },
      runner: undefined,
      rate: 1 + random.oneOf(-0.01, 0, 0.01),
      zero: random.between(1_000, 50_000_000),
    });
  }
  return useful;
}
