// Validates the reports of a script or a resident agent. An elector would refuse this host's whole report for a single
// invalid entry. So such an entry is left out and named in a check, and what is only too large is cut.
import { quoted } from '@koi/lib/base/escape-control-characters';
import { NAME_PATTERN } from '@koi/lib/base/name-pattern';
import type { Duration } from '@koi/lib/base/time';
import { VALUE_BYTES_MAX } from '@koi/lib/protocol/bulletin';
import {
  COMMIT_POLICIES,
  INCARNATION_PATTERN,
  READ_REPLICA_STATES,
} from '@koi/lib/protocol/in-sync-set';
import { isServiceData } from '@koi/lib/protocol/service-data';
import {
  CHECK_NAME_PATTERN,
  CHECK_RESULTS,
  type Check,
  type CheckResult,
  COMPARED_CHECKS,
  type Health,
  type Lag,
  PREVENTED,
  type Progress,
  type Takeover,
} from '@koi/lib/protocol/service-health';
import { COUNT_MAX } from '@koi/lib/rpc/wire-value';
import type { ScriptReplicationReport, ScriptReport } from '../../core/facts/input.ts';
import { withInferredFields } from './implied-check-fields.ts';

/** The most characters that are kept of a check's cause and remedy, of the name of long work, and of other texts. */
const CAUSE_MAX = 700;
const WORK_MAX = 200;
const REASON_MAX = 400;

/** The longest takeover time in a report. Longer ones are reduced to it. */
const TAKEOVER_MAX: Duration = 7 * 24 * 3_600_000;

/** After so many invalid entries, the further ones are not read: the work must not delay the lease. */
const INVALID_MAX = 100;

/** The most replicas in a report: as many as a cluster can have runners. */
const REPLICAS_MAX = 64;

/** One report as it was read: a number may be NaN, and a name or a word may be anything. */
export type ReportEntry =
  | {
      readonly kind: 'data' | 'durable' | 'position' | 'value' | 'declined' | 'pending' | 'rule';
      readonly text: string;
    }
  | { readonly kind: 'rest' | 'in-force'; readonly number: number }
  | { readonly kind: 'incarnation'; readonly text: string }
  | { readonly kind: 'accept-loss' }
  | { readonly kind: 'read-replica'; readonly state: string }
  | { readonly kind: 'replicas'; readonly commits: string; readonly hosts: readonly string[] }
  | ({ readonly kind: 'check'; readonly result: string } & Omit<Check, 'result'>)
  | { readonly kind: 'prevents'; readonly name: string; readonly what: string }
  | ({ readonly kind: 'lag' } & Lag)
  | ({ readonly kind: 'progress' } & Progress)
  | ({ readonly kind: 'takeover' } & Takeover)
  | { readonly kind: 'unknown'; readonly text: string };

export interface CheckedReport {
  readonly report: ScriptReport;
  /** A sentence about the invalid entries. Absent: there are none. */
  readonly problem?: string;
}

/** What one entry adds to the report. */
interface Part {
  readonly others?: ScriptReport;
  readonly replication?: ScriptReplicationReport;
  readonly check?: Check;
  /** What the earlier check of this name prevents. */
  readonly meaning?: Pick<Check, 'name' | 'prevents'>;
  readonly lag?: Lag;
  readonly work?: Partial<Pick<Health, 'progress' | 'takeover'>>;
  /** What is left out, and why. */
  readonly invalid?: string | undefined;
}

/** Thrown for an invalid entry. The message becomes `Part.invalid`. */
class InvalidEntry extends Error {}

/**
 * Validates the entries of a script or an agent, and merges them into one report; of several about the same thing, the
 * last one counts. Invalid entries are left out, and described in `problem` and in an added check `valid-reports`,
 * whose result is `result`.
 */
export function checkReport(entries: readonly ReportEntry[], result: CheckResult): CheckedReport {
  const parts: Part[] = [];
  const invalid: string[] = [];
  for (const entry of entries) {
    const part = checkedPartOf(entry);
    parts.push(part);
    if (part.invalid !== undefined) invalid.push(part.invalid);
    if (invalid.length >= INVALID_MAX) break;
  }
  if (invalid.length === 0) return { report: reportOf(parts) };
  const more = invalid.length > 1 ? ', and other invalid reports' : '';
  const problem = `koi is ignoring ${invalid[0]}${more}: correct the service's script or agent, see koi-service(7)`;
  const check = { name: 'valid-reports', result, age: 0, text: lineOf(problem, CAUSE_MAX) };
  return { report: reportOf([...parts, { check }]), problem };
}

/** Merges the parts into one report. */
function reportOf(parts: readonly Part[]): ScriptReport {
  const checks = new Map<string, Check>();
  const lags = new Map<string, Lag>();
  let others: Part['others'];
  let replication: Part['replication'];
  let work: Part['work'];
  for (const part of parts) {
    if (part.check) checks.set(part.check.name, part.check);
    const meant = checks.get(part.meaning?.name ?? '');
    if (meant) checks.set(meant.name, { ...meant, ...part.meaning });
    if (part.lag) lags.set(part.lag.host, part.lag);
    if (part.others) others = { ...others, ...part.others };
    if (part.replication) replication = { ...replication, ...part.replication };
    if (part.work) work = { ...work, ...part.work };
  }
  const hasHealth = checks.size + lags.size > 0 || work !== undefined;
  const health = {
    checks: [...checks.values()].map(withInferredFields),
    lags: [...lags.values()],
    progress: undefined,
    ...work,
  };
  return { ...others, ...(hasHealth && { health }), ...(replication && { replication }) };
}

function checkedPartOf(entry: ReportEntry): Part {
  try {
    return partOf(entry);
  } catch (error) {
    if (error instanceof InvalidEntry) return { invalid: error.message };
    throw error;
  }
}

/** Validates one entry, and returns what it adds to the report. It and the functions below throw `InvalidEntry`. */
function partOf(entry: ReportEntry): Part {
  switch (entry.kind) {
    case 'data':
      return { others: { data: positionOf(entry) } };
    case 'value':
      return { others: { value: keptValueOf(entry.text) } };
    case 'declined':
      return { others: { declined: entry.text.trim().slice(0, REASON_MAX) } };
    case 'pending':
      return { others: { pendingRestart: entry.text.trim().slice(0, REASON_MAX) } };
    case 'rule':
      return { others: { rule: nameOf(entry.text, CHECK_NAME_PATTERN, 'a rule') } };
    case 'rest':
      return { others: { rest: countOf(entry.number, 'the time of a rest') } };
    case 'position':
      return { replication: { position: positionOf(entry) } };
    case 'durable':
      return { replication: { durable: positionOf(entry) } };
    case 'incarnation':
      return {
        replication: { incarnation: nameOf(entry.text, INCARNATION_PATTERN, 'an incarnation') },
      };
    case 'in-force':
      return { replication: { inForce: countOf(entry.number, 'the confirmation of a set') } };
    case 'accept-loss':
      return { replication: { acceptsLoss: true } };
    case 'read-replica': {
      const readReplica = oneOf(READ_REPLICA_STATES, entry.state, 'the state of a read replica');
      return { replication: { readReplica } };
    }
    case 'replicas':
      return replicasOf(entry.commits, entry.hosts);
    case 'check':
      return { check: checkOf(entry) };
    case 'prevents': {
      const prevents = oneOf(
        PREVENTED,
        entry.what,
        `what the check ${quoted(entry.name)} prevents`,
      );
      return { meaning: { name: entry.name, prevents } };
    }
    case 'lag':
      return { lag: lagOf(entry) };
    case 'progress':
      return { work: { progress: progressOf(entry) } };
    case 'takeover':
      return { work: { takeover: takeoverOf(entry) } };
    case 'unknown':
      return { invalid: `the unknown report ${quoted(entry.text)}` };
  }
}

/** Validates a list of replicas. The valid hosts count even next to an invalid one. */
function replicasOf(policy: string, hosts: readonly string[]): Part {
  const commits = oneOf(COMMIT_POLICIES, policy, 'the policy for commits');
  const valid = hosts.filter((host) => NAME_PATTERN.test(host));
  const replicas = [...new Set(valid)].slice(0, REPLICAS_MAX);
  const other = hosts.find((host) => !replicas.includes(host));
  const why = `which has an invalid name or is not among the first ${REPLICAS_MAX}`;
  const invalid = other === undefined ? undefined : `the replica ${quoted(other)}, ${why}`;
  return { replication: { commits, replicas }, invalid };
}

function checkOf(entry: Extract<ReportEntry, { kind: 'check' }>): Check {
  const name = nameOf(entry.name, CHECK_NAME_PATTERN, 'a check');
  const result = oneOf(CHECK_RESULTS, entry.result, `the result of the check ${name}`);
  const age = countOf(entry.age ?? 0, `the check ${name}`);
  const compared = COMPARED_CHECKS.has(name) ? lineOf(entry.text, WORK_MAX) : '';
  const text = result === 'passed' ? compared : lineOf(entry.text, CAUSE_MAX);
  return { name, result, age, text, untried: entry.untried, prevents: entry.prevents };
}

function lagOf({ host, bytes, replayBytes, delay }: Lag): Lag {
  const what = `the lag of ${nameOf(host, NAME_PATTERN, 'the lag of a host')}`;
  return {
    host,
    bytes: countOf(bytes, what),
    replayBytes: knownCountOf(replayBytes, what),
    ...(delay !== undefined && { delay: countOf(delay, what) }),
  };
}

function progressOf({ text, doneBytes, totalBytes }: Progress): Progress {
  const line = lineOf(text, WORK_MAX);
  if (line === '') throw new InvalidEntry('a progress report without any text');
  return {
    text: line,
    doneBytes: knownCountOf(doneBytes, 'a progress'),
    totalBytes: knownCountOf(totalBytes, 'a progress'),
  };
}

function takeoverOf({ backlog, promotion, text }: Takeover): Takeover {
  const timeOf = (time: number) => Math.min(countOf(time, 'the time of a takeover'), TAKEOVER_MAX);
  return { backlog: timeOf(backlog), promotion: timeOf(promotion), text: lineOf(text, CAUSE_MAX) };
}

function positionOf({ kind, text }: { readonly kind: string; readonly text: string }): string {
  if (isServiceData(text)) return text;
  throw new InvalidEntry(`the ${kind} ${quoted(text)}, which is not a position such as 3.16777216`);
}

/** Validates a value for the cluster. The error does not quote the text, which may be secret. */
function keptValueOf(text: string): string {
  if (Buffer.byteLength(text) <= VALUE_BYTES_MAX && !text.includes('\0')) return text;
  throw new InvalidEntry(`a value to keep with a zero byte or more than ${VALUE_BYTES_MAX} bytes`);
}

function nameOf(name: string, pattern: RegExp, what: string): string {
  if (pattern.test(name)) return name;
  throw new InvalidEntry(`${what} with the invalid name ${quoted(name)}`);
}

function oneOf<Word extends string>(words: readonly Word[], text: string, what: string): Word {
  const word = words.find((one) => one === text);
  if (word !== undefined) return word;
  throw new InvalidEntry(`${what}, which is not one of ${words.join(', ')}`);
}

/** Rounds a number and limits it to `COUNT_MAX`. Throws if it is negative or NaN. */
function countOf(number: number, what: string): number {
  if (number >= 0) return Math.min(Math.round(number), COUNT_MAX);
  throw new InvalidEntry(`${what}, which needs a non-negative whole number`);
}

function knownCountOf(number: number | undefined, what: string): number | undefined {
  return number === undefined ? undefined : countOf(number, what);
}

/** Turns a text into one line of at most `max` characters. */
function lineOf(text: string, max: number): string {
  const line = text.replaceAll(/\s+/g, ' ').trim();
  return line.length <= max ? line : `${line.slice(0, max - 1).toWellFormed()}…`;
}
