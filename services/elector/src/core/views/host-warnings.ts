// Finds what an administrator should put right on the hosts before a failover shows it: services that differ, are
// disabled, have never worked or lack a third host, and clocks that are off.

import { type Duration, describeDuration } from '@koi/lib/base/time';
import { outageWarning } from '@koi/lib/protocol/outage-warning';
import { PROBATION_CHECK, type Report } from '@koi/lib/protocol/report';
import {
  ASIDE_CHECK,
  type Check,
  isOfComparison,
  isOfRoom,
} from '@koi/lib/protocol/service-health';
import { checksAgainst, describeFailedChecks, failedChecks } from '../choice/failed-checks.ts';
import type { ReportedEntry } from '../choice/roster.ts';
import {
  differingSettings,
  differingValues,
  lackedServices,
} from '../choice/service-differences.ts';
import type { ClusterView } from '../facts/view.ts';
import { heardRunners } from './heard-runners.ts';
import type { ViewSource } from './view-source.ts';

/**
 * The clock difference that gets a warning. No decision needs the wall clock, but such an error confuses people who
 * read logs, and soon affects certificates.
 */
const CLOCK_ERROR_MAX: Duration = 60_000;

/**
 * These checks are shown with the verdict, because clients do not notice a timer that is stopped or could run twice.
 */
const TIMER_CHECKS = ['timer-runs', 'timer-under-control'];

function isShownWithVerdict(check: Check): boolean {
  return isOfComparison(check) || TIMER_CHECKS.includes(check.name);
}

const REMEDY =
  'Run `koi-setup copy-services` to make them the same, ' +
  'or list the difference in runner.differs in koi.yaml if it is intended';

/**
 * Returns warnings about the services of one group, such as those that are down, differ from the master's, are
 * disabled, or have never worked on a standby.
 */
export function serviceWarnings(source: ViewSource): readonly string[] {
  const active = heardRunners(source).filter(
    ({ report }) => report.mode === 'active' || report.declined,
  );
  const master = active.find(({ name }) => name === source.charter?.master);
  const differences = active.flatMap((host) => {
    const { name, report } = host;
    if (master === undefined) return [];
    const differs = `${name} differs from the master ${master.name}`;
    const settings = differencesOf(report, master.report);
    const values = differingValues(host, master).map(
      ({ service, key, meaning, found, wanted }) =>
        `${differs} in ${service}: ${meaning} is ${found} instead of ${wanted}. ` +
        `Install the same version on both hosts, or list ${key} in runner.differs in koi.yaml`,
    );
    return settings.length === 0
      ? values
      : [`${differs}: ${settings.join('; ')}. ${REMEDY}`, ...values];
  });
  // On the master, a service that has never worked is a reason against READY instead.
  const untried = active
    .filter((entry) => entry !== master)
    .flatMap(({ name, report }) =>
      failedChecks(report)
        .filter((check) => check.name === PROBATION_CHECK)
        .map(
          ({ service }) =>
            `${service} has never worked on ${name}: run \`koi-admin why ${name}\` to see the cause`,
        ),
    );
  return [
    ...(master === undefined ? [] : outagesOn(master)),
    ...differences,
    ...active.flatMap(({ name, report }) => checkWarnings(name, report, isShownWithVerdict)),
    ...untried,
    ...heardRunners(source).flatMap(({ name, report }) => asideWarnings(name, report)),
    ...heardRunners(source).flatMap(({ name, report }) => checkWarnings(name, report, isOfRoom)),
    ...disabledEverywhere(active),
    ...failedProxies(source),
    ...strictPairs(source),
    ...strictLoners(source),
  ];
}

/**
 * Returns a warning for each service of the master that may not serve clients, so that the verdict DOWN names them all.
 */
function outagesOn({ name, report }: ReportedEntry): readonly string[] {
  return report.services
    .flatMap(
      (one) => describeFailedChecks(name, checksAgainst('serving', { services: [one] })) ?? [],
    )
    .map(outageWarning);
}

/**
 * Warns of `strict` services with only two hosts in sync. koi would take over, and so is READY. Commits would then
 * wait, as the administrator has asked.
 */
function strictPairs({ charter }: ViewSource): readonly string[] {
  return (charter?.inSync ?? [])
    .filter(({ commits, members }) => commits === 'strict' && members.length === 2)
    .map(({ service, members }) => {
      const cause = `${service} has "synchronous: strict", and only ${members.join(' and ')} are in sync`;
      return (
        `${cause}: if one of them fails, commits will wait until another standby is replicating. ` +
        'To avoid that, keep the data on three hosts'
      );
    });
}

/** Warns of `strict` services on a cluster's only runner, whose commits have nobody to wait for. */
function strictLoners({ charter }: ViewSource): readonly string[] {
  if (charter?.runners.length !== 1) return [];
  return charter.inSync
    .filter(({ commits, members }) => commits === 'strict' && members.length === 1)
    .map(({ service }) => {
      const cause = `${service} has "synchronous: strict", but there is no other runner`;
      return (
        `${cause}: commits do not wait for any standby, and exist on only one host. ` +
        'Add a host with `koi-setup add-host`'
      );
    });
}

/** Warns if no host has a service in any group, since READY then protects nothing. */
export function emptinessWarnings(view: ClusterView): readonly string[] {
  const runners = [view, ...(view.groups ?? [])].flatMap((group) => group.runners);
  const isEmpty = runners.every(({ report }) => report?.services.length === 0);
  if (!isEmpty || !runners.some(({ state }) => state === 'master')) return [];
  return ['no host has a service, so koi protects nothing: add one with `koi-setup add-service`'];
}

/** Warns of the electors that would notify nobody if they led. */
export function receiverWarnings({ options, peers }: ViewSource): readonly string[] {
  const names = options.electors
    .map(({ name }) => name)
    .filter((name) => peers.conditionOf(name)?.lacksReceiver);
  if (names.length === 0) return [];
  const have = names.length === 1 ? 'has' : 'have';
  const cause = `nobody is notified of a failure, because ${names.toSorted().join(', ')} ${have} no receiver`;
  return [
    `${cause}: run \`koi-setup notify\` to set one up, or \`koi-setup notify none\` if you need none`,
  ];
}

/**
 * Warns of failed proxies on passive hosts. Such a host does not count for READY, but its clients depend on its
 * proxies.
 */
function failedProxies(source: ViewSource): readonly string[] {
  return heardRunners(source)
    .filter(({ report }) => report.mode === 'passive')
    .flatMap(({ name, report }) => {
      const services = report.services.filter(({ proxy }) => proxy);
      const failure = describeFailedChecks(name, failedChecks({ services }));
      return failure === undefined
        ? []
        : `the clients of ${name} might not reach the master: ${failure}`;
    });
}

/** R5: returns a warning for each service of which a host has set files aside. */
export function asideWarnings(host: string, report: Report): readonly string[] {
  return checkWarnings(host, report, ({ name }) => name === ASIDE_CHECK);
}

/** Returns a warning for each of a host's checks that `isChosen` selects, naming its service. */
function checkWarnings(host: string, { services }: Report, isChosen: (check: Check) => boolean) {
  return services.flatMap(({ name: service, checks = [] }) =>
    checks
      .filter((check) => isChosen(check) && check.result === 'warning')
      .map(({ text }) => `${service} on ${host}: ${text}`),
  );
}

function differencesOf(host: Report, master: Report): readonly string[] {
  // A runner that has just started may not have read its services directory yet.
  if (host.state === 'disconnected') return [];
  const parts = [
    ['it lacks', lackedServices(host, master)],
    ['the master lacks', lackedServices(master, host)],
    ['it has different values for', differingSettings(host, master)],
  ] as const;
  return parts
    .filter(([, names]) => names.length > 0)
    .map(([words, names]) => `${words} ${names.join(', ')}`);
}

function disabledEverywhere(active: readonly ReportedEntry[]): readonly string[] {
  const disabled = active.map(({ report }) =>
    report.services.filter((one) => one.disabled).map(({ name }) => name),
  );
  if (active.length === 0 || disabled.some((names) => names.length === 0)) return [];
  const services = [...new Set(disabled.flat())].join(', ');
  const cause = `the file "disabled" in ${services} keeps all services down on every host`;
  return [`${cause}: remove it. To retire one service, remove its directory instead`];
}

/** Returns a warning for each heard runner whose wall clock differs from this elector's by a minute or more. */
export function clockWarnings(source: ViewSource): readonly string[] {
  const { wall, now, options } = source;
  return heardRunners(source).flatMap(({ name, heardAt, report: { reportTime } }) => {
    const ahead = reportTime === undefined ? 0 : reportTime - (wall + heardAt - now);
    if (Math.abs(ahead) < CLOCK_ERROR_MAX) return [];
    const amount = describeDuration(Math.round(Math.abs(ahead) / 1_000) * 1_000);
    const error = `${amount} ${ahead > 0 ? 'ahead of' : 'behind'} that of ${options.name}`;
    return `the clock of ${name} is ${error}: logs and certificates need the correct time, so enable NTP`;
  });
}
