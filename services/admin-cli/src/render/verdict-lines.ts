// Puts the elector's verdict into words.
import { type Duration, durationMs } from '@bufbuild/protobuf/wkt';
import { VerdictState } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { describeEstimate } from '@koi/lib/base/time';
import type { ShownVerdict } from '@koi/lib/protocol/shown-verdict';
import { asClause } from '@koi/lib/terminal/command-failure';
import { type Line, line, span } from '@koi/lib/terminal/page';

const TITLE = 'automatic failover: ';

/**
 * Returns the lines that show one group's verdict (READY, BLOCKED, DOWN or UNKNOWN), with all `obstacles` to a failover
 * or the estimated `takeover` time. Only the verdict is in capitals.
 */
export function verdictLines(
  { state, reason }: ShownVerdict,
  obstacles: readonly string[],
  takeover?: Duration,
): readonly Line[] {
  const why = obstacles.map(asClause).join('; ');
  const time = takeoverClause(takeover);
  switch (state) {
    case VerdictState.READY:
      return [line(TITLE, span('READY', 'good'), time)];
    case VerdictState.BLOCKED:
      return [line(TITLE, span('BLOCKED', 'bad'), `: ${why || reason}`)];
    case VerdictState.DOWN:
      return [
        line(span('DOWN', 'bad'), `: ${reason}`),
        line(TITLE, why === '' ? `possible${time}` : `blocked: ${why}`),
      ];
    default:
      return [line(TITLE, span('UNKNOWN', 'bad'), `: ${reason}`)];
  }
}

/**
 * Returns a line with the verdict on the whole cluster if a group makes it worse than the verdict on the services in no
 * group. Otherwise returns false, which a page skips.
 */
export function worseGroupLine(whole: ShownVerdict, ungrouped: ShownVerdict): Line | false {
  const word = whole.state === VerdictState.DOWN ? 'DOWN' : 'BLOCKED';
  return whole.state !== ungrouped.state && line(span(word, 'bad'), `: ${whole.reason}`);
}

/** Returns a line for each warning that does not just repeat one of the outages. */
export function warningLines(warnings: readonly string[], outages: readonly string[]) {
  return warnings
    .filter((text) => !outages.some((outage) => text.endsWith(outage)))
    .map((text) => span(`warning: ${text}`, 'warning'));
}

/**
 * Returns the clause ", a takeover would take about …" for the longest of these times. Empty if one is missing, as from
 * an earlier release.
 */
export function takeoverClause(...times: readonly (Duration | undefined)[]): string {
  const known = times.filter((time) => time !== undefined).map(durationMs);
  if (known.length < times.length) return '';
  return `, a takeover would take ${describeEstimate(Math.max(...known))}`;
}
