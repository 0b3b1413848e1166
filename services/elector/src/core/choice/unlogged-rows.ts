// M18: after a clean shutdown, only the last master has the rows of PostgreSQL's unlogged tables. A standby that has
// stayed in sync, as it does with `strict`, must not take the role merely because it has started a moment sooner.
import type { Duration } from '@koi/lib/base/time';
import type { ServiceReport } from '@koi/lib/protocol/report';
import type { Waiting } from '../facts/view.ts';
import { unreplacedMaster } from './last-master.ts';
import type { ReportedEntry } from './roster.ts';
import type { RuleInput } from './rule-input.ts';

/** The uptime of the last master's runner after which an election no longer waits for its server. */
export const ROWS_WITHIN: Duration = 20_000;

/** Whether a service has warned that its unlogged tables would be empty after a promotion. */
export function lacksRows(service: ServiceReport | undefined): boolean {
  return service?.checks?.some(({ name }) => name === 'has-unlogged-rows') === true;
}

/** Returns the last master if its runner has started anew, and it may have rows that another host is known to lack. */
export function hostWithRows(input: RuleInput): ReportedEntry | undefined {
  const { roster, now } = input;
  if (!roster.all().some(({ report }) => report?.services.some(lacksRows))) return undefined;
  const last = roster.get(unreplacedMaster(input));
  if (!roster.heard(last, now) || last.report.epoch > 0) return undefined;
  return last.report.services.some(lacksRows) ? undefined : last;
}

/** Returns the short wait for that host to start its services, unless an administrator has chosen a master. */
export function awaitedRows(input: RuleInput): Waiting | undefined {
  const last = input.charter.target === undefined ? hostWithRows(input) : undefined;
  if (last === undefined || !['disconnected', 'live'].includes(last.report.state)) return undefined;
  const until = last.heardAt - last.report.uptime + ROWS_WITHIN;
  const text = `the last master, ${last.name}, is starting, and only it may have the rows of the unlogged tables`;
  return input.now < until ? { rule: 'last-master-awaited', text, until } : undefined;
}
