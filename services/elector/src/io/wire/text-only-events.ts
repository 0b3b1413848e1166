// Reads the details of a stored event from its text. Records of commit 05514e2 and older have no fields for them.
import type { Duration } from '@koi/lib/base/time';
import type { LostLease } from '@koi/lib/protocol/report';

const UNITS: Readonly<Record<string, Duration>> = { ms: 1, s: 1_000, min: 60_000, h: 3_600_000 };

/** A longer number would be refused as a count when the timeline is read again. */
const EPOCH_DIGITS_MAX = 15;

const MARGIN = /([\d.]+) (\w+) (before anybody|after somebody) else could be promoted/;

/**
 * Parses the epoch and the safety margin of a lost lease from a sentence like "epoch 4: down 310 ms after the lease
 * ended, 690 ms before anybody else could be promoted". A missing epoch is 0, and a missing margin undefined.
 */
export function lostLeaseIn(text: string): LostLease {
  const [, digits = '0', summary = text] = /epoch (\d+): (.*)$/s.exec(text) ?? [];
  const [, number, unit = '', side] = MARGIN.exec(summary) ?? [];
  const margin = Math.round(Number(number) * (UNITS[unit] ?? Number.NaN));
  return {
    epoch: digits.length <= EPOCH_DIGITS_MAX ? Number(digits) : 0,
    margin: Number.isFinite(margin) ? margin : undefined,
    late: side === 'after somebody',
    summary,
  };
}

/** Returns the service's name before the colon of a sentence like "db: b keeps up with a", or '' if there is none. */
export function serviceIn(text: string): string {
  const end = text.indexOf(': ');
  return end < 0 ? '' : text.slice(0, end);
}

/**
 * Returns why a master was chosen: the part after the colon of a sentence like "a has stepped down; b is promoted
 * (epoch 4): it has the highest priority (2)". Returns the whole text if it has another form.
 */
export function choiceReasonIn(text: string, chosen: string, epoch: number): string {
  const opening = `${chosen} is promoted (epoch ${epoch}): `;
  const at = text.indexOf(opening);
  return at < 0 ? text : text.slice(at + opening.length);
}
