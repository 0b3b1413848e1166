// Puts the elector's verdict into words.

import { type Duration, durationMs } from '@bufbuild/protobuf/wkt';
import { type Verdict, VerdictImpact, VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { describeEstimate } from '@koi/lib/base/time';
import { newWarnings } from '@koi/lib/protocol/outage-warning';
import { asClause } from '@koi/lib/terminal/command-failure';
import { type Line, line, span } from '@koi/lib/terminal/page';

const TITLE = 'automatic failover: ';

/**
 * Returns the lines that show one group's verdict (READY, BLOCKED, DOWN or UNKNOWN), with all `obstacles` to a failover
 * or the estimated `takeover` time.
 */
export function verdictLines(
  verdict: Verdict,
  obstacles: readonly string[],
  takeover?: Duration,
): readonly Line[] {
  const { state, reason } = verdict;
  const time = takeoverClause(takeover);
  switch (state) {
    case VerdictState.READY:
      return [line(TITLE, span('READY', 'good'), time)];
    case VerdictState.BLOCKED: {
      const [first = '', ...details] = blockedParts(verdict);
      return [[span(TITLE), ...blockedLine(verdict, first)], ...details.map(indented)];
    }
    case VerdictState.DOWN: {
      const [first, ...others] = obstacles.map(asClause);
      return [
        line(span('DOWN', 'bad'), `: ${reason}`),
        ...(verdict.remedy ? [indented(`remedy: ${verdict.remedy}`)] : []),
        line(TITLE, first === undefined ? `possible${time}` : `blocked: ${first}`),
        ...others.map((text) => indented(`also: ${text}`)),
      ];
    }
    default:
      return [line(TITLE, span('UNKNOWN', 'bad'), `: ${reason}`)];
  }
}

/** Returns what follows BLOCKED: its meaning, the main cause with its remedy, and each further reason. */
export function blockedParts({ meaning, reasons, remedy, reason }: Verdict): readonly string[] {
  const [main = reason, ...others] = reasons.map(asClause);
  return [
    meaning,
    `cause: ${main}`,
    ...(remedy ? [`remedy: ${remedy}`] : []),
    ...others.map((text) => `also: ${text}`),
  ];
}

/** Red is kept for an outage. */
function blockedLine({ impact }: Verdict, text: string): Line {
  if (impact === VerdictImpact.NOT_SERVING) return line(span(`BLOCKED: ${text}`, 'bad'));
  return line(span('BLOCKED', 'warning'), `: ${text}`);
}

function indented(text: string): Line {
  return line(`  ${text}`);
}

/**
 * Returns a line with the verdict on the whole cluster if a group makes it worse than the verdict on the services in no
 * group. Otherwise returns false, which a page skips.
 */
export function worseGroupLine(whole: Verdict, ungrouped: Verdict): Line | false {
  const { state, impact, meaning, reason } = whole;
  if (state === ungrouped.state && impact === ungrouped.impact) return false;
  if (state === VerdictState.DOWN) return line(span('DOWN', 'bad'), `: ${reason}`);
  return blockedLine(whole, `${meaning}; cause: ${reason}`);
}

/** Returns a line for each warning that the verdict does not have too. */
export function warningLines(warnings: readonly string[], verdict: Verdict | undefined) {
  return newWarnings(warnings, verdict?.findings).map((text) =>
    span(`warning: ${text}`, 'warning'),
  );
}

/** Whether the verdict's cause has the words of what the leader waits for. */
export function showsWait(verdict: Verdict | undefined): boolean {
  return verdict?.findings[0]?.code === 'no-master' && verdict.findings[0].host === '';
}

/** Returns the clause ", a takeover would take about …" for the longest of these times. Empty if one is unknown. */
export function takeoverClause(...times: readonly (Duration | undefined)[]): string {
  const known = times.filter((time) => time !== undefined).map(durationMs);
  if (known.length < times.length) return '';
  return `, a takeover would take ${describeEstimate(Math.max(...known))}`;
}
