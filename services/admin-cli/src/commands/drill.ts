// `koi-admin drill`: switches over to each standby in turn and back, and reports whether the services worked there.
import { durationMs } from '@bufbuild/protobuf/wkt';
import { type Cluster, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { groupOption } from '@koi/lib/base/group-name';
import { describeEstimate } from '@koi/lib/base/time';
import { printAnswer } from '@koi/lib/terminal/answer';
import { EXIT, Failure, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import { liveLine } from '@koi/lib/terminal/live-line';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { standbysOf } from '../changes/drill-judgement.ts';
import { drillPage, type Leg } from '../changes/drill-report.ts';
import { DrillRun, groupView } from '../changes/drill-run.ts';
import { askCluster, askElector } from '../electors/ask-elector.ts';

interface DrillOptions {
  readonly group?: string;
  readonly yes?: boolean;
}

/** Runs the drill, and prints its report. Throws afterwards unless every standby has passed. */
export const run: Run<DrillOptions> = async (session, _, { group = '', yes = false }) => {
  const stop = new AbortController();
  const whole = (await askCluster(session, stop.signal)).cluster;
  if (whole === undefined || (group !== '' && !whole.groups.some(({ name }) => name === group)))
    throw refused(
      `there is no group named ${group}`,
      'run `koi-admin get-cluster` to see the groups',
    );
  const cluster = groupView(whole, group);
  const { master, verdict } = cluster;
  if (verdict?.state !== VerdictState.READY)
    throw refused(
      `a drill needs a cluster that is READY, but ${verdict?.reason}`,
      'run `koi-admin get-cluster` to see the remedy',
    );
  const standbys = standbysOf(cluster);
  const ready = standbys.filter(({ rejected }) => rejected === '').map(({ name }) => name);
  if (!yes) await confirm(session, cluster, group, ready);

  const time = new Date(session.terminal.wall()).toISOString();
  const back = `koi-admin promote ${master}${groupOption(group)}`;
  session.terminal.onInterrupt(() => {
    // The terminal has printed ^C in the current line.
    session.terminal.err('\n');
    const text = 'interrupted: a switchover that has begun continues, and its host stays master';
    stop.abort(new Failure(EXIT.INTERRUPTED, text, `to return to ${master}, run \`${back}\``));
  });
  const live = liveLine(session);
  const drill = new DrillRun(session, { cluster, group }, live, stop.signal);
  const legs: Leg[] = [];
  try {
    for (const { name: host, rejected } of standbys) {
      // After a failure, clients have had enough.
      const failed = legs.find(({ result }) => result === 'failed');
      const failure =
        rejected || (failed && `the drill has ended after the failure on ${failed.host}`);
      const skipped = { host, isReturn: false, result: 'not-tried', checks: [], data: [] } as const;
      legs.push(failure ? { ...skipped, failure } : await drill.switchTo(host, false));
    }
    if (legs.some(({ result }) => result !== 'not-tried'))
      legs.push(await drill.switchTo(master, true));
  } finally {
    live.clear();
  }
  const passed = legs.every(({ result }) => result === 'passed');
  const report = { cluster: whole.name, group, time, passed, master: drill.cluster.master, legs };
  printAnswer(session, report, drillPage(report));
  if (!passed) throw refused('the drill has failed', 'fix what the report shows, and run it again');
};

/** Says what the drill will do to clients, and throws unless the user confirms that. */
async function confirm(
  session: CommandRun,
  cluster: Cluster,
  group: string,
  standbys: readonly string[],
) {
  const { master, takeover } = cluster;
  const { failovers } = await askElector(session, 'listEvents', {});
  const last = failovers.findLast(
    (one) => one.planned && one.group === group && one.from !== '',
  )?.gap;
  const failover = describeEstimate(takeover ? durationMs(takeover) : 0);
  const wait = last
    ? `At the last switchover, they had to wait ${describeEstimate(durationMs(last))}`
    : `koi has not timed a switchover yet. A failover would take ${failover}`;
  const risks = [
    `koi will switch over from ${master} to ${standbys.join(', then to ')}, and back to ${master}.`,
    `Each of these ${standbys.length + 1} switchovers disconnects the clients. ${wait}.`,
  ];
  await confirmByTyping(session, { word: 'drill', needs: 'drill', risks });
}
