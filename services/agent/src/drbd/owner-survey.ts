// V11: finds out who owns the volume's files on the master, and whether those owners have the same IDs on a standby.
// Both checks run in the background.
import { messageOf } from '@koi/lib/base/caught-error';
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import { outputOf, runProgram } from '../io/programs.ts';
import { now } from '../io/waiting.ts';
import { type Owner, ownersOnMaster, ownerText } from './core/owners.ts';

const LOOKS_EVERY: Duration = 60_000;

/** The shorter interval while IDs differ, since an administrator may be correcting them right now. */
const LOOKS_AGAIN_AFTER: Duration = 5_000;

/** Lists the owners in the top two levels of the tree. That is enough, since an application has only a few users. */
const LIST_OWNERS = String.raw`find "$1" -xdev -maxdepth 2 -printf 'passwd:%u:%U group:%g:%G\n' |
  head -n 2000 | sort -u`;

/** Repeats a query in the background from time to time, and keeps its last result. */
class RepeatedQuery<Result> {
  result: Result | undefined;
  #key = '';
  #askedAt: Instant = LONG_AGO;
  #isAsking = false;

  /** Starts the query if `pause` has passed, or at once if `key` has changed. `ask` must not reject. */
  refresh(key: string, pause: Duration, ask: () => Promise<Result | undefined>): void {
    if (this.#isAsking || (key === this.#key && now() - this.#askedAt < pause)) return;
    [this.#key, this.#askedAt, this.#isAsking] = [key, now(), true];
    void ask().then((result) => {
      [this.result, this.#isAsking] = [result, false];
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

export class OwnerSurvey {
  readonly #log: (text: string) => void;
  readonly #owners = new RepeatedQuery<ReturnType<typeof ownersOnMaster>>();
  readonly #strangers = new RepeatedQuery<readonly Owner[]>();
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
        const listing = await outputOf('sh', ['-c', LIST_OWNERS, 'sh', directory]);
        return ownersOnMaster(listing, (await compareWithHost(stored)).renumbered);
      } catch (error) {
        this.#log(`cannot find out who owns the files in ${directory}: ${messageOf(error)}`);
        return undefined;
      }
    });
    return this.#owners.result;
  }

  /** Returns those of the master's owners that are missing on this host, or have a different ID here. */
  strangersAmong(owners: readonly Owner[]): readonly Owner[] {
    const pause = this.#strangers.result?.length ? LOOKS_AGAIN_AFTER : LOOKS_EVERY;
    this.#strangers.refresh(owners.map(ownerText).join(), pause, async () => {
      const { renumbered, unknown } = await compareWithHost(owners);
      return [...renumbered, ...unknown];
    });
    return this.#strangers.result ?? [];
  }
}
