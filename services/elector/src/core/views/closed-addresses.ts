// Finds a standby that would turn away clients of the master, because it has already closed the address that they use.
import { LISTENING_CHECKS } from '@koi/lib/protocol/listening-checks';
import type { ServiceReport } from '@koi/lib/protocol/report';
import type { RuleInput } from '../choice/rule-input.ts';
import { type Reason, reasonFrom, unplanned } from '../facts/reason.ts';

function checkNamed(name: string, { checks = [] }: ServiceReport) {
  return checks.find((check) => check.name === name);
}

/** Returns a reason if the master's database has clients at an application's address, which this host's has closed. */
export function closedAddressReason(
  host: string,
  { charter, roster }: RuleInput,
): Reason | undefined {
  const standby = roster.get(host)?.report;
  // A runner that reports no sources may not have these checks either.
  if (standby?.sources === undefined) return undefined;
  for (const served of roster.get(charter.master)?.report?.services ?? []) {
    const { name: service } = served;
    const clients = checkNamed(LISTENING_CHECKS.clients, served);
    const own = standby.services.find(({ name }) => name === service);
    if (!clients || !own || !checkNamed(LISTENING_CHECKS.open, served)) continue;
    if (checkNamed(LISTENING_CHECKS.open, own)) continue;
    const short = `${service} on ${host} may turn clients away`;
    return reasonFrom(
      'risky-failover',
      unplanned('check-failed', short, { host, service, check: clients.name }),
      `${short}, because it has been restarted already. On ${charter.master}, ${clients.text}`,
    );
  }
  return undefined;
}
