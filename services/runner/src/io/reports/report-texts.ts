// Reads and writes the texts of the files in KOI_TELL, in the form that the functions of koi-service.sh write.
import type { Health } from '@koi/lib/protocol/service-health';
import type { ScriptReplicationReport, ScriptReport } from '../../core/facts/input.ts';
import { type CheckedReport, checkReport, type ReportEntry } from './report-check.ts';

/** The contents of the report files, by file name. `health` and `replication` have a line for each report. */
export type ReportTexts = {
  readonly [Name in 'data' | 'declined' | 'value' | 'pending' | 'rest' | 'health' | 'replication']?:
    | string
    | undefined;
};

/** Stands for a number that is not known. */
const UNKNOWN = '-';

/**
 * Matches the lines to skip: blank ones, and the bare `in-force` that koi_confirm_set writes while koi keeps no set.
 */
const SAYS_NOTHING = /^(in-force)?\s*$/;

/**
 * Parses and validates the contents of a script's report files. An invalid entry is left out and causes only a warning,
 * so that a service that has always reported it stays ready.
 */
export function parseReportTexts(texts: ReportTexts): CheckedReport {
  const { declined, value, rest, health = '', replication = '' } = texts;
  const [data, pending] = [texts.data?.trim(), texts.pending?.trim()];
  const lines = `${health}\n${replication}`.split('\n');
  const entries = lines.filter((line) => !SAYS_NOTHING.test(line)).map(entryIn);
  if (data) entries.push({ kind: 'data', text: data });
  if (declined !== undefined) entries.push({ kind: 'declined', text: declined });
  if (value !== undefined) entries.push({ kind: 'value', text: value });
  if (pending) entries.push({ kind: 'pending', text: pending });
  if (rest) entries.push({ kind: 'rest', number: numberIn(rest.trim()) });
  return checkReport(entries, 'warning');
}

/** Parses one line of `health` or `replication`, without validating it. */
function entryIn(line: string): ReportEntry {
  const [kind, ...words] = line.split(' ').filter((word) => word !== '');
  const [first = '', second = '', third = ''] = words;
  const textAfter = (count: number) => words.slice(count).join(' ');
  switch (kind) {
    case 'check': {
      const tried = third === UNKNOWN ? { untried: true } : { age: numberIn(third) };
      return { kind, name: first, result: second, ...tried, text: textAfter(3) };
    }
    case 'prevents':
      return { kind, name: first, what: second };
    case 'lag':
      return { kind, host: first, bytes: numberIn(second), replayBytes: knownNumberIn(third) };
    case 'progress': {
      const bytes = { doneBytes: knownNumberIn(first), totalBytes: knownNumberIn(second) };
      return { kind, ...bytes, text: textAfter(2) };
    }
    case 'takeover':
      return { kind, backlog: numberIn(first), promotion: numberIn(second), text: textAfter(2) };
    case 'rule':
    case 'position':
    case 'durable':
      return { kind, text: first };
    case 'replicas':
      return { kind, commits: first, hosts: words.slice(1) };
    case 'in-force':
      return { kind, number: numberIn(first) };
    case 'read-replica':
      return { kind, state: first };
    case 'accept-loss':
      return { kind };
    default:
      return { kind: 'unknown', text: line };
  }
}

function numberIn(word: string): number {
  return /^\d+$/.test(word) ? Number(word) : Number.NaN;
}

function knownNumberIn(word: string): number | undefined {
  return word === UNKNOWN || word === '' ? undefined : numberIn(word);
}

/** Formats a valid report as the contents of the files in KOI_TELL, by file name. The inverse of `parseReportTexts`. */
export function formatReportTexts(report: ScriptReport): ReportTexts {
  const { data, declined, value, pendingRestart, rest, health, rule, replication } = report;
  const ruleLines = rule === undefined ? [] : [`rule ${rule}`];
  return {
    data,
    declined,
    value,
    pending: pendingRestart,
    rest: rest?.toString(),
    health: textOf([...(health ? healthLines(health) : []), ...ruleLines]),
    replication: replication && textOf(replicationLines(replication)),
  };
}

function healthLines({ checks, lags, progress, takeover }: Health): readonly string[] {
  const lines = [
    ...checks.flatMap(({ name, result, age = 0, untried, prevents, text }) => [
      `check ${name} ${result} ${untried ? UNKNOWN : age} ${text}`,
      ...(prevents === undefined ? [] : [`prevents ${name} ${prevents}`]),
    ]),
    ...lags.map(({ host, bytes, replayBytes }) => `lag ${host} ${bytes} ${replayBytes ?? UNKNOWN}`),
  ];
  if (progress !== undefined) {
    const { doneBytes = UNKNOWN, totalBytes = UNKNOWN, text } = progress;
    lines.push(`progress ${doneBytes} ${totalBytes} ${text}`);
  }
  if (takeover !== undefined)
    lines.push(`takeover ${takeover.backlog} ${takeover.promotion} ${takeover.text}`);
  return lines;
}

function replicationLines(report: ScriptReplicationReport): readonly string[] {
  const { durable, position, commits, replicas = [], inForce, acceptsLoss, readReplica } = report;
  const lines: string[] = [];
  if (durable !== undefined) lines.push(`durable ${durable}`);
  if (position !== undefined) lines.push(`position ${position}`);
  if (commits !== undefined) lines.push(['replicas', commits, ...replicas].join(' '));
  if (inForce !== undefined) lines.push(`in-force ${inForce}`);
  if (acceptsLoss) lines.push('accept-loss');
  if (readReplica !== undefined) lines.push(`read-replica ${readReplica}`);
  return lines;
}

function textOf(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}
