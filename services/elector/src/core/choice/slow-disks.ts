// Finds the electors that have reported a slow write, and estimates what their disks add to a takeover.
import type { Duration } from '@koi/lib/base/time';
import { majority } from '../leadership/peers.ts';
import type { RuleInput } from './rule-input.ts';

type DiskInput = Pick<RuleInput, 'options' | 'peers' | 'now'>;

/** A new leader needs its grants (P2) and its first commit (C2) before it can commit the new epoch (M3). */
const SUCCESSION_WRITES = 2;

/** About how often a database syncs its disk during a promotion. */
const PROMOTION_SYNCS = 20;

/** Returns this elector and the heard ones, each with the duration of its last write if that was slow, or else 0. */
export function writeTimes({ options, peers, now }: DiskInput) {
  return options.electors.flatMap(({ name }) => {
    const peer = peers?.find(name);
    if (peer !== undefined && !peers?.heard(peer, now)) return [];
    return { name, took: peers?.conditionOf(name)?.slowWrite ?? 0 };
  });
}

/** Estimates how much longer a takeover is because of slow disks. Each write waits for the quickest majority left. */
export function diskDelay(input: RuleInput, leaderDies: boolean): Duration {
  const { master, inSync } = input.charter;
  const left = writeTimes(input).filter(({ name }) => name !== master);
  const times = left.map(({ took }) => took).sort((a, b) => a - b);
  // A new leader commits the end of the old epoch while the databases still seal (D3).
  const before = leaderDies ? SUCCESSION_WRITES + Math.min(inSync.length, 1) : 0;
  return (before + 1) * (times[majority(input.options) - 1] ?? 0);
}

/** Estimates what a runner's own slow disk adds to the promotion of its databases. Its elector probably shares it. */
export function databaseDelay(runner: string, input: RuleInput): Duration {
  const { took = 0 } = writeTimes(input).find(({ name }) => name === runner) ?? {};
  return input.charter.inSync.length === 0 ? 0 : PROMOTION_SYNCS * took;
}
