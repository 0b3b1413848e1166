// Finds the electors that have reported a slow write, and estimates what their disks add to a takeover.
import type { Duration } from '@koi/lib/base/time';
import { majority } from '../leadership/peers.ts';
import type { RuleInput } from './rule-input.ts';

type DiskInput = Pick<RuleInput, 'options' | 'peers' | 'now'>;

/** The writes in a row that elect a master: the timeline's entry about the silent one, and the new epoch. */
const ELECTION_WRITES = 2;

/** A new leader first needs its grants (P2) and its first commit (C2). */
const SUCCESSION_WRITES = 2;

/** The promotion of a database may wait for the commit of its value (M10), and of its in-sync set (D2). */
const DATABASE_WRITES = 2;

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
  const writes =
    ELECTION_WRITES +
    (leaderDies ? SUCCESSION_WRITES : 0) +
    (inSync.length > 0 ? DATABASE_WRITES : 0);
  return writes * (times[majority(input.options) - 1] ?? 0);
}
