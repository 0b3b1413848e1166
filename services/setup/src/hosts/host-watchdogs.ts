// What several commands need to know about the hosts' watchdogs.
import { durationMs } from '@bufbuild/protobuf/wkt';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Watchdog, WatchdogState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { Duration } from '@koi/lib/base/time';
import { formatDuration } from '@koi/lib/config/config-duration';
import type { ProtocolTimes } from '@koi/lib/config/lost-lease-times';
import { SOFTDOG, WATCHDOG_TIMEOUT_MIN } from '@koi/lib/config/watchdog-device';
import { describeSlowTakedown } from '@koi/lib/protocol/slow-takedown';
import { refused } from '@koi/lib/terminal/command-failure';
import { spellTimes, wordsOf } from '../own-host/wanted-times.ts';
import { Choice } from '../own-host/watchdog-choice.ts';
import { groupsIn, isHeard, type Member, type Survey } from './cluster-survey.ts';
import { runs } from './host-facts.ts';
import { answerTo, type Requester } from './host-request.ts';
import type { Step } from './host-work.ts';
import type { Newcomer } from './new-host.ts';
import { type Host, words } from './shell-host.ts';

/** Returns the watchdog that a host reports, if it is heard and has one. */
export function reportedWatchdog({ runners }: Cluster, name: string): Watchdog | undefined {
  return runners.find((one) => one.name === name)?.watchdog;
}

/** Returns the device of a host's watchdog, if the host reports it as armed or idle. */
export function workingWatchdog(cluster: Cluster, name: string): string | undefined {
  const { state, device } = reportedWatchdog(cluster, name) ?? {};
  return state === WatchdogState.ARMED || state === WatchdogState.IDLE ? device : undefined;
}

/** Returns why a host is not seen to work with this watchdog, or without one. Undefined if it is. */
export function whyOtherWatchdog(cluster: Cluster, name: string, device: string | undefined) {
  if (!isHeard(cluster, name, 'runner'))
    return `koi-runner on ${name} is not responding: check \`journalctl -u koi-runner\` on that host`;
  const reported = reportedWatchdog(cluster, name);
  if (reported?.device !== device)
    return `${name} reports ${reported ? `the watchdog ${reported.device}` : 'no watchdog'}`;
  if (reported === undefined || workingWatchdog(cluster, name) !== undefined) return undefined;
  return `the watchdog on ${name} has failed: ${reported.problem}`;
}

/** Asks a host which watchdog suits it, or whether the `named` one does. That opens and stops its devices. */
export function askChoice(
  executor: Requester,
  host: Host,
  named: string | undefined,
): Promise<Choice> {
  const command = ['choose-watchdog', ...(named === undefined ? [] : [named])];
  // Two probes at once would find the device busy.
  return answerTo(executor, { host, command, locks: true }, Choice);
}

/** Says why these times do not suit a timeout of `shortest`, to follow a watchdog's name. */
export function describeNeed({ demoteGrace }: ProtocolTimes, shortest: Duration): string {
  return `needs a timing.demoteGrace of at least ${formatDuration(shortest)}, not ${formatDuration(demoteGrace)}`;
}

/** Returns the command that sets these times, but with a `demoteGrace` that suits a timeout of `shortest`. */
export function longerTimesCommand(times: ProtocolTimes, shortest: Duration): string {
  return words(
    'koi-setup',
    'set-times',
    ...wordsOf(spellTimes({ ...times, demoteGrace: shortest })),
  );
}

/** Returns a warning for each host and group whose services are known to be too slow for these times. */
export function slowServiceWarnings(cluster: Cluster, times: ProtocolTimes): readonly string[] {
  const found = groupsIn(cluster)
    .flatMap(({ runners }) => runners)
    .flatMap(({ name, slowTakedown }) => {
      const { service = '', demotion, neededGrace } = slowTakedown ?? {};
      if (demotion === undefined || neededGrace === undefined) return [];
      return { name, service, demotion: durationMs(demotion), needed: durationMs(neededGrace) };
    });
  // All hosts and groups share one demoteGrace.
  const enough = Math.max(...found.map(({ needed }) => needed));
  return found.map(({ name, ...slow }) => {
    const danger = describeSlowTakedown(name, slow, times.demoteGrace);
    return `warning: ${danger}. Make the demote scripts faster, or run \`${longerTimesCommand(times, enough)}\``;
  });
}

/** Throws if the host's watchdog could not reset it within the `demoteGrace` of these new times. */
export async function requireWatchdogTime(
  executor: Requester,
  host: Member,
  cluster: Cluster,
  times: ProtocolTimes,
): Promise<void> {
  const device = host.config.runner.watchdog;
  if (device === undefined) return;
  const shortest = Math.max(
    WATCHDOG_TIMEOUT_MIN,
    await shortestTimeout(executor, host, device, cluster),
  );
  if (times.demoteGrace >= shortest) return;
  throw refused(
    `the watchdog ${device} on ${host.name} ${describeNeed(times, shortest)}`,
    `run \`${longerTimesCommand(times, shortest)}\`, or first remove the watchdog with \`koi-setup watchdog --off\``,
  );
}

/** Returns a device's shortest timeout: from the host's report, or else by a probe. 0: the device does not work. */
async function shortestTimeout(
  executor: Requester,
  host: Member,
  device: string,
  cluster: Cluster,
) {
  if (device === SOFTDOG) return WATCHDOG_TIMEOUT_MIN;
  const reported = reportedWatchdog(cluster, host.name);
  if (reported?.device === device && reported.shortest) return durationMs(reported.shortest);
  const { chosen, rejected } = await askChoice(executor, host, device);
  // A runner that is not heard may have the device open. Only the present times are known to suit it.
  const isUnknown = reported === undefined && runs(host.facts, 'runner');
  return (chosen ?? rejected[0])?.shortest ?? (isUnknown ? host.config.timing.demoteGrace : 0);
}

/**
 * Returns the step that gives a new runner a watchdog of its own, if it or another host has the key. A new koi.yaml is
 * a copy of the one on `caHost`, whose device may not exist here. A witness loses the key.
 */
export function newcomerWatchdog(
  host: Newcomer,
  { members }: Survey,
  caHost: Host | undefined,
): readonly Step[] {
  const { name, facts, isBlank, runsServices } = host;
  if (runs(facts, 'runner')) return [];
  const holder = members.find((one) => one.name === caHost?.name);
  const hasKey = (isBlank ? holder?.config : facts.config)?.runner.watchdog !== undefined;
  if (runsServices) {
    const isWanted = hasKey || members.some(({ config }) => config.runner.watchdog !== undefined);
    return isWanted
      ? [{ kind: 'fit-watchdog', host, title: `chooses a watchdog for ${name}` }]
      : [];
  }
  const title = `removes runner.watchdog on ${name}, which only votes`;
  return hasKey ? [{ kind: 'write-watchdog', host, device: undefined, title }] : [];
}
