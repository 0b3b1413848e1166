// Translates the end of a call into the message for koi-runner.
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { ReportSchema, ResultSchema } from '@koi/gen/koi/agent/v1/agent_service_pb';
import { ReadReplicaState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Instant } from '@koi/lib/base/time';
import { ending } from '@koi/lib/protocol/wire-agent';
import { checkResult, prevents } from '@koi/lib/protocol/wire-health';
import { commitPolicy, readReplica } from '@koi/lib/protocol/wire-report';
import { durationToWire, optional } from '@koi/lib/rpc/wire-value';
import type { End, Reports } from '../core/facts/move.ts';
import type { EndFacts } from './call.ts';

/** Builds the protobuf `Result` of a call: how it ended, which rule decided, and its reports. */
export function resultOf(
  end: End,
  { rule = '', runningFile = '' }: EndFacts,
  now: Instant,
): MessageInitShape<typeof ResultSchema> {
  return {
    ending: ending.toWire(end.ending),
    whyDeclined: end.ending === 'declined' ? (end.say ?? '') : '',
    report: reportOf(end.reports ?? {}, rule, now),
    runningFile,
  };
}

function reportOf(
  reports: Reports,
  rule: string,
  now: Instant,
): MessageInitShape<typeof ReportSchema> {
  const { checks = [], lags = [], progress, takeover, replicas } = reports;
  return {
    checks: checks.map(({ result, triedAt, ...check }) => ({
      ...check,
      prevents: prevents.toWire(check.prevents),
      result: checkResult.toWire(result),
      age: durationToWire(Math.max(0, Math.round(now - triedAt))),
    })),
    lags: lags.map(({ host, unflushed, ...lag }) => ({
      host,
      bytes: bytesOf(unflushed),
      ...('delay' in lag
        ? { delay: durationToWire(Math.round(lag.delay)) }
        : { replayBytes: bytesOf(lag.unreplayed) }),
    })),
    progress: progress && {
      text: progress.activity,
      doneBytes: optional(progress.bytes?.done, bytesOf),
      totalBytes: optional(progress.bytes?.total, bytesOf),
    },
    takeover: takeover && {
      backlog: durationToWire(Math.ceil(takeover.backlog)),
      promotion: durationToWire(Math.ceil(takeover.promotion)),
      text: takeover.text ?? '',
    },
    pending: [...(reports.pending ?? [])],
    rule,
    rest: optional(reports.rest, durationToWire),
    asksStatus: reports.asksStatus ?? false,
    keep: reports.keep,
    data: reports.data ?? '',
    durable: reports.durable ?? '',
    incarnation: reports.incarnation ?? '',
    position: reports.position ?? '',
    replicas: replicas && {
      commits: commitPolicy.toWire(replicas.commits),
      hosts: [...replicas.hosts],
    },
    confirmsSet: reports.isSetInForce ?? false,
    acceptsLoss: reports.acceptsLoss ?? false,
    readReplica: optional(reports.readReplica, readReplica.toWire) ?? ReadReplicaState.UNSPECIFIED,
  };
}

/**
 * Converts an amount of bytes to a non-negative integer. The difference of two positions that were read one after the
 * other may be negative, and an estimate may be fractional.
 */
function bytesOf(amount: number | bigint): bigint {
  if (!(amount > 0)) return 0n;
  return typeof amount === 'bigint' ? amount : BigInt(Math.round(amount));
}
