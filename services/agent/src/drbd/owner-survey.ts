// V11: finds out who owns the volume's files on the master, and whether those owners have the same IDs on a standby.
// Both checks run in the background.
import { hash } from 'node:crypto';
import { messageOf } from '@koi/lib/base/caught-error';
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import { outputOf, runProgram } from '../io/programs.ts';
import { now } from '../io/waiting.ts';
import {
  type Owner,
  type OwnerRange,
  ownersOnMaster,
  ownerText,
  rangeText,
} from './core/owners.ts';

const LOOKS_EVERY: Duration = 60_000;

/** The shorter interval while IDs differ, since an administrator may be correcting them right now. */
const LOOKS_AGAIN_AFTER: Duration = 5_000;

/** The pause after a query that has taken longer than this grows in proportion, so a large volume is read seldom. */
const QUICK_QUERY_MAX: Duration = 600;

/**
 * Prints each ID that owns a file once, as in `passwd:104`. Files may vanish meanwhile, so an error of find does not
 * count. The script fails if find is killed, as in a demotion.
 */
const LIST_IDS = String.raw`set -o pipefail
  { nice -n 19 find "$1/" -xdev -printf 'passwd:%U\ngroup:%G\n' 2>/dev/null || [ $? = 1 ]; } |
  perl -ne 'print unless $seen{$_}++'`;

/** Repeats a query in the background from time to time, and keeps its last result. */
class RepeatedQuery<Result> {
  result: Result | undefined;
  #key = '';
  #askedAt: Instant = LONG_AGO;
  #slowness = 1;
  #isAsking = false;

  /** Starts the query if `pause` has passed, or at once if `key` has changed. `ask` must not reject. */
  refresh(key: string, pause: Duration, ask: () => Promise<Result | undefined>): void {
    if (this.#isAsking || (key === this.#key && now() - this.#askedAt < pause * this.#slowness))
      return;
    [this.#key, this.#askedAt, this.#isAsking] = [key, now(), true];
    void ask().then((result) => {
      [this.result, this.#isAsking] = [result, false];
      const slowness = result === undefined ? 1 : (now() - this.#askedAt) / QUICK_QUERY_MAX;
      this.#slowness = Math.max(1, slowness);
    });
  }
}

/** Returns the owners that have a different ID on this host, and those that do not exist here. */
async function compareWithHost(owners: readonly Owner[]) {
  const [renumbered, unknown]: [Owner[], Owner[]] = [[], []];
  for (const owner of owners) {
    const { out } = await runProgram('getent', ['--', owner.table, owner.name]);
    if (out === '') unknown.push(owner);
    else if (Number(out.split(':')[2]) !== owner.number) renumbered.push(owner);
  }
  return { renumbered, unknown };
}

/** Returns this host's accounts with the given IDs, or all of them if none is given. */
async function accountsIn(table: Owner['table'], ids: readonly string[] = []): Promise<Owner[]> {
  const { out } = await runProgram('getent', ['--', table, ...ids], { keepsAll: true });
  return [...out.matchAll(/^([^:\n]+):[^:\n]*:(\d+):/gm)].map(([, name = '', id]) => ({
    table,
    name,
    number: Number(id),
  }));
}

/** Sums up the names and IDs of this host's accounts in a range. */
async function digestOf({ table, from, to }: Omit<OwnerRange, 'digest'>): Promise<string> {
  const accounts = (await accountsIn(table)).filter(({ number }) => number >= from && number <= to);
  return hash('sha256', [...new Set(accounts.map(ownerText))].toSorted().join()).slice(0, 16);
}

/** Lists the owners of all files in a directory, as in `passwd:git:104`. An ID takes the place of a missing name. */
async function listOwners(directory: string): Promise<string> {
  const found = await outputOf('bash', ['-c', LIST_IDS, 'bash', directory], { keepsAll: true });
  const words: string[] = [];
  for (const table of ['passwd', 'group'] as const) {
    const lines = found.split('\n').filter((line) => line.startsWith(table));
    const ids = lines.map((line) => line.slice(table.length + 1));
    const accounts = await accountsIn(table, ids);
    const names = new Map(accounts.map(({ number, name }) => [`${number}`, name]));
    words.push(...ids.map((id) => `${table}:${names.get(id) ?? id}:${id}`));
  }
  return words.join(' ');
}

/** Returns what the master should store about the owners of the files in a directory. */
async function surveyOwners(directory: string, stored: readonly Owner[]) {
  const listing = await listOwners(directory);
  const { unnamed, ...named } = ownersOnMaster(listing, (await compareWithHost(stored)).renumbered);
  const ranges = unnamed.map(async (range) => ({ ...range, digest: await digestOf(range) }));
  return { ...named, ranges: await Promise.all(ranges) };
}

/** How a standby's accounts differ from the stored ones. */
interface Compared {
  readonly strangers: readonly Owner[];
  readonly differingRanges: readonly OwnerRange[];
}

export class OwnerSurvey {
  readonly #log: (text: string) => void;
  readonly #owners = new RepeatedQuery<Awaited<ReturnType<typeof surveyOwners>>>();
  readonly #compared = new RepeatedQuery<Compared>();
  #epoch = 0;

  constructor(log: (text: string) => void) {
    this.#log = log;
  }

  /** Returns the owners of the files on the mounted volume, or undefined while they are unknown. */
  ownersOf(directory: string, epoch: number, stored: readonly Owner[]) {
    // Another master may have changed them since this host last looked.
    if (epoch !== this.#epoch) [this.#epoch, this.#owners.result] = [epoch, undefined];
    const pause = this.#owners.result?.strangers.length ? LOOKS_AGAIN_AFTER : LOOKS_EVERY;
    this.#owners.refresh(`${epoch}`, pause, async () => {
      try {
        return await surveyOwners(directory, stored);
      } catch (error) {
        this.#log(`cannot find out who owns the files in ${directory}: ${messageOf(error)}`);
        return undefined;
      }
    });
    return this.#owners.result;
  }

  /** Returns those of the master's owners and ranges that differ on this host. Undefined before the first result. */
  compare(owners: readonly Owner[], ranges: readonly OwnerRange[]): Compared | undefined {
    const { strangers = [], differingRanges = [] } = this.#compared.result ?? {};
    const pause = strangers.length + differingRanges.length > 0 ? LOOKS_AGAIN_AFTER : LOOKS_EVERY;
    const key = [...owners.map(ownerText), ...ranges.map(rangeText)].join();
    this.#compared.refresh(key, pause, async () => {
      const { renumbered, unknown } = await compareWithHost(owners);
      const digests = await Promise.all(ranges.map(digestOf));
      return {
        strangers: [...renumbered, ...unknown],
        differingRanges: ranges.filter(({ digest }, index) => digest !== digests[index]),
      };
    });
    return this.#compared.result;
  }
}
