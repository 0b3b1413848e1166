// F7: decides on which host a single service is restarted, or why it is not.
import type { ServiceReport } from '@koi/lib/protocol/report';
import { commandFor } from '../facts/charter.ts';
import type { CommandRefusal } from '../facts/effect.ts';
import type { Command } from '../facts/input.ts';
import { describeUnknownRunner } from './choice-text.ts';
import { describeState } from './eligibility.ts';
import { groupPrefixOf, type Scope } from './restart-rules.ts';
import type { ReportedEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';

export type ServiceRestart = Extract<Command, { kind: 'restart-service' }>;

type Placement =
  | { readonly kind: 'placed'; readonly group: string; readonly host: ReportedEntry }
  | { readonly kind: 'refused'; readonly reason: CommandRefusal; readonly text: string };

function refused(text: string, reason: CommandRefusal = 'RESTART_REFUSED'): Placement {
  return { kind: 'refused', reason, text };
}

function servicesIn({ roster }: RuleInput): readonly ServiceReport[] {
  return roster.all().flatMap(({ report }) => report?.services ?? []);
}

/** Returns the sorted names of all services that any runner reports in these groups. */
export function serviceNames(scope: Scope): readonly string[] {
  return [...new Set(scope.flatMap(servicesIn).map(({ name }) => name))].sort();
}

/**
 * Returns the group and host on which a single service is to be restarted, or why the order is refused. The default
 * host is the master. `scope`: the groups in which the service is looked for.
 */
export function placeRestart({ service, runner }: ServiceRestart, scope: Scope): Placement {
  const [input, other] = scope.filter((one) => serviceNames([one]).includes(service));
  if (input === undefined) {
    const known = serviceNames(scope).join(', ') || 'there are none';
    return refused(
      `there is no service named ${service}; known services: ${known}`,
      'SERVICE_UNKNOWN',
    );
  }
  if (other !== undefined)
    return refused(`${service} is in several groups: put it in the same group on all hosts`);
  const { charter, roster, now } = input;
  if (hasData(service, input)) {
    const remedy = `run ${commandFor(charter, 'restart')} to restart the hosts one at a time`;
    return refused(`${service} has data, so it cannot be restarted in place: ${remedy}`);
  }
  if (charter.maintenance)
    return refused(
      'the cluster is in maintenance: a restart is not possible until maintenance is turned off',
      'MAINTENANCE',
    );
  const name = runner ?? charter.master;
  if (name === undefined)
    return refused(
      `${groupPrefixOf(input)}nobody is master now: wait for a master, or name a host with --host`,
    );
  if (!charter.runners.includes(name))
    return refused(describeUnknownRunner(name, charter.runners), 'RUNNER_UNKNOWN');
  const host = roster.get(name);
  if (!roster.heard(host, now))
    return refused(`${name} is not responding: check its koi-runner and the network`);
  const objection = objectionOn(host, service, input);
  return objection === undefined
    ? { kind: 'placed', group: charter.seenBy ?? '', host }
    : refused(objection);
}

/** Whether a service has data. A database that is down may report none, so all hosts count. */
function hasData(service: string, input: RuleInput): boolean {
  return servicesIn(input).some(
    ({ name, data, replication }) => name === service && (data ?? replication) !== undefined,
  );
}

/** Returns why the service cannot be restarted on this host, or undefined if it can. */
function objectionOn(
  { name, report }: ReportedEntry,
  service: string,
  { charter }: RuleInput,
): string | undefined {
  if (charter.stopped.includes(name))
    return `${name} is stopped: run ${commandFor(charter, `start ${name}`)} to start its services`;
  if (report.state === 'failed')
    return (
      `${name} has ${describeState(report)}. ` +
      `Run ${commandFor(charter, `recover ${name}`)} to start its services again`
    );
  if (report.state === 'stopped' || report.state === 'disconnected')
    return `${name} is starting or shutting down: try again when its services are running`;
  const own = report.services.find((one) => one.name === service && !one.removed);
  if (own === undefined) return `${name} does not have ${service}: name another host with --host`;
  // In the other states, `failure` says why koi would not promote it, such as an error in its files.
  if (own.failure === '' || own.state === 'failing' || own.state === 'failed') return undefined;
  return `${service} on ${name} would not come back after a restart, so fix this first: ${own.failure}`;
}
