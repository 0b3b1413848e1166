// The pipes to the stub, the shell script that koi runs as root for each action (agents/resident/stub).
//
// The stub writes words that each end with a zero byte:
//   call:ID, NAME=value for its whole environment, and "." at the end
//   done:ID:CODE   the end of a step that only root can take
//   cancel:ID      koi has interrupted the script
// The agent writes lines of fields: the call's ID, a kind, and the arguments of that kind.
import { fstatSync, writeSync } from 'node:fs';
import { Socket } from 'node:net';

/** The descriptors that the stub passes on. The third leads to a process of root that asks koi for a status. */
const CALLS = 3;
const ANSWERS = 4;
const ASKS = 5;

const SEPARATOR = '\x1f';

/** The kernel writes up to 4096 bytes to a pipe at once, so the stub never reads a part of a line. */
const FIELD_MAX = 900;

export type Environment = Readonly<Record<string, string | undefined>>;

export interface StubListener {
  onCall(id: string, environment: Environment): void;
  onDone(id: string, code: number): void;
  onCancel(id: string): void;
}

/** Turns the stub's words into messages. A stub may be killed in the middle of one: then the next begins anew. */
export class CallReader {
  readonly #listener: StubListener;
  #rest = '';
  #call: { readonly id: string; readonly environment: Record<string, string> } | undefined;

  constructor(listener: StubListener) {
    this.#listener = listener;
  }

  read(text: string): void {
    const words = `${this.#rest}${text}`.split('\0');
    this.#rest = words.pop() ?? '';
    for (const word of words) this.#take(word);
  }

  #take(word: string): void {
    const call = this.#call;
    const equals = word.indexOf('=');
    if (equals > 0) {
      if (call !== undefined) call.environment[word.slice(0, equals)] = word.slice(equals + 1);
      return;
    }
    const [kind, id = '', code] = word.split(':');
    this.#call = kind === 'call' ? { id, environment: {} } : undefined;
    if (kind === '.' && call !== undefined) this.#listener.onCall(call.id, call.environment);
    if (kind === 'done') this.#listener.onDone(id, Number(code));
    if (kind === 'cancel') this.#listener.onCancel(id);
  }
}

/** What the agent needs of the stub. */
export interface Link {
  listen(listener: StubListener): void;
  send(id: string, lines: readonly (readonly string[])[]): void;
  askStatus(): void;
  /** Tells that the end of this process is no reason for a status. */
  sayGoodbye(): void;
  /** Whether a stub has given this process up, and has made new pipes. */
  readonly isAbandoned: boolean;
}

export class PipeLink implements Link {
  listen(listener: StubListener): void {
    const reader = new CallReader(listener);
    const calls = new Socket({ fd: CALLS, writable: false });
    calls.setEncoding('utf8').on('data', (text: string) => reader.read(text));
  }

  send(id: string, lines: readonly (readonly string[])[]): void {
    const clean = (field: string) => field.slice(0, FIELD_MAX).replace(/\p{Cc}/gu, ' ');
    for (const fields of lines)
      writeSync(ANSWERS, `${[id, ...fields.map(clean)].join(SEPARATOR)}\n`);
  }

  askStatus(): void {
    writeSync(ASKS, 'status\n');
  }

  sayGoodbye(): void {
    writeSync(ASKS, 'goodbye\n');
  }

  get isAbandoned(): boolean {
    return fstatSync(CALLS).nlink === 0;
  }
}
