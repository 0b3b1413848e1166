// Shows the hosts' watchdogs, and the daemons that their host does not protect against a lack of memory.
import type { Safeguards } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { type Watchdog, WatchdogState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { type Span, span } from '@koi/lib/terminal/page';

const STATES: Readonly<Partial<Record<WatchdogState, string>>> = {
  [WatchdogState.ARMED]: 'armed',
  [WatchdogState.IDLE]: 'idle',
  [WatchdogState.FAILED]: 'failed',
};

/** Returns a line about these hosts' watchdogs. If no host has one, the line is left out unless `isFull` is set. */
export function watchdogLines(hosts: readonly Safeguards[], isFull: boolean): readonly Span[] {
  const known = hosts.filter(({ fenceHook }) => fenceHook !== undefined);
  if (!known.some(({ watchdog }) => isFull || watchdog !== undefined)) return [];
  const parts = known.map(({ host, watchdog }) =>
    watchdog === undefined
      ? `not set on ${host}`
      : `${STATES[watchdog.state] ?? 'set'} on ${host} (${describeDevice(watchdog)})`,
  );
  return [span(`watchdog: ${parts.join(', ')}`)];
}

/** Names a device. A path may lead to another device after a reboot, so this adds the one that it leads to now. */
function describeDevice({ device, lastingName }: Watchdog): string {
  return lastingName === '' ? device : `${device}, which is ${lastingName}`;
}

/** Hosts are mostly alike, so each problem has one line, with all daemons that have it. */
export function memoryLines(hosts: readonly Safeguards[]): readonly Span[] {
  const problems = [
    ...hosts.map(({ host, runnerMemoryProblem: text }) => ({ daemon: 'runner', host, text })),
    ...hosts.map(({ host, electorMemoryProblem: text }) => ({ daemon: 'elector', host, text })),
  ].filter(({ text }) => text !== '');
  return [...Map.groupBy(problems, ({ text }) => text)].map(([text, alike]) => {
    const daemons = [...Map.groupBy(alike, ({ daemon }) => daemon)].map(
      ([daemon, places]) => `koi-${daemon} on ${places.map(({ host }) => host).join(', ')}`,
    );
    return span(`memory protection was refused for ${daemons.join(' and ')}: ${text}`);
  });
}
