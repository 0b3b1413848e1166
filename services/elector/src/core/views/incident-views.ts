// Puts the reports of the changes of master into words, and adds what is true now. The API, the page and the
// notifications all show these.
import {
  type DataReason,
  type DataReport,
  type FailoverView,
  LOSS_BY_REASON,
} from '../facts/failover.ts';
import type { ClusterView } from '../facts/view.ts';
import { failoversOf } from '../timeline/failovers.ts';
import { isServing } from './verdict.ts';

interface Circumstances extends DataReport {
  readonly from: string;
  readonly to: string;
}

const NOTHING = 'nothing confirmed was lost';

const LOOK = "To find them, compare the data with your application's log";

const TEXTS: Readonly<Record<DataReason, (about: Circumstances) => string>> = {
  'in-sync': ({ to }) =>
    `${NOTHING}, because commits had waited for the hosts in sync, and ${to} continues from the newest of their copies`,
  'handed-over': ({ from, to }) =>
    `${NOTHING}, because ${from} had stopped in order, and ${to} continues from its last write`,
  'same-server': () => `${NOTHING}, because the same server continues`,
  asynchronous: ({ from }) =>
    `the last writes on ${from} may be missing, because writes do not wait for a standby. ${LOOK}`,
  'copied-files': ({ from }) =>
    `the last changes on ${from} may be missing, because files are copied afterwards. ` +
    `Once ${from} is back, "koi-setup restore-files --dry-run" lists any files that only it has`,
  'failed-check': ({ from, check }) =>
    `some writes may be missing, because the check ${check} had not passed on ${from}. ` +
    `The log of koi-runner on ${from} says which data that concerns`,
  'unlogged-tables': ({ to }) =>
    `the unlogged tables are empty now, because ${to} did not have their rows: only a primary that has stopped ` +
    'cleanly keeps them',
  'not-replicated': ({ from, to }) =>
    `koi does not replicate its data, and so cannot tell whether ${to} has all that ${from} had`,
  'checks-unknown': ({ from }) =>
    'the commits that had waited for a standby are there. But the leader has no report from ' +
    `${from}, and so cannot tell whether that host also had data that is not replicated`,
  'accept-loss': ({ to }) => `LOSS ACCEPTED: the commits that ${to} did not have are lost. ${LOOK}`,
  'may-lose': () => `${NOTHING}, except for the kinds of data that its "may-lose" setting gives up`,
};

/** Returns a report on a service's data with its loss and its sentence, which does not name the service. */
function described(report: DataReport, { from = 'the last master', to = '' }: FailoverView) {
  if (!Object.hasOwn(TEXTS, report.reason))
    return { ...report, loss: 'possible', text: `data may be missing (${report.reason})` } as const;
  const text = TEXTS[report.reason]({ ...report, from, to });
  return { ...report, loss: LOSS_BY_REASON[report.reason], text };
}

/** Returns a sentence on each service's data, or one for all if none has lost anything. Empty if there are no data. */
export function describeData(report: FailoverView): string {
  const all = (report.data ?? []).map((one) => described(one, report));
  if (all.length > 1 && all.every(({ loss }) => loss === 'none'))
    return `${all.map(({ service }) => service).join(', ')}: ${NOTHING}`;
  return all.map(({ service, text }) => `${service}: ${text}`).join('. ');
}

/** Returns all changes of master as the API shows them, the oldest first. */
export function incidentsOf(view: ClusterView) {
  const all = failoversOf(view);
  const newest = new Map(all.map((report) => [report.group, report]));
  return all.map((report) => {
    const isNewest = newest.get(report.group) === report;
    const group =
      report.group === undefined ? view : view.groups?.find(({ name }) => name === report.group);
    return {
      ...report,
      data: (report.data ?? []).map((one) => described(one, report)),
      superseded: !isNewest && report.promotedAt === undefined,
      serving: isNewest && group?.leader !== undefined ? isServing(group) : undefined,
    };
  });
}
