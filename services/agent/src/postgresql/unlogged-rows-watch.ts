// Finds out whether a standby would have empty unlogged tables after its promotion. Its own files show that, so the
// report of an election has it even if the old primary is gone, and all hosts have restarted.
import type { Duration } from '@koi/lib/base/time';
import { RepeatedProbe } from '../io/repeated-probe.ts';
import { awaitFirstResults } from '../io/takeover-probes.ts';
import type { Instance } from './server/instance.ts';
import type { ServerStatus } from './server/questions.ts';
import { savedRowsAt } from './server/saved-rows.ts';
import { databasesWithUnlogged } from './server/unlogged-files.ts';

const SEARCH_EVERY: Duration = 5_000;

export class UnloggedRowsWatch {
  readonly #instance: Instance;
  readonly #search: RepeatedProbe<readonly string[]>;

  constructor(instance: Instance) {
    this.#instance = instance;
    this.#search = new RepeatedProbe(() =>
      databasesWithUnlogged(instance.data, instance.places.version),
    );
  }

  /** Searches a standby's files in the background if that is due. Waits briefly for the first result only. */
  async refresh(serverStatus: ServerStatus | undefined): Promise<void> {
    const { settings, invocation } = this.#instance;
    if (serverStatus?.isStandby === false || settings.mayLose.includes('unlogged-tables'))
      this.#search.forget();
    else await awaitFirstResults(this.#search.refresh(SEARCH_EVERY), invocation.isSealing);
  }

  /** Whether this standby lacks the rows while a master is being chosen. At other times, the primary warns of them. */
  areLacking({ isStandby, timeline, replayed }: ServerStatus): boolean {
    const { invocation, places } = this.#instance;
    const isChoosing = invocation.isSealing || invocation.master === undefined;
    if (!isStandby || !isChoosing || !this.#search.value?.length) return false;
    const end = replayed === null ? undefined : { history: timeline, offset: replayed };
    return savedRowsAt(places, end) === undefined;
  }
}
