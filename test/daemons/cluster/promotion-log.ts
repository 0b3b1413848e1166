// Reads the log of a test cluster's service scripts. Each script writes a line at its start and at its end, and
// the test writes one when it has killed a host. All hosts share the machine's clock, so their times can be
// compared.
import type { Instant } from '@koi/lib/base/time';

/** One line: the start or end of a script, or the death of a host. */
export type LogLine =
  | {
      readonly kind: 'begin';
      readonly at: Instant;
      readonly host: string;
      readonly service: string;
      readonly action: string;
      /** KOI_EPOCH in the script's environment. 0 if there was none. */
      readonly epoch: number;
    }
  | {
      readonly kind: 'end';
      readonly at: Instant;
      readonly host: string;
      readonly service: string;
      readonly action: string;
      /** The script's exit code. */
      readonly code: number;
    }
  | { readonly kind: 'killed'; readonly at: Instant; readonly host: string };

/** Parses a whole log, ordered by time. Throws on an unknown line. */
export function readPromotionLog(text: string): readonly LogLine[] {
  const lines = text
    .split('\n')
    .filter((line) => line !== '')
    .map(readLine);
  // Scripts that run at the same time may write their lines in another order than they read the clock.
  return lines.toSorted((one, other) => one.at - other.at);
}

function readLine(line: string): LogLine {
  const [nanoseconds = '', host = '', service = '', action = '', edge = '', number = ''] =
    line.split(' ');
  // Microseconds since 1970 fit into a number, nanoseconds do not.
  const at = Number(BigInt(nanoseconds) / 1_000n) / 1_000;
  if (edge === 'begin') return { kind: 'begin', at, host, service, action, epoch: Number(number) };
  if (edge === 'end') return { kind: 'end', at, host, service, action, code: Number(number) };
  if (action === 'killed') return { kind: 'killed', at, host };
  throw new Error(`the promotion log has a line that is none: "${line}"`);
}

/** Returns the line for the death of a host. */
export function killedLine(host: string, at: Instant): string {
  // The time of death may be rounded up, never down.
  return `${BigInt(Math.ceil(at)) * 1_000_000n} ${host} - killed\n`;
}
