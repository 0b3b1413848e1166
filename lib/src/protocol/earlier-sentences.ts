// Reads facts from the sentences of earlier releases, which have no fields for them. Their runners send such sentences,
// and their electors drop the fields from every report that they relay and from every timeline that they store. So
// today's sentences keep this wording. Only the readers of messages and reports use this file: cores see the fields.
import type { Duration } from '../base/time.ts';
import type { LostLease } from './report.ts';
import type { Check, Prevented } from './service-health.ts';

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

/** What a check prevents, by its name. Users' scripts may rely on these names too. */
const PREVENTED_BY_NAME: ReadonlyMap<string, Prevented> = new Map([
  ['disk-takes-writes', 'serving'],
  ['serves-same-clients', 'some-clients'],
  ['configuration-starts', 'restart'],
]);

/** Whether this is PostgreSQL's check for held data. A user's service may have a check of the same name. */
function isUpgradeHold({ name, text }: Check): boolean {
  return name === 'upgrade' && text.includes('koi-setup upgrade-postgresql');
}

/**
 * Returns the check with `prevents` and `untried` inferred from its name and text if they are not set, as in earlier
 * releases. A check that has passed gets neither field.
 */
export function withInferredFields({ untried, prevents, ...check }: Check): Check {
  if (check.result === 'passed') return check;
  const prevented = prevents ?? (isUpgradeHold(check) ? 'use' : PREVENTED_BY_NAME.get(check.name));
  const isUntried = untried || check.text.startsWith('has not been tried');
  return {
    ...check,
    ...(isUntried && { untried: true }),
    ...(prevented && { prevents: prevented }),
  };
}
