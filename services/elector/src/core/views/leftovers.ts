// L2, L3: names the services that may still be active on a host because their stop has failed, with the remedy.

import { DOWN_CHECK, describeLeftover } from '@koi/lib/protocol/leftover';
import type { Report } from '@koi/lib/protocol/report';
import { failedChecks } from '../choice/failed-checks.ts';
import type { RuleInput } from '../choice/rule-input.ts';
import { type Charter, commandFor } from '../facts/charter.ts';
import { type Reason, reasonFrom, unplanned } from '../facts/reason.ts';

/** Describes each service that a host could not stop. */
export function leftoversOn(host: string, report: Report | undefined): readonly string[] {
  return failedStopsIn(report).map(({ service, text }) => describeLeftover(service, host, text));
}

function failedStopsIn(report: Report | undefined) {
  return failedChecks(report ?? { services: [] }).filter(({ name }) => name === DOWN_CHECK);
}

/** Describes such services on all responding hosts. For a waiting master, it adds how to end the wait. */
export function leftoverReasons({ charter, roster, now }: RuleInput): readonly Reason[] {
  return charter.runners.flatMap((host) => {
    const entry = roster.get(host);
    if (!roster.fresh(entry, now)) return [];
    const waysOut = host === charter.master ? waysOutOf(host, charter) : '';
    return failedStopsIn(entry.report).map(({ service, text }) => {
      const cause = `${describeLeftover(service, host, text)}${waysOut}`;
      return reasonFrom(
        'risky-failover',
        unplanned('stop-failed', cause, { host, service, check: DOWN_CHECK }),
      );
    });
  });
}

/** L3: says how to end the wait of a master that an administrator has stopped or demoted. */
function waysOutOf(master: string, charter: Charter): string {
  const isStopped = charter.stopped.includes(master);
  if (!isStopped && !charter.manual) return '';
  const back = commandFor(charter, isStopped ? `start ${master}` : 'elect');
  const force = commandFor(charter, 'promote --force HOST');
  return (
    ', and will not promote another host until then. ' +
    `Run ${back} to let ${master} serve again, or ${force} to stop waiting`
  );
}
