// Stores everything about a running script in the state directory, so that the next koi-runner can take it
// over: one directory with the order, the wrapper's process, and how the script ended.
import { randomUUID } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { STATE_FILE_MODE } from '@koi/lib/daemon/state-directory';
import { uptime } from '@koi/lib/loop/uptime';
import type { Action } from '../../core/facts/service-definition.ts';
import { type ProcessIdentity, parseIdentity } from '../process/living-process.ts';
import { makeDirectory, readText } from '../process/text-file.ts';
import { orderText, type ScriptPlan } from './script-wrapper.ts';

/** The description of one run of a script, as its file `order` stores it. */
export interface RunOrder extends Pick<ScriptPlan, 'kind' | 'directory' | 'file'> {
  readonly run: number;
  readonly service: string;
  readonly action: Action;
  readonly timeout: Duration;
  /** The end of the time limit, in milliseconds since the host's boot. */
  readonly deadline: Duration;
  /** koi-runner calls a resident agent instead. The script runs only if the next koi-runner has to repeat that. */
  readonly call?: { readonly promoted: boolean; readonly epoch: number };
}

/** Written instead of the wrapper's process if the order is cancelled. */
const GIVEN_UP = 'given up\n';

/** The files of one script, from its order to its end. */
export class RunDirectory {
  readonly path: string;
  readonly order: RunOrder;
  #wrapper: ProcessIdentity | undefined;
  #exit: string | undefined;

  constructor(path: string, order: RunOrder) {
    this.path = path;
    this.order = order;
  }

  /** The wrapper, which leads the script's process group. Undefined if it has not started the script. */
  get wrapper(): ProcessIdentity | undefined {
    if (this.#wrapper !== undefined) return this.#wrapper;
    const said = readText(join(this.path, 'pid'));
    if (said.endsWith('\n')) this.#wrapper = parseIdentity(said);
    return this.#wrapper;
  }

  /** Whether somebody has removed its files before the wrapper could record an exit code. */
  get isLost(): boolean {
    return !/^\d+$/.test(this.exit ?? '') && !existsSync(join(this.path, 'order'));
  }

  /**
   * How the script ended, as the wrapper has recorded it. Undefined if it still runs, or if the wrapper was
   * killed.
   */
  get exit(): string | undefined {
    // Only a complete line counts.
    this.#exit ??= /^(.+)\n$/.exec(readText(join(this.path, 'exit')))?.[1];
    return this.#exit;
  }

  /** Cancels the order if the wrapper has not started the script yet. Returns false if it has. */
  giveUp(): boolean {
    const file = join(this.path, 'pid');
    try {
      writeFileSync(file, GIVEN_UP, { flag: 'wx', mode: STATE_FILE_MODE });
    } catch (error) {
      if (!hasCode(error, 'EEXIST')) throw error;
    }
    return readText(file) === GIVEN_UP;
  }

  remove(): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

/** Whether a name has the form that koi gives the directory of a script's run: a UUID, and the number of the run. */
export function isRunName(name: string): boolean {
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}-\d+$/.test(name);
}

export class RunDirectories {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
    makeDirectory(directory);
  }

  /** Stores an order, before a wrapper gets it. */
  create(order: RunOrder, plan: ScriptPlan): RunDirectory {
    return this.#create(order, orderText(plan));
  }

  /** Stores a copy of an order in a new directory, with its full time limit. */
  repeat({ path, order }: RunDirectory): RunDirectory {
    const begin = readFileSync(join(path, 'begin'), 'utf8');
    return this.#create({ ...order, deadline: uptime() + order.timeout }, begin);
  }

  #create(order: RunOrder, begin: string): RunDirectory {
    // Run numbers repeat after a record was lost, and for a call that a script has to finish.
    const path = join(this.#directory, `${randomUUID()}-${order.run}`);
    const created = new RunDirectory(path, order);
    makeDirectory(path);
    try {
      const mode = STATE_FILE_MODE;
      writeFileSync(join(path, 'begin'), begin, { mode });
      // Written last: if this file exists, the others do too.
      writeFileSync(join(path, 'order'), JSON.stringify(order), { mode });
    } catch (error) {
      created.remove();
      throw error;
    }
    return created;
  }

  /** The orders that earlier processes have left. Incomplete ones are removed. */
  found(): readonly RunDirectory[] {
    return readdirSync(this.#directory)
      .filter(isRunName)
      .flatMap((name) => {
        const path = join(this.#directory, name);
        try {
          return [new RunDirectory(path, JSON.parse(readFileSync(join(path, 'order'), 'utf8')))];
        } catch {
          // The process was killed before it gave this order to a wrapper.
          rmSync(path, { recursive: true, force: true });
          return [];
        }
      });
  }
}
