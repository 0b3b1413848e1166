// One call of the stub, from its arrival to its exit code.
import type { Duration } from '@koi/lib/base/time';
import type { Task } from './database.ts';
import type { Link } from './stub-link.ts';
import { unlessAborted } from './waiting.ts';

/** The stub replaces an agent that has been silent for several times as long. */
const heartbeat: Duration = 500;

export class StubCall implements Task {
  readonly id: string;
  readonly #link: Link;
  readonly #controller = new AbortController();
  readonly #timer: NodeJS.Timeout;
  /** The stub takes root's steps in the order in which they were ordered. */
  readonly #rootSteps: ((hasSucceeded: boolean) => void)[] = [];

  constructor(id: string, link: Link) {
    this.id = id;
    this.#link = link;
    this.#timer = setInterval(() => this.send([['alive']]), heartbeat);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  send(lines: readonly (readonly string[])[]): void {
    if (!this.signal.aborted) this.#link.send(this.id, lines);
  }

  say(text: string): void {
    this.send(text.split('\n').map((line) => ['say', line]));
  }

  asRoot(name: string, ...words: readonly string[]): Promise<boolean> {
    this.send([['root', name, ...words]]);
    return unlessAborted(new Promise((resolve) => this.#rootSteps.push(resolve)), this.signal);
  }

  rootStepEnded(code: number): void {
    this.#rootSteps.shift()?.(code === 0);
  }

  exit(code: number): void {
    this.send([['exit', `${code}`]]);
    this.close();
  }

  /** Its stub is gone. */
  close(): void {
    clearInterval(this.#timer);
    this.#controller.abort(new Error('koi has interrupted the script'));
  }
}
