// Judges one round of a restart trial by the scripts that ran. Which scripts had to run on each host follows
// from the requests, the moment of the kill, and whether the lease lasted. Everything else is a fault.
import type { Instant } from '@koi/lib/base/time';
import { type Inside, trialServices } from './kill-plan.ts';
import type { LogLine } from './promotion-log.ts';

/** The events of a round. */
export interface Round {
  readonly hosts: readonly string[];
  /** The host whose runner was killed. */
  readonly victim: string;
  readonly inside: Inside | undefined;
  /** The master before and after. */
  readonly before: string;
  readonly after: string;
  /** The host that lost its lease without a request, and the end of that lease. It need not be the victim. */
  readonly lost: { readonly host: string; readonly at: Instant } | undefined;
  /** Whether the script had already ended when the kill came. */
  readonly isAfterScript?: boolean;
}

/** A fault of koi-runner. */
export interface Fault {
  /** `restart`: a service was stopped or started. `demotion`: it was demoted although its lease was valid. */
  readonly kind: 'restart' | 'demotion' | 'script';
  readonly text: string;
}

const down = trialServices.toReversed().map((service) => `${service} demote`);
const up = trialServices.map((service) => `${service} promote`);
const renewed = [
  ...trialServices.toReversed().map((service) => `${service} stop`),
  ...trialServices.map((service) => `${service} start`),
];

/** Judges the lines of a round, without `status`. */
export function faultsOf(round: Round, lines: readonly LogLine[]): readonly Fault[] {
  const faults = round.hosts.flatMap((host) => {
    const ran = begunOn(host, lines);
    return compare(host, expectedOn(host, round, ran), ran);
  });
  return [...faults, ...hastyDemotions(round, lines), ...doubles(lines)];
}

function begunOn(host: string, lines: readonly LogLine[]): readonly string[] {
  return lines.flatMap((line) =>
    line.kind === 'begin' && line.host === host ? [`${line.service} ${line.action}`] : [],
  );
}

function expectedOn(host: string, round: Round, ran: readonly string[]): readonly string[] {
  const { victim, inside, before, after, lost } = round;
  const ordered = inside?.action === 'promote' || inside?.action === 'demote';
  const handover = lost !== undefined || ordered;
  const expected: string[] = [];
  if (host === victim && inside?.action === 'start') expected.push(...renewed);
  if (host === before && handover) expected.push(...down);
  if (host === lost?.host && inside?.action === 'promote') {
    // Even if not all services were promoted yet, they are demoted in reverse order.
    const turn = ran.findIndex((script) => script.endsWith(' demote'));
    const come = Math.max(turn, trialServices.indexOf(inside.service) + 1);
    // koi-runner records a promotion before it starts the script. After a kill in between, that service is demoted too.
    const isNextDemoted = round.isAfterScript && ran[turn] === `${trialServices[come]} demote`;
    expected.push(...up.slice(0, come), ...down.slice(-(isNextDemoted ? come + 1 : come)));
  }
  if (host === after && handover) expected.push(...up);
  return expected;
}

function compare(
  host: string,
  expected: readonly string[],
  ran: readonly string[],
): readonly Fault[] {
  if (expected.join() === ran.join()) return [];
  const missing = [...expected];
  const extra = ran.filter((script) => {
    const index = missing.indexOf(script);
    if (index >= 0) missing.splice(index, 1);
    return index < 0;
  });
  const story = `on ${host} ran [${ran.join(', ')}], not [${expected.join(', ')}]`;
  if (extra.length === 0) return [{ kind: 'script', text: story }];
  return extra.map((script) => ({ kind: kindOf(script), text: `${script}: ${story}` }));
}

function kindOf(script: string): Fault['kind'] {
  if (script.endsWith(' demote')) return 'demotion';
  return script.endsWith(' promote') ? 'script' : 'restart';
}

/** Finds demote scripts that ran before the end of the lease without a request. */
function hastyDemotions({ lost }: Round, lines: readonly LogLine[]): readonly Fault[] {
  return lines.flatMap((line): readonly Fault[] => {
    if (line.kind !== 'begin' || line.host !== lost?.host || line.action !== 'demote') return [];
    if (line.at >= lost.at) return [];
    const early = (lost.at - line.at).toFixed(0);
    const text = `${line.service} demote on ${line.host} began ${early} ms before its lease was over`;
    return [{ kind: 'demotion', text }];
  });
}

/** Finds scripts of the same service that ran at the same time. A script without an end line was killed. */
function doubles(lines: readonly LogLine[]): readonly Fault[] {
  const open = new Map<string, string>();
  return lines.flatMap((line): readonly Fault[] => {
    if (line.kind === 'killed') return [];
    const key = `${line.host} ${line.service}`;
    if (line.kind === 'begin') {
      open.set(key, line.action);
      return [];
    }
    const running = open.get(key);
    open.delete(key);
    if (running === line.action) return [];
    const beside = running ?? 'another script that had ended before';
    return [{ kind: 'script', text: `${key} ${line.action} ran beside ${beside}` }];
  });
}
