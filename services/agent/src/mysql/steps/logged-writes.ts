// The few statements of koi that a primary replicates. They may wait for a standby as long as any commit, and a status
// must not: it may have to end that wait.
import type { Duration } from '@koi/lib/base/time';
import { NoAnswer, within } from '../../io/waiting.ts';
import type { MysqlInstance } from '../server/instance.ts';

const WAIT_MAX: Duration = 300;
const DAY: Duration = 86_400_000;

/**
 * Executes statements on a new local session with the binary log on, so that they are replicated. Resolves when all are
 * committed.
 */
export async function writeLogged(
  instance: MysqlInstance,
  statements: readonly string[],
): Promise<void> {
  await (await instance.openLocal()).use(async (session) => {
    for (const statement of ['set sql_log_bin = 1', ...statements])
      await session.run(statement, DAY);
  });
}

/** Runs replicated statements in the background. Callers check `isBusy` to run one batch at a time. */
export class LoggedWrites {
  readonly #instance: MysqlInstance;
  #running: Promise<void> | undefined;

  constructor(instance: MysqlInstance) {
    this.#instance = instance;
  }

  get isBusy(): boolean {
    return this.#running !== undefined;
  }

  /**
   * Starts the statements, and waits only for a moment. A later failure is logged, and the next observation finds the
   * work undone.
   */
  async begin(statements: readonly string[]): Promise<void> {
    const running = writeLogged(this.#instance, statements).finally(() => {
      this.#running = undefined;
    });
    this.#running = running;
    try {
      await within(WAIT_MAX, running);
    } catch (error) {
      if (!(error instanceof NoAnswer)) throw error;
      running.catch((late) =>
        this.#instance.agent.log(`one of koi's statements failed: ${late.message}`),
      );
    }
  }
}
