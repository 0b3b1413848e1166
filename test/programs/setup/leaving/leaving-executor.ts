// The executor of a hand-back for hosts in memory: the twin of hand-back-step.ts and of koi-admin, effect by effect.
import type { HandBackRequest, HostService } from '@koi/lib/services/hand-back';
import type { Requester } from '../../../../services/setup/src/hosts/host-request.ts';
import type { Host } from '../../../../services/setup/src/hosts/shell-host.ts';
import { basicsOn, failed, memberFacts, printed } from '../memory/executor-basics.ts';
import { type LeavingCluster, type LeavingHost, SERVICE } from './leaving-cluster.ts';

function servicesOf({ isInstalled, note }: LeavingHost): HostService[] {
  const isPast = isInstalled && note?.stage !== 'noted';
  return [{ name: SERVICE, agent: 'postgresql', isInstalled, ...(note && !isPast && { note }) }];
}

function effectsOf(host: LeavingHost, request: HandBackRequest): readonly (() => void)[] {
  const { note } = host;
  if (request.step === 'note')
    return [
      () => Object.assign(host, { note: { handover: request.handovers[0], stage: 'noted' } }),
    ];
  if (request.step === 'withdraw')
    return [() => Object.assign(host, { isInstalled: false }), () => host.readServices()];
  if (request.step === 'close')
    return [() => Object.assign(host, { note: { ...note, stage: 'closed' } })];
  if (request.step !== 'release') return [];
  const isPrimary = note?.handover.primary === host.name;
  const start = [
    () => Object.assign(host, { isEnabled: true }),
    () => Object.assign(host, { server: 'systemd' }),
  ];
  return [
    () => Object.assign(host, { role: isPrimary ? 'primary' : 'standby' }),
    ...(isPrimary || note?.handover.keepsStandbys ? start : []),
    () => Object.assign(host, { note: { ...note, stage: 'released' } }),
  ];
}

export function executorOn(world: LeavingCluster): Requester {
  const { moments } = world;
  const names = world.hosts.map(({ name }) => name);
  const isReached = ({ name }: Host) => world.host(name).isOn && world.host(name).hasSsh;
  /** Stops at the first effect that finds the host unreachable. */
  const act = (host: Host, what: string, effects: readonly (() => void)[]) =>
    effects.every((effect, index) =>
      moments.effect(`${what} ${index} on ${host.name}`, () => {
        if (isReached(host)) effect();
        return isReached(host);
      }),
    ) && isReached(host);
  return {
    ...basicsOn(moments),
    facts: async (host) =>
      isReached(host) ? memberFacts(host.name, names, '{}') : `cannot log in to ${host.name}`,
    cluster: async (host) =>
      moments.effect('a look', () => (isReached(host) ? world.report() : undefined)),
    async request({ host, body }) {
      const request = body as HandBackRequest;
      const own = world.host(host.name);
      if (!act(host, request.step, effectsOf(own, request))) return failed();
      return printed(request.step === 'list' ? { services: servicesOf(own) } : {});
    },
    async order(host, order) {
      const isInUse = () => world.hosts.some(({ isOn, service }) => !isOn || service !== undefined);
      const effect = () => {
        if (order.kind === 'maintenance') world.maintenance = order.isOn;
        else if (!isInUse()) world.isRemembered = false;
      };
      if (!act(host, order.kind, [effect])) return failed();
      return order.kind === 'maintenance' || !world.isRemembered
        ? printed()
        : failed('RUNNER_IN_USE', 1);
    },
  };
}
