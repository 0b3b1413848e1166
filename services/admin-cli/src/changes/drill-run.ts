// Carries out the switchovers of a drill. Its only order is `promote`, so there is a master wherever it is interrupted.

import { setTimeout as sleep } from 'node:timers/promises';
import { durationMs } from '@bufbuild/protobuf/wkt';
import { type Cluster, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { DataLoss, type Failover } from '@koi/gen/koi/cluster/v1/event_pb';
import { CheckResult } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration } from '@koi/lib/base/time';
import { formatDuration } from '@koi/lib/config/config-duration';
import { EXIT, Failure } from '@koi/lib/terminal/command-failure';
import type { LiveLine } from '@koi/lib/terminal/live-line';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { askElector } from '../electors/ask-elector.ts';
import { clusterStream, watchReconnecting } from '../electors/reconnecting-stream.ts';
import { clusterOf } from '../render/cluster-page.ts';
import { printNotice } from '../render/print.ts';
import { activityOf, runnerOf } from './change-goal.ts';
import { openCheckOn, outageIn, outcomeOf } from './drill-judgement.ts';
import type { Leg } from './drill-report.ts';

/** How long each wait may take, unless --timeout is given. An application may need minutes to start. */
const WAIT_MAX: Duration = 300_000;

/** The leader stores the end of a switchover a moment after it shows it. */
const REPORT_TRIES = { count: 40, every: 200 };

function wordFor(values: Readonly<Record<string, number>>, value: number): string | undefined {
  return Object.keys(values)
    .find((name) => values[name] === value)
    ?.toLowerCase();
}

/** Returns the view of a group with that group's own verdict. */
export function groupView(cluster: Cluster, group: string): Cluster {
  const view = clusterOf(cluster, group);
  return group === '' && cluster.ungroupedVerdict
    ? { ...view, verdict: cluster.ungroupedVerdict }
    : view;
}

export class DrillRun {
  readonly #session: CommandRun;
  readonly #group: string;
  readonly #live: LiveLine;
  readonly #signal: AbortSignal;
  readonly #limit: Duration;
  /** The last view that was seen. */
  cluster: Cluster;

  constructor(
    session: CommandRun,
    start: { cluster: Cluster; group: string },
    live: LiveLine,
    signal: AbortSignal,
  ) {
    this.#session = session;
    this.#group = start.group;
    this.#live = live;
    this.#signal = signal;
    this.#limit = session.options.timeout ?? WAIT_MAX;
    this.cluster = start.cluster;
  }

  /** Switches over to a host, and judges it. `isReturn`: it is the first master, which may have to end an outage. */
  async switchTo(host: string, isReturn: boolean): Promise<Leg> {
    const leg = { host, isReturn, checks: [], data: [] };
    const mayGo = (now: Cluster) =>
      now.master === host ||
      (runnerOf(now, host)?.rejected === '' &&
        (outageIn(now) !== undefined ||
          (now.verdict?.state === VerdictState.READY && openCheckOn(now, host) === undefined)));
    // If the wait ends in vain, the leader says why it refuses.
    await this.#until(0n, (now) => mayGo(now) || undefined);
    const { epoch } = this.cluster;
    const began = this.#session.terminal.wall();
    const request = {
      runner: host,
      group: this.#group,
      force: isReturn && outageIn(this.cluster) !== undefined,
    };
    this.#live.clear();
    printNotice(this.#session, `switching over to ${host}`);
    const answer = await askElector(this.#session, 'promoteRunner', request, {
      signal: this.#signal,
    }).catch((error) =>
      error instanceof Failure && error.exitCode === EXIT.REFUSED ? error : Promise.reject(error),
    );
    if (answer instanceof Failure) return { ...leg, result: 'not-tried', failure: answer.message };
    const failure =
      (await this.#until(answer.revision, (now) => outcomeOf(now, host))) ??
      `${openCheckOn(this.cluster, host) ?? activityOf(this.cluster)}, even after ${formatDuration(this.#limit)}`;
    const readySeconds = (this.#session.terminal.wall() - began) / 1_000;
    const report = await this.#reportOf(host, epoch, failure === '');
    return {
      ...leg,
      result: failure === '' ? 'passed' : 'failed',
      failure,
      time: new Date(began).toISOString(),
      ...(report?.gap && { gapSeconds: durationMs(report.gap) / 1_000 }),
      ...(failure === '' && { readySeconds }),
      checks: this.#checksOn(host),
      data: (report?.data ?? []).map(({ service, loss, text }) => {
        return { service, loss: wordFor(DataLoss, loss) ?? 'possible', text };
      }),
    };
  }

  /** Follows the cluster from a revision on, until `look` has a result. Undefined if that takes too long. */
  async #until<Result>(
    revision: bigint,
    look: (now: Cluster) => Result | undefined,
  ): Promise<Result | undefined> {
    const bounded = AbortSignal.any([this.#signal, AbortSignal.timeout(this.#limit)]);
    const watching = { onNotice: this.#live.show, wasHeard: true };
    for await (const { cluster } of watchReconnecting(
      this.#session,
      clusterStream,
      bounded,
      watching,
    )) {
      if (cluster === undefined || cluster.leader === '' || cluster.revision < revision) continue;
      this.cluster = groupView(cluster, this.#group);
      const result = look(this.cluster);
      if (result !== undefined) return result;
      this.#live.show(activityOf(this.cluster));
    }
    this.#signal.throwIfAborted();
    return undefined;
  }

  /** Returns the report of the first change to this host after an epoch. `isOver`: it will soon have its end. */
  async #reportOf(host: string, epoch: bigint, isOver: boolean): Promise<Failover | undefined> {
    const signal = this.#signal;
    for (let tries = REPORT_TRIES.count; ; tries -= 1) {
      const { failovers } = await askElector(this.#session, 'listEvents', {}, { signal });
      const report = failovers.find(
        (one) => one.group === this.#group && one.epoch > epoch && one.to === host,
      );
      if (!isOver || this.cluster.epoch === epoch || report?.gap !== undefined || tries === 0)
        return report;
      await sleep(REPORT_TRIES.every);
    }
  }

  #checksOn(host: string): Leg['checks'] {
    return (runnerOf(this.cluster, host)?.services ?? []).flatMap(({ name: service, checks }) =>
      checks.map(({ name, result, text }) => {
        return { service, name, result: wordFor(CheckResult, result) ?? 'failed', text };
      }),
    );
  }
}
