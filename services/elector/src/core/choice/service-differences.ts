// Compares the services of a host with those of the master, by their names and the digests of their settings.
import {
  isEstablished,
  PROBATION_CHECK,
  type Report,
  type ServiceReport,
} from '@koi/lib/protocol/report';
import { COMPARED_CHECKS, SAME_CHECKS } from '@koi/lib/protocol/service-health';
import { CHOICE_RULES } from '../facts/rule-names.ts';
import type { ReportedEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';

/** The name and the last report of the master, or else of the last one. Undefined if that is not known. */
export function lastMasterOf({ charter, roster }: RuleInput) {
  const name =
    charter.master ?? charter.decisions.findLast(({ rule }) => CHOICE_RULES.has(rule))?.subject;
  const report = roster.get(name)?.report;
  return name === undefined || report === undefined ? undefined : { name, report };
}

/** Whether any of the hosts declares that it differs on purpose in this service or setting. */
function isIntendedDifference(what: string, ...reports: readonly Report[]): boolean {
  return reports.some(({ differs }) => differs?.includes(what));
}

function serviceIn({ services }: Report, name: string): ServiceReport | undefined {
  return services.find((service) => service.name === name && service.removed !== true);
}

/**
 * Returns the names of the services that the host `model` has and `host` lacks, unless either declares the difference
 * as intended.
 */
export function lackedServices(host: Report, model: Report): readonly string[] {
  return model.services
    .filter(({ name, removed }) => removed !== true && serviceIn(host, name) === undefined)
    .filter(({ name }) => !isIntendedDifference(name, host, model))
    .map(({ name }) => name);
}

/** The services that people would miss if a host took over from `model`: absent ones, and those that never worked. */
export function missedServices(host: Report, model: Report | undefined): readonly string[] {
  if (model === undefined) return [];
  const working = host.services.filter(
    ({ checks }) => !checks?.some(({ name }) => name === PROBATION_CHECK),
  );
  return lackedServices(
    { ...host, services: working },
    { ...model, services: model.services.filter(isEstablished) },
  );
}

/**
 * The new services that serve clients on the master already, and that a host could not promote yet. A database is
 * such a service from the start of its first promotion, before it has reported that it replicates.
 */
export function unreadyServices(host: Report, master: Report | undefined): readonly string[] {
  if (master === undefined) return [];
  const isUnready = ({ name, promotable, replication }: ServiceReport) => {
    const own = serviceIn(host, name);
    if (own !== undefined) return !own.promotable;
    // The host may get it in a moment. That is soon enough if its status on the master has shown no replicated data.
    return !promotable || replication !== undefined;
  };
  return master.services
    .filter(({ state }) => state === 'promoting' || state === 'promoted')
    .filter(({ onProbation, removed }) => onProbation && !removed)
    .filter((service) => isUnready(service) && !isIntendedDifference(service.name, host, master))
    .map(({ name }) => name);
}

/**
 * Returns the settings, as SERVICE.SETTING, in which two hosts differ, unless either declares the difference as
 * intended.
 */
export function differingSettings(host: Report, model: Report): readonly string[] {
  return model.services.flatMap((service) => {
    const own = serviceIn(host, service.name);
    if (own === undefined || isIntendedDifference(service.name, host, model)) return [];
    return differingNames(own, service)
      .map((name) => `${service.name}.${name}`)
      .filter((name) => !isIntendedDifference(name, host, model));
  });
}

type Measured = Pick<ReportedEntry, 'report' | 'readings'>;

/**
 * Returns the values of `COMPARED_CHECKS` in which two hosts differ, unless that is intended. A missing value is no
 * difference: the host may not have measured it yet.
 */
export function differingValues(host: Measured, model: Measured) {
  const current = model.readings?.all.filter(({ service }) =>
    [host, model].every(({ report }) => serviceIn(report, service)),
  );
  return (current ?? []).flatMap(({ service, checks }) =>
    checks.flatMap(({ name, result, text: wanted }) => {
      const meaning = COMPARED_CHECKS.get(name);
      if (meaning === undefined || result !== 'passed' || wanted === '') return [];
      const own = host.readings?.all
        .find((one) => one.service === service)
        ?.checks.find((one) => one.name === name);
      if (own?.result !== 'passed' || own.text === '' || own.text === wanted) return [];
      const { checks: open = [] } = serviceIn(host.report, service) ?? {};
      // K6: `same-packages` already reports this difference.
      if (name === 'unit-package' && open.some((one) => one.name === SAME_CHECKS.packages))
        return [];
      const key = `${service}.${name}`;
      const isIntended = [service, key].some((what) =>
        isIntendedDifference(what, host.report, model.report),
      );
      return isIntended ? [] : [{ service, key, meaning, found: own.text, wanted }];
    }),
  );
}

function differingNames(one: ServiceReport, other: ServiceReport): readonly string[] {
  const order = one.priority === other.priority ? [] : ['priority'];
  if (one.digests === undefined || other.digests === undefined || one.digests === other.digests)
    return order;
  const [these, those] = [one.digests.split(' '), other.digests.split(' ')];
  const words = [...these, ...those].filter(
    (word) => word !== '' && these.includes(word) !== those.includes(word),
  );
  const names = new Set(words.map((word) => word.replace(/=.*/, '')));
  // Other agents have other settings.
  return names.has('agent') ? ['agent'] : [...names, ...order];
}
