// `koi-admin restart`: restarts the services of one host after the other. The master comes last, when another host has
// become master. The steps are those of `stop`, `start` and `promote`.
import { setTimeout as delay } from 'node:timers/promises';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult } from '@koi/gen/koi/cluster/v1/service_pb';
import { groupOption } from '@koi/lib/base/group-name';
import {
  promoting,
  runnerOf,
  startingUntilReady,
  stopping,
  successorsOf,
} from '../changes/change-goal.ts';
import { requestChange } from '../changes/request-change.ts';
import { askCluster } from '../electors/ask-elector.ts';
import { clusterOf, groupPrefix, groupsOf } from '../render/cluster-page.ts';
import { hasFailedCheck } from '../render/health-page.ts';
import { printNotice } from '../render/print.ts';
import { Failure, refused, unreachable } from '../terminal/command-failure.ts';
import type { CommandRun, Run } from '../terminal/terminal.ts';

/** How long a cluster may have no leader, in milliseconds. */
const LEADER_MAX = 5_000;

/** How long the report of a restarted service may take, in milliseconds. */
const REPORTED_AFTER = 3_000;

/** The check by which a service says that it would not start again. */
const STARTS_AGAIN = 'configuration-starts';

export const run: Run<{ group?: string }> = async (session, names, { group = '' }) => {
  const left = hostsFor(session, await look(session), names, group);
  const done: string[] = [];
  const steps = interruptible(session);
  const restartLeft = async () => {
    for (let host = left[0]; host !== undefined; host = left[0]) {
      await restartHost(steps, host, done, group);
      done.push(host);
      left.shift();
    }
  };
  try {
    await restartLeft();
    if (names.length > 0) return;
    // PostgreSQL's standbys can lower some settings only after their primary has.
    const waits = async () => waitingStandbys(await look(session), done, group);
    // The last host's report may be from before its restart.
    if ((await waits()).length > 0) await delay(REPORTED_AFTER);
    left.push(...(await waits()));
    await restartLeft();
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const now = await look(session).catch(() => undefined);
    const state = now === undefined ? [] : [describeState(now, left[0] ?? '', group)];
    const progress = `restarted: ${done.join(', ') || 'none'}; still to do: ${left.join(', ')}`;
    const next = `to continue: \`koi-admin restart ${left.join(' ')}${groupOption(group)}\``;
    throw new Failure(error.exitCode, error.message, ...error.hints, ...state, progress, next);
  }
};

/** The leader may be changing at this moment. */
async function look(session: CommandRun): Promise<Cluster> {
  const deadline = performance.now() + LEADER_MAX;
  do {
    const { cluster } = await askCluster(session);
    if (cluster !== undefined && cluster.leader !== '') return cluster;
    await delay(200);
  } while (performance.now() < deadline);
  throw unreachable('nobody leads');
}

/** The hosts without a master that still wait for a restart after theirs. */
function waitingStandbys(cluster: Cluster, done: readonly string[], group: string): string[] {
  const views = groupsOf(cluster, group).map(({ view }) => view);
  const waits = (host: string) =>
    views.some((view) => runnerOf(view, host)?.services.some((one) => one.pendingRestart !== ''));
  return done.filter((host) => waits(host) && views.every(({ master }) => master !== host));
}

/** `done`: the hosts that are restarted already. */
async function restartHost(
  steps: CommandRun,
  host: string,
  done: readonly string[],
  group: string,
): Promise<void> {
  const before = await look(steps);
  for (const { name, view } of groupsOf(before, group)) {
    if (view.master !== host) continue;
    const next = nextMaster(name, view, done);
    await requestChange(steps, promoting(next), { group: name, wait: true });
  }
  await requestChange(steps, stopping(host), { group, wait: true });
  const start = startingUntilReady(host, clusterOf(before, group));
  await requestChange(steps, start, { group, wait: true });
}

/** Who is master, and whether the host where the command ended is stopped. */
function describeState(cluster: Cluster, host: string, group: string): string {
  const groups = groupsOf(cluster, group);
  const masters = groups.map(
    ({ name, view }) => `${groupPrefix(name)}${view.master || 'nobody'} is master`,
  );
  const isStopped = groups.some(({ view }) => runnerOf(view, host)?.stopped);
  return [...masters, ...(isStopped ? [`${host} is stopped`] : [])].join(', ');
}

/** The hosts to restart, in this order. Throws if that would leave no master. */
function hostsFor(session: CommandRun, cluster: Cluster, names: readonly string[], group: string) {
  if (cluster.maintenance) {
    throw refused('maintenance is on: koi runs no scripts', '`koi-admin maintenance off` ends it');
  }
  const unknown = names.find((name) => runnerOf(cluster, name) === undefined);
  if (unknown !== undefined)
    throw refused(`there is no runner named ${unknown}`, '`koi-admin get-cluster` lists them');
  const { runners } = clusterOf(cluster, group);
  const idle = runners.filter(({ state }) => state < RunnerState.LIVE).map(({ name }) => name);
  const running = runners.map(({ name }) => name).filter((name) => !idle.includes(name));
  const hosts = names.length > 0 ? [...new Set(names)] : running;
  if (names.length === 0 && idle.length > 0)
    printNotice(session, `leaves out ${idle.join(', ')}: no services run there`);
  const groups = groupsOf(cluster, group);
  for (const { name, view } of groups) {
    for (const host of hosts) refuseIfItStaysDown(view, host);
    if (runnerOf(view, view.master)?.state !== RunnerState.MASTER)
      throw refused(`${groupPrefix(name)}nobody is master now`, '`koi-admin why` shows the reason');
    if (hosts.includes(view.master)) nextMaster(name, view);
  }
  const roles = (host: string) => groups.filter(({ view }) => view.master === host).length;
  return hosts.toSorted((one, other) => roles(one) - roles(other));
}

function refuseIfItStaysDown(view: Cluster, host: string): void {
  for (const { name, checks } of runnerOf(view, host)?.services ?? []) {
    const check = checks.find((one) => one.name === STARTS_AGAIN);
    if (check === undefined || check.result === CheckResult.PASSED) continue;
    const remedy = `\`koi-admin stop ${host}\` and \`koi-admin start ${host}\` restart it all the same`;
    throw refused(`${name} on ${host} would not start again: ${check.text}`, remedy);
  }
}

/** Who takes over from the master of a group: if possible, a host without a failed check that is restarted already. */
function nextMaster(group: string, view: Cluster, done: readonly string[] = []): string {
  const { master, blocked } = view;
  const others = successorsOf(view, master).toSorted((a, b) => b.priority - a.priority);
  const ready = others.filter(({ services }) => !services.some(hasFailedCheck));
  const best = ready.length > 0 ? ready : others;
  const next = best.find(({ name }) => done.includes(name)) ?? best[0];
  if (next !== undefined) return next.name;
  const remedy = `\`koi-admin stop ${master}\` and \`koi-admin start ${master}\` restart it without another master`;
  const text = `${groupPrefix(group)}no other host could take over from ${master}`;
  throw refused(text, ...blocked, remedy);
}

/** Ctrl-C ends the present step, or the next one if it comes between two. */
function interruptible(session: CommandRun): CommandRun {
  let isOver = false;
  let interrupt = () => {};
  session.terminal.onInterrupt(() => {
    isOver = true;
    interrupt();
  });
  const onInterrupt = (listener: () => void) => {
    interrupt = listener;
    if (isOver) listener();
  };
  return { ...session, terminal: { ...session.terminal, onInterrupt } };
}
