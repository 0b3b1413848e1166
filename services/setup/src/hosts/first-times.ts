// Chooses the protocol times of a new cluster: those of --times, or the preset for virtual machines.

import type { ProtocolTimes } from '@koi/lib/config/lost-lease-times';
import {
  failover,
  longestToleratedPause,
  PRESETS,
  type PresetName,
} from '@koi/lib/config/timing-rules';
import { refused } from '@koi/lib/terminal/command-failure';
import { differingKeys } from '../own-host/wanted-times.ts';
import type { Facts } from './host-facts.ts';
import type { Executor } from './host-work.ts';
import type { Host } from './shell-host.ts';

type Founder = Host & { readonly facts: Facts };

export interface FirstTimes {
  /** Undefined: the files keep their times. */
  readonly preset?: PresetName;
  readonly advice?: string;
}

const OFFER =
  `the \`virtual\` preset tolerates pauses of up to ${longestToleratedPause(PRESETS.virtual) / 1_000} s, ` +
  `but a failover then takes ${failoverTime(PRESETS.virtual)} instead of ${failoverTime(PRESETS.default)}`;

/**
 * Returns the preset of protocol times that `init` should write, if any: that of --times, or `virtual` for virtual
 * machines, with a sentence that says so. A cluster that has started keeps its times, and gets only advice.
 */
export async function chooseTimes(
  executor: Executor,
  hosts: readonly Founder[],
  { times }: { readonly times?: PresetName },
): Promise<FirstTimes> {
  const hasStarted = hosts.some(({ facts }) => facts.units + facts.enabled !== '');
  if (times !== undefined) {
    if (!hasStarted) return { preset: times };
    requireTimes(hosts, times);
    return {};
  }
  const machines = await Promise.all(hosts.map((host) => executor.machine(host)));
  const virtual = hosts.filter((_, index) => machines[index]?.isVirtual).map(({ name }) => name);
  if (virtual.length === 0 || machines.some(({ hasTiming }) => hasTiming)) return {};
  const are = virtual.length === 1 ? 'is a virtual machine' : 'are virtual machines';
  const risk = `${virtual.join(', ')} ${are}, and with the default timeouts a short pause causes a failover`;
  if (hasStarted)
    return {
      advice: `note: ${risk}: ${OFFER}. To switch to it, run \`koi-setup set-times virtual\``,
    };
  const change = 'To change that, run `koi-setup set-times default`';
  return {
    preset: 'virtual',
    advice: `${virtual.join(', ')} ${are}, so koi uses longer timeouts: ${OFFER}. ${change}`,
  };
}

/** Throws if a host has other times than the preset. Running daemons would not read a changed file. */
function requireTimes(hosts: readonly Founder[], preset: PresetName): void {
  const other = hosts.find(
    ({ facts: { config } }) => config && differingKeys(config.timing, PRESETS[preset]).length > 0,
  );
  if (other === undefined) return;
  throw refused(
    `--times cannot be applied: the cluster is already running, and ${other.name} does not use the preset ${preset}`,
    `leave out --times, and run \`koi-setup set-times ${preset}\` afterwards`,
  );
}

/** Returns the time from the death of the master's host to the next promotion, as a text like "2.7 s". */
export function failoverTime(times: ProtocolTimes): string {
  // The number of electors matters only if the leader dies too.
  return `${(failover(times, 1).masterDies / 1_000).toFixed(1)} s`;
}
