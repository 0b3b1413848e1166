// `koi-setup set-times`: changes the protocol times of a running cluster. Daemons with different times do not work
// together (P1), so all of them restart in maintenance, where the end of a lease demotes nobody (M8).
import { type Cluster, RestartStep } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import type { ProtocolTimes } from '@koi/lib/config/lost-lease-times';
import { failover, majorityOf, PRESETS, timesWarnings } from '@koi/lib/config/timing-rules';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import { ALL_HOSTS, type ChangeNote, unfinishedChange } from '../hosts/change-note.ts';
import {
  groupsIn,
  isHeard,
  isSameList,
  type Member,
  requireLeaderView,
  requireReach,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { endMaintenance, turnMaintenance, writeTimes } from '../hosts/elector-list.ts';
import { failoverTime } from '../hosts/first-times.ts';
import { runs } from '../hosts/host-facts.ts';
import { commandOn, type Prepare } from '../hosts/host-interpreter.ts';
import { outputFrom } from '../hosts/host-request.ts';
import { requireWatchdogTime } from '../hosts/host-watchdogs.ts';
import type { Daemon, Executor, Step } from '../hosts/host-work.ts';
import { remark } from '../hosts/setup-steps.ts';
import { words } from '../hosts/shell-host.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import {
  differingKeys,
  formatProtocolTime,
  readTimes,
  resolveTimes,
  spellTimes,
  type WantedTimes,
  wordsOf,
} from '../own-host/wanted-times.ts';

/** There is no failover during the waits, so they end long before the usual limit. */
const ANSWERS_WITHIN: Duration = 30_000;

interface TimesChange {
  readonly seen: Survey;
  readonly cluster: Cluster;
  readonly wanted: WantedTimes;
  readonly times: ProtocolTimes;
  readonly note: ChangeNote;
}

/**
 * Surveys the cluster, checks the new protocol times on each host, and returns the steps of `set-times`. Throws if the
 * change is not safe.
 */
export const prepare: Prepare<SurveyOptions> = async (executor, session, args, options) => {
  const wanted = readTimes(args);
  const seen = await throughLeader(executor, await survey(session, executor, options));
  const times = resolveTimes(wanted, seen.via.config.electors.length);
  const earlier = unfinishedChange(seen, ALL_HOSTS);
  // Half of the electors may have the new times, and then nobody leads.
  const cluster =
    earlier && seen.cluster && (seen.cluster.maintenance || haveMixedTimes(seen))
      ? seen.cluster
      : requireLeaderView(seen);
  const continues = earlier !== undefined && mayHaveLeftMaintenance(seen, cluster);
  requireReach(seen);
  requireElectors(seen);
  if (!continues) requireNoTransition(cluster);
  requireMargins(seen, wanted);
  for (const host of seen.members) await requireWatchdogTime(executor, host, cluster, times);
  const note = {
    command: words('koi-setup', 'set-times', ...wordsOf(wanted)),
    hosts: ALL_HOSTS,
    destination: '',
    wasInMaintenance: continues ? earlier.wasInMaintenance : cluster.maintenance,
  };
  const removals = await Promise.all(seen.members.map((host) => tryOn(executor, host, wanted)));
  const change = { seen, cluster, wanted, times, note };
  return [...describe(change), ...removals.flat(), ...stepsOf(change)];
};

/** Runs `koi-setup set-times` over ssh: changes the protocol times on all hosts while the services continue. */
export const run: Run<SurveyOptions> = (session, args, options) =>
  commandOn(sshWith(options), prepare)(session, args, options);

function votersIn({ members, via }: Survey): readonly Member[] {
  return members.filter(({ name }) => via.config.electors.some((one) => one.name === name));
}

/**
 * Returns the survey with a `via` that knows the leader, if there is one. An elector with other times than the majority
 * knows no leader, so this asks the others.
 */
async function throughLeader(executor: Executor, seen: Survey): Promise<Survey> {
  if (seen.cluster === undefined || seen.cluster.leader !== '') return seen;
  for (const via of votersIn(seen)) {
    const cluster = await executor.cluster(via);
    if (!cluster?.leader) continue;
    const missed = cluster.runners.find(
      ({ name }) => !seen.absent.has(name) && !seen.members.some((one) => one.name === name),
    );
    if (missed === undefined) return { ...seen, via, cluster };
    throw refused(
      `${seen.via.name} does not know about the host ${missed.name}`,
      `add --via ${via.name}`,
    );
  }
  return seen;
}

function haveMixedTimes({ members, via }: Survey): boolean {
  return members.some(({ config }) => differingKeys(config.timing, via.config.timing).length > 0);
}

/**
 * Whether an interrupted `set-times` may have left maintenance on. A majority keeps its note until maintenance ends. So
 * a note that a majority lacks is left over on a host that was down, and is unrelated to the present maintenance.
 */
function mayHaveLeftMaintenance(seen: Survey, { maintenance, leader }: Cluster): boolean {
  const without = votersIn(seen).filter(({ facts }) => facts.unfinished === '');
  const isLeftOver = without.length >= majorityOf(seen.via.config.electors.length);
  return !isLeftOver && (maintenance || leader === '');
}

/** Throws unless all hosts have the same elector list, and a majority of the electors runs. */
function requireElectors(seen: Survey): void {
  const { electors } = seen.via.config;
  // The restarts would put an edited list in force.
  const other = seen.members.find(({ config }) => !isSameList(config.electors, electors));
  if (other !== undefined)
    throw refused(
      `the elector list on ${other.name} differs from the one on ${seen.via.name}`,
      `to correct it, run \`koi-setup add-host ${other.name}\``,
    );
  const { length } = votersIn(seen).filter(({ facts }) => runs(facts, 'elector'));
  if (length >= majorityOf(electors.length)) return;
  throw refused(
    `only ${length} of the ${electors.length} electors would be running, which is not a majority`,
    ...seen.absent.values(),
    'repair the others first',
  );
}

/** Throws during a rolling restart, a switchover or a failover, which maintenance would stop halfway. */
function requireNoTransition(cluster: Cluster): void {
  if (cluster.restart !== undefined && cluster.restart.step !== RestartStep.OVER)
    throw refused(
      'a rolling restart is in progress',
      'wait for it to finish, or cancel it with `koi-admin restart --cancel`',
    );
  if (cluster.maintenance) return;
  for (const { master, target } of groupsIn(cluster)) {
    if (target !== '')
      throw refused(`a switchover to ${target} is in progress`, 'wait for it to finish');
    if (master !== '' && !isHeard(cluster, master, 'runner'))
      throw refused(
        `the master ${master} is not responding, and maintenance would prevent a failover`,
        'wait until there is a master. Run `koi-admin why` to see what koi is waiting for',
      );
  }
}

/**
 * Throws if the preset would silently lower a raised `demoteGrace` or `drift`. Users raise them for a slow script or a
 * bad clock, and no preset makes up for that.
 */
function requireMargins({ members }: Survey, wanted: WantedTimes): void {
  for (const key of ['demoteGrace', 'drift'] as const) {
    const usual = Math.max(...Object.values(PRESETS).map((preset) => preset[key]));
    const host = members.find(({ config }) => config.timing[key] > usual);
    if (host === undefined || key in wanted) continue;
    const value = formatProtocolTime(host.config.timing, key);
    throw refused(
      `timing.${key} is ${value} on ${host.name}, and the preset would lower it`,
      `add ${key}=${value} to keep it, or name another value`,
    );
  }
}

/** Throws unless the host can take the times. Returns remarks on the keys that its file loses. */
async function tryOn(executor: Executor, host: Member, wanted: WantedTimes) {
  const said = await executor.act({ kind: 'check-times', host, wanted });
  const removed = outputFrom(host.name, said).match(/\btiming\..*/g);
  return removed === null
    ? []
    : [
        remark(
          `note: these settings are removed from koi.yaml on ${host.name}, ` +
            `because they would override the preset: ${removed.join(', ')}`,
        ),
      ];
}

/** Returns remarks with the times before and after the change. */
function describe({ seen: { members }, wanted, times }: TimesChange): readonly Step[] {
  const spell = ({ config }: Member) =>
    `${wordsOf(spellTimes(config.timing)).join(' ')}, with a failover time of ${failoverTime(config.timing)}`;
  return [
    ...[...Map.groupBy(members, spell)].map(([text, hosts]) =>
      remark(`before, on ${hosts.map(({ name }) => name).join(', ')}: ${text}`),
    ),
    remark(`after: ${wordsOf(wanted).join(' ')}, with a failover time of ${failoverTime(times)}`),
  ];
}

/**
 * Returns all steps of the change. A host whose file is right already gets them too: its daemons may have started with
 * the old file.
 */
function stepsOf(change: TimesChange): readonly Step[] {
  const { seen, cluster, note } = change;
  const { members, via } = seen;
  const leaves = note.wasInMaintenance
    ? `the hosts may have different timeouts: leave maintenance on until \`${note.command}\` has finished`
    : `maintenance may still be on, so no failover is possible until \`${note.command}\` has finished`;
  const turnOn = {
    ...turnMaintenance(via, true),
    title: `turns maintenance on: no failover is possible until \`${note.command}\` has finished`,
  };
  const inMaintenance = [
    ...(cluster.maintenance || cluster.leader === '' ? [] : [turnOn]),
    ...replaceTimes(change),
    endMaintenance(seen, note),
  ];
  const title = 'checks that the master is responding';
  const awaitMaster: Step = { kind: 'await-holders', host: via, limit: ANSWERS_WITHIN, title };
  return [
    // Any host may die meanwhile, so each gets the note.
    ...members.map(
      (host): Step => ({
        kind: 'write-note',
        host,
        note,
        title: `records on ${host.name} that a change is in progress`,
      }),
    ),
    ...inMaintenance.map((step) => ({ ...step, leaves })),
    ...members.map(
      (host): Step => ({
        kind: 'remove-note',
        host,
        title: `records on ${host.name} that the change is complete`,
      }),
    ),
    ...warnings(change),
    ...(note.wasInMaintenance ? [] : [awaitMaster]),
  ];
}

/** Returns the steps within maintenance: they write the times, restart the daemons, and wait for them. */
function replaceTimes({ seen, cluster, wanted, times }: TimesChange): readonly Step[] {
  const { members, via } = seen;
  const running = (daemon: Daemon) =>
    members.filter(({ facts }) => runs(facts, daemon)).map(({ name }) => name);
  const masters = groupsIn(cluster).map(({ master }) => master);
  const runners = running('runner').filter(
    (name) => masters.includes(name) || isHeard(cluster, name, 'runner'),
  );
  const voters = votersIn(seen);
  // P3: after its start, an elector abstains for the longer of its old and its new lease.
  const leases = [times, ...members.map(({ config }) => config.timing)].map(
    (one) => one.leaderLease,
  );
  const wait = { host: via, limit: ANSWERS_WITHIN + 2 * Math.max(...leases) };
  const awaitRunners = (title: string): Step => ({
    kind: 'await-maintenance',
    ...wait,
    runners,
    title,
  });
  return [
    // `koi-admin maintenance on` does not wait for a busy master that is not heard in that moment.
    ...(cluster.leader === '' ? [] : [awaitRunners('waits until all runners are in maintenance')]),
    ...members.map((host) => writeTimes(host, wanted)),
    // The runners come first, so the next leader has no report from a runner with the old times.
    ...members
      .filter(({ facts }) => `${facts.units} ${facts.enabled}`.includes('runner'))
      .map((host) => restartIfRunning(host, 'runner')),
    ...voters.map((host) => restartIfRunning(host, 'elector')),
    { kind: 'await-votes', ...wait, voters: running('elector'), title: 'waits for a leader' },
    awaitRunners('waits until all runners have reported to the leader'),
  ];
}

/**
 * Returns the step that restarts a daemon only if it runs by then. A daemon that somebody has stopped stays so, and one
 * that has started since the survey has the old times.
 */
function restartIfRunning(host: Member, daemon: Daemon): Step {
  const services = daemon === 'runner' ? ', while its services keep running' : '';
  const title = `restarts koi-${daemon} on ${host.name}${runs(host.facts, daemon) ? services : ' if it is running'}`;
  return { kind: 'try-restart', host, daemon, title };
}

function warnings({ seen: { members, absent }, times, note }: TimesChange): readonly Step[] {
  const { masterDies } = failover(times, 1);
  const limited = members.filter(
    ({ config }) => (config.timing.takeoverLimit ?? Infinity) <= masterDies,
  );
  return [
    ...timesWarnings(times).map((text) => remark(`warning: ${text}`)),
    ...limited.map(({ name }) =>
      remark(
        `warning: timing.takeoverLimit on ${name} is below the failover time: raise it, or koi will never be READY`,
      ),
    ),
    ...[...absent].map(([name, why]) =>
      remark(
        `warning: ${name} was skipped, and it cannot vote or become master while its timeouts differ. ` +
          `When it is back, run \`${note.command}\` again (${why})`,
      ),
    ),
  ];
}
