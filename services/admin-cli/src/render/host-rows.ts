// Shows electors, runners and their services as rows of a tree.
import { durationMs } from '@bufbuild/protobuf/wkt';
import type { Elector } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Runner, RunnerMode, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import {
  CheckResult,
  ReadReplicaState,
  type Service,
  ServiceState,
} from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration } from '@koi/lib/base/time';
import { formatBuild } from '@koi/lib/base/version';
import { LOST_LEASE_ACTION } from '@koi/lib/protocol/report';
import { runsOnlyOnMaster } from '@koi/lib/settings/setting-digests';
import { line, type Page, type Row, type Span, span, tree } from '@koi/lib/terminal/page';
import {
  formatAge,
  formatMode,
  formatStandstill,
  formatTimeToSecond,
  roleSpan,
  runnerStateSpan,
  serviceStateSpan,
  trackRecordSpan,
} from './format.ts';
import { type Detail, healthLines } from './health-page.ts';

/** The brief page leaves out shorter standstills: every busy host has them. */
const NOTABLE_STANDSTILL: Duration = 1_000;

/** On the brief page, more healthy services than these share one row. */
const OWN_ROWS_MAX = 2;

/** Returns the note on a daemon's recent standstill. Empty if it had none, or this level of detail leaves it out. */
function standstillOf(daemon: Elector | Runner, detail: Detail): string {
  const isShort = daemon.longestAway && durationMs(daemon.longestAway) < NOTABLE_STANDSTILL;
  return detail === 'live' || (detail === 'brief' && isShort) ? '' : formatStandstill(daemon);
}

/** Returns a daemon's build for the wide page. */
function buildOf({ build }: Elector | Runner, detail: Detail): Span {
  return span(build && detail === 'full' ? `koi ${formatBuild(build)}` : '', 'quiet');
}

/**
 * Returns the electors' section of the status page: a row for each, or on the brief page one line if all are healthy.
 */
export function electorLines(electors: readonly Elector[], detail: Detail): Page {
  const heading = span('electors', 'heading');
  const isWell = (one: Elector) =>
    one.heard && one.charter && one.problem === '' && standstillOf(one, detail) === '';
  if (detail === 'brief' && electors.every(isWell))
    return [line(heading, `: ${electors.map(({ name }) => name).join(', ')} can vote`)];
  return [heading, tree(electors.map((elector) => electorRow(elector, detail)))];
}

/** Returns an elector's row: name, role, address and priority, with its problem below. */
export function electorRow(elector: Elector, detail: Detail): Row {
  const { name, heard, charter, address, priority, problem } = elector;
  const lacking = heard && !charter;
  return {
    cells: [
      name,
      roleSpan(elector),
      span(address, 'quiet'),
      span(`priority ${priority}`, 'quiet'),
      lacking
        ? span('no charter', 'warning')
        : span(detail === 'full' && heard ? 'charter' : '', 'quiet'),
      buildOf(elector, detail),
      span(standstillOf(elector, detail), 'warning'),
    ],
    below: [problem !== '' && span(problem, 'bad')],
  };
}

/** Returns a runner's row: name, state and details, with its warnings and its services below. */
export function runnerRow(runner: Runner, detail: Detail): Row {
  const wide = detail === 'full';
  const withAges = wide || detail === 'usual';
  const { name, state, mode, priority, uptime, reportAge, epoch, released, services } = runner;
  const silent = state === RunnerState.DISCONNECTED;
  const heard = reportAge ? `heard ${formatAge(reportAge)} ago` : 'not heard by this elector';
  const replica = describeReadReplica(runner);
  return {
    cells: [
      name,
      // A read replica is never ready to take over.
      replica !== undefined && state === RunnerState.LIVE ? 'running' : runnerStateSpan(state),
      replica ?? (wide || mode === RunnerMode.PASSIVE ? formatMode(mode) : ''),
      span(wide || priority !== 0 ? `priority ${priority}` : '', 'quiet'),
      span(uptime && withAges ? `up ${formatAge(uptime)}` : '', 'quiet'),
      span(withAges || (silent && detail === 'brief') ? heard : '', 'quiet'),
      span(detail !== 'brief' && epoch > 0n ? `epoch ${epoch}` : '', 'quiet'),
      span(wide && released > 0n ? `released ${released}` : '', 'quiet'),
      buildOf(runner, detail),
    ],
    below: [
      ...warningsOf(runner, detail).map((text) => span(text, 'warning')),
      wide && mode !== RunnerMode.PASSIVE && replica === undefined && trackRecordSpan(runner),
      // The services of a silent runner may have changed since its last report.
      silent && services.length > 0 && span('when it was last heard:', 'quiet'),
      tree(serviceRows(services, detail)),
    ],
  };
}

/** Describes a read replica's state, as in "read replica, delayed". Undefined if the host is not a read replica. */
function describeReadReplica({ services, state }: Runner): string | undefined {
  const found = services.map(({ replication }) => replication?.readReplica).find(Boolean);
  if (found === undefined) return undefined;
  if (found === ReadReplicaState.SERVING || state === RunnerState.DISCONNECTED)
    return 'read replica';
  if (found === ReadReplicaState.DELAYED) return 'read replica, delayed';
  return `read replica, ${found === ReadReplicaState.PAUSED ? 'paused' : 'unready'}`;
}

/** The unusual states of a runner, in a few words each. */
function warningsOf(runner: Runner, detail: Detail): readonly string[] {
  const { state, stopped, maintenance, promoted, sinceFailure, rejected, failures } = runner;
  const orphaned = promoted && state !== RunnerState.MASTER && state !== RunnerState.DISCONNECTED;
  const marks = [
    stopped ? 'stopped by an administrator' : '',
    maintenance ? 'in maintenance' : '',
    orphaned ? 'still promoted' : '',
    sinceFailure && detail !== 'live' ? `failed ${formatAge(sinceFailure)} ago` : '',
    standstillOf(runner, detail),
  ];
  // How late the runner was when it last lost its lease, with the time by its own wall clock.
  const lost = failures.findLast(
    ({ service, action }) => service === '' && action === LOST_LEASE_ACTION,
  );
  const when = lost?.failureTime ? ` at ${formatTimeToSecond(lost.failureTime)}` : '';
  return [
    marks.filter(Boolean).join(', '),
    rejected === '' ? '' : `cannot become master: ${rejected}`,
    lost === undefined ? '' : `lost its lease${when}: ${lost.text}`,
  ].filter(Boolean);
}

/** Returns a row for each service, or on the brief page one shared row for many healthy services in the same state. */
function serviceRows(services: readonly Service[], detail: Detail): readonly Row[] {
  const [first] = services;
  const isPlain = (one: Service) =>
    one.state === first?.state &&
    one.checks.every(({ result }) => result === CheckResult.PASSED) &&
    remarksOn(one, detail).every(({ text }) => text === '');
  const shares = detail === 'brief' && services.length > OWN_ROWS_MAX && services.every(isPlain);
  if (first === undefined || !shares) return services.map((one) => serviceRow(one, detail));
  const cells = [
    services.map(({ name }) => name).join(', '),
    stateOf(services.find(({ digests }) => runsOnlyOnMaster(digests)) ?? first),
  ];
  const below = services.flatMap((one) =>
    healthLines(one, detail).map((text) => line(`${one.name}: `, text)),
  );
  return [{ cells, below }];
}

/** Returns a service's row: priority, name, state and remarks, with the lines on its health below. */
export function serviceRow(service: Service, detail: Detail): Row {
  const { priority, name } = service;
  const order = span(priority === undefined ? '' : String(priority).padStart(2, '0'), 'quiet');
  return {
    cells: [order, name, stateOf(service), ...remarksOn(service, detail)],
    below: healthLines(service, detail),
  };
}

/** Returns a service's state. People would read "started" as a unit or program that runs. */
function stateOf({ state, digests }: Service): Span {
  const isIdle = state === ServiceState.STARTED && runsOnlyOnMaster(digests);
  return isIdle ? span('standing by') : serviceStateSpan(state);
}

function remarksOn(service: Service, detail: Detail): readonly Span[] {
  const { action, processId, promotable, failure, pendingRestart, restarts } = service;
  const wide = detail === 'full';
  const running = wide ? `${action} is running (process ${processId})` : `${action} is running`;
  const isIdle = action === '' || (action === 'status' && detail === 'brief');
  return [
    promotable ? span(wide ? 'promotable' : '', 'quiet') : span('not promotable', 'warning'),
    span(isIdle ? '' : running, 'quiet'),
    span(failure || (service.disabled ? 'disabled' : ''), 'bad'),
    span(service.onProbation ? 'new' : '', 'quiet'),
    span(service.suspended ? 'suspended' : '', 'warning'),
    span(service.restarting ? 'restarting' : '', 'warning'),
    span(restarts > 0n ? `${restarts} restart${restarts === 1n ? '' : 's'}` : '', 'quiet'),
    span(pendingRestart && `needs a restart to apply ${pendingRestart}`, 'warning'),
  ];
}
