// The input of the rules that choose a master, made from reports and a charter, for tests of single rules.
import type { InSyncSet, ReplicationReport } from '@koi/lib/protocol/in-sync-set';
import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import { reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import { charterOf, optionsFor } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import type { LossInput } from './best-survivor.ts';
import { DataQuestion } from './data-question.ts';
import { Roster } from './roster.ts';
import { SealRequest } from './seal-request.ts';
import { emptySet } from './sealed-data.ts';
import { UnchangedData } from './unchanged-data.ts';

export const NOW = 100_000;

/** The number of the request to seal, which has been open for a minute. */
export const SEAL = 1_000_001;

/** A runner's last report, with its age. Undefined: it is connected, but has not reported. */
export type Told = (Partial<Report> & { readonly age?: number }) | undefined;

/** The age of a report whose host counts as lost. */
export const LOST = { age: 60_000 };

/** Returns what a leader knows that waits for nothing else. `age`: that of the reports without their own. */
export function situation(
  runners: Readonly<Record<string, Told>>,
  charter: Partial<Charter> = {},
  age = 0,
): LossInput {
  const options = optionsFor('a');
  const roster = new Roster(options.times);
  for (const [name, told] of Object.entries(runners)) {
    const { age: own = age, ...part } = told ?? {};
    roster.connect(name, name, 'times', NOW - own);
    if (told !== undefined) roster.report(name, name, reportOf(1, part), NOW - own);
  }
  const [seal, unchanged] = [new SealRequest(1), new UnchangedData()];
  seal.update(true, NOW - 60_000);
  unchanged.update(roster, seal.number, NOW - 60_000);
  const leader = { startedAt: 0, knewRunners: true, countedOutAt: 0, restsUntil: 0 };
  const questions = { question: new DataQuestion(1, roster), seal, unchanged };
  const known = { charter: charterOf(1, charter), roster, gone: new Set<string>() };
  return { ...known, ...leader, ...questions, options, now: NOW };
}

/** The in-sync set of the service `db`. */
export function setOf(members: readonly string[], part: Partial<InSyncSet> = {}): InSyncSet {
  return { ...emptySet('db', members), number: 1, ...part };
}

/** The report of a service that has sealed at this position. */
export function sealedAt(
  position: string,
  part: Partial<ReplicationReport> = {},
  name = 'db',
): ServiceReport {
  const idle = { inForce: 0, commits: undefined, replicas: [], ended: 0, acceptsLoss: false };
  const replication = { ...idle, sealed: SEAL, position, ...part };
  return serviceReportOf(name, { data: position, replication });
}

/** The report of a runner with these services. */
export function having(...services: readonly ServiceReport[]): Partial<Report> {
  return { services };
}
