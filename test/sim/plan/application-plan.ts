// Gives storms applications: services with drawn keys for their failures (F1, F2), alone or next to a database.
import type { FailurePolicy } from '@koi/lib/base/service-action';
import { Random } from '../simulation/random.ts';
import type { FaultKind, Plan, ServicePlan } from './plan.ts';

/** Tests of the simulator itself depend on the lower seeds. */
const APPLICATIONS_FROM = 10_000;

/** The share of the faults that hit an application. */
const FAULT_SHARE = 0.3;

export function drawPolicy(random: Random): FailurePolicy {
  return { restarts: random.oneOf(0, 1, 3), failover: random.chance(0.4) };
}

/** Storms that measure single failures stay as they are. */
export function withApplications(plan: Plan): Plan {
  if (plan.seed < APPLICATIONS_FROM || plan.gentle || plan.lone || plan.hasTrials) return plan;
  const random = new Random(plan.seed, 'applications');
  const batchedFor = random.between(0, plan.fast ? 2 : 8);
  const manners = random.chance(0.5) ? { ...plan.manners, batchedFor } : plan.manners;
  return { ...plan, manners, ...(random.chance(0.4) && drawApplications(plan, random)) };
}

export function drawApplications(plan: Plan, random: Random): Partial<Plan> {
  const applications = ['s2', 's3'].map((name) => ({
    name,
    priority: random.pick([undefined, 5, 20, 20, 30, 30]),
  }));
  const hasDatabase = plan.commits !== undefined || plan.redis !== undefined;
  const names = hasDatabase ? ['s2', 's3'] : ['s1', 's2', 's3'];
  const policies = new Map(names.map((name) => [name, drawPolicy(random)]));
  const withKeys = (one: ServicePlan) => ({ ...one, onFailure: policies.get(one.name) });
  const hosts = plan.hosts.map(({ runner, ...host }) => {
    const all = [...(runner?.services.slice(0, 1) ?? []), ...applications];
    const services = all.map(withKeys);
    return { ...host, runner: runner && { ...runner, services } };
  });
  const count = Math.ceil((plan.faultKinds.length * FAULT_SHARE) / (1 - FAULT_SHARE));
  const faultKinds = [...plan.faultKinds, ...Array<FaultKind>(count).fill('spoil-application')];
  return { hasApplications: true, hosts, faultKinds };
}
