// Shows what protects each host if it hangs or lacks memory: its fence hook, its watchdog, and its daemons' protection.
// Hosts that are not heard are left out.
import { formatDuration } from '@koi/lib/config/config-duration';
import type { Report } from '@koi/lib/protocol/report';
import {
  DRBD_CHECK,
  describeDrbd,
  describeMissingFence,
  OUTLASTS_KILL_CHECK,
} from '@koi/lib/protocol/shared-storage';
import { describeSlowTakedown } from '@koi/lib/protocol/slow-takedown';
import type { ReportedEntry } from '../choice/roster.ts';
import type { SafeguardsView } from '../facts/view.ts';
import { heardRunners } from './heard-runners.ts';
import type { ViewSource } from './view-source.ts';

/** Returns the safeguards of each host that reports any, by name. A witness has only those of its elector. */
export function safeguardsOf(source: ViewSource): readonly SafeguardsView[] {
  const { peers, options, now } = source;
  const runners = heardRunners(source);
  const hosts = new Set([...runners, ...options.electors].map(({ name }) => name));
  return [...hosts].sort().flatMap((host) => {
    const { fenceHook, watchdog, memoryProblem } =
      runners.find(({ name }) => name === host)?.report ?? {};
    const peer = peers.find(host);
    const isSilent = peer !== undefined && !peers.heard(peer, now);
    const electorMemoryProblem = isSilent ? undefined : peers.conditionOf(host)?.memoryProblem;
    if (fenceHook === undefined && electorMemoryProblem === undefined) return [];
    return { host, fenceHook, watchdog, runnerMemoryProblem: memoryProblem, electorMemoryProblem };
  });
}

/** Returns a warning for each watchdog that would not reset its host. */
export function watchdogWarnings(source: ViewSource): readonly string[] {
  return heardRunners(source).flatMap(
    ({ name, report }) => describeFailedWatchdog(name, report.watchdog) ?? [],
  );
}

/** Describes the failure of a host's watchdog, or returns undefined if it has not failed. */
export function describeFailedWatchdog(host: string, watchdog: Report['watchdog']) {
  if (watchdog?.state !== 'failed') return undefined;
  return `the watchdog of ${host} has failed: ${watchdog.problem}`;
}

/** Returns a warning for each host that its watchdog or fence hook would reset, because a service is too slow. */
export function resetWarnings(source: ViewSource): readonly string[] {
  return heardRunners(source).flatMap(({ name, report }) => {
    const { slowTakedown: slow, watchdog, fenceHook } = report;
    if (slow === undefined || !mayBeMaster(report) || (!watchdog && !fenceHook)) return [];
    const danger = describeSlowTakedown(name, slow, source.options.times.demoteGrace);
    const grace = formatDuration(slow.neededGrace);
    return `${danger}. Make the demote scripts faster, or raise demoteGrace to ${grace} with \`koi-setup set-times\``;
  });
}

/** Returns a sentence for each service whose storage needs a fence that a possible master lacks. */
export function missingFences(source: ViewSource): readonly string[] {
  const unfenced = heardRunners(source).filter(
    ({ report }) => mayBeMaster(report) && lacksFence(report),
  );
  return [...hostsByService(unfenced, OUTLASTS_KILL_CHECK)].map(([service, hosts]) =>
    describeMissingFence(service, hosts),
  );
}

/** Returns a warning for each service whose data are on DRBD that koi does not manage. */
export function storageWarnings(source: ViewSource): readonly string[] {
  return [...hostsByService(heardRunners(source), DRBD_CHECK).keys()].map(describeDrbd);
}

function mayBeMaster({ mode, promoted, declined }: Report): boolean {
  return mode === 'active' || promoted || declined !== undefined;
}

function lacksFence({ fenceHook, watchdog }: Report): boolean {
  return fenceHook === false && (watchdog === undefined || watchdog.state === 'failed');
}

/** Returns the services whose last status has reported this check, each with the hosts on which it did. */
function hostsByService(runners: readonly ReportedEntry[], check: string) {
  const found = new Map<string, string[]>();
  for (const { name: host, report, readings } of runners) {
    for (const { name: service } of report.services) {
      const { checks = [] } = readings?.all.find((one) => one.service === service) ?? {};
      if (checks.some(({ name }) => name === check)) found.getOrInsert(service, []).push(host);
    }
  }
  return found;
}
