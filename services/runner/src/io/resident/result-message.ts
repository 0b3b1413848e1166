// Reads the result of a resident agent's call. The agent may have fewer rights than koi-runner, so all is checked.
import type { Duration as WireDuration } from '@bufbuild/protobuf/wkt';
import type { Report, Result } from '@koi/gen/koi/agent/v1/agent_service_pb';
import { ReadReplicaState } from '@koi/gen/koi/cluster/v1/service_pb';
import { EXIT_CODES } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import { ending } from '@koi/lib/protocol/wire-agent';
import { checkResult, prevents } from '@koi/lib/protocol/wire-health';
import { commitPolicy, readReplica } from '@koi/lib/protocol/wire-report';
import { optional } from '@koi/lib/rpc/wire-value';
import { type CheckedReport, checkReport, type ReportEntry } from '../reports/report-check.ts';

export interface Answer extends CheckedReport {
  /** The exit code of a script that ends in the same way. */
  readonly code: number;
  readonly asksStatus: boolean;
  /** The path of a file that exists while the service runs. Empty if the agent has named none, or no valid path. */
  readonly runningFile: string;
}

/**
 * Converts the result of an agent's call into a validated report and the exit code that a script would have.
 * `setNumber` is the number of the in-sync set in the assignment. Throws if the result has no valid ending.
 */
export function answerFromResult(result: Result, setNumber: bigint | undefined): Answer {
  const how = ending.find(result.ending);
  if (how === undefined) throw new Error('its result has no valid ending');
  const { report, runningFile } = result;
  const entries =
    report === undefined ? [] : [...healthIn(report), ...replicationIn(report, setNumber)];
  if (how === 'declined') entries.push({ kind: 'declined', text: result.whyDeclined });
  return {
    ...checkReport(entries, 'failed'),
    code: EXIT_CODES[how],
    asksStatus: report?.asksStatus ?? false,
    runningFile: /^\/\P{Cc}{1,4095}$/u.test(runningFile) ? runningFile : '',
  };
}

function* healthIn(report: Report): Iterable<ReportEntry> {
  const { checks, lags, progress, takeover, pending, rule, rest } = report;
  for (const { name, result, text, age, untried, prevents: wire } of checks) {
    const meaning = { untried, prevents: prevents.fromWire(wire) };
    yield {
      kind: 'check',
      name,
      result: checkResult.find(result) ?? '',
      text,
      age: millisecondsFromWire(age),
      ...meaning,
    };
  }
  for (const { host, bytes, replayBytes, delay } of lags)
    yield {
      kind: 'lag',
      host,
      bytes: Number(bytes),
      replayBytes: optional(replayBytes, Number),
      delay: optional(delay, millisecondsFromWire),
    };
  if (progress !== undefined) {
    const [doneBytes, totalBytes] = [progress.doneBytes, progress.totalBytes].map((bytes) =>
      optional(bytes, Number),
    );
    yield { kind: 'progress', text: progress.text, doneBytes, totalBytes };
  }
  if (takeover !== undefined) {
    const { backlog, promotion, text } = takeover;
    yield {
      kind: 'takeover',
      backlog: millisecondsFromWire(backlog),
      promotion: millisecondsFromWire(promotion),
      text,
    };
  }
  if (pending.length > 0) yield { kind: 'pending', text: pending.join(', ') };
  if (rule !== '') yield { kind: 'rule', text: rule };
  if (rest !== undefined) yield { kind: 'rest', number: millisecondsFromWire(rest) };
}

function* replicationIn(report: Report, setNumber: bigint | undefined): Iterable<ReportEntry> {
  const { keep, replicas } = report;
  if (keep !== undefined) yield { kind: 'value', text: keep };
  for (const kind of ['data', 'durable', 'position', 'incarnation'] as const)
    if (report[kind] !== '') yield { kind, text: report[kind] };
  if (replicas !== undefined) {
    const commits = commitPolicy.find(replicas.commits) ?? '';
    yield { kind: 'replicas', commits, hosts: replicas.hosts };
  }
  if (report.confirmsSet && setNumber !== undefined)
    yield { kind: 'in-force', number: Number(setNumber) };
  if (report.acceptsLoss) yield { kind: 'accept-loss' };
  if (report.readReplica !== ReadReplicaState.UNSPECIFIED)
    yield { kind: 'read-replica', state: readReplica.find(report.readReplica) ?? '' };
}

/**
 * Converts a protobuf duration to milliseconds; 0 if it is absent. The result is not validated, and may be negative.
 */
export function millisecondsFromWire(wire: WireDuration | undefined): Duration {
  return wire === undefined ? 0 : Number(wire.seconds) * 1_000 + wire.nanos / 1e6;
}
