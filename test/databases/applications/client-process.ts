// Talks to one of the programs in programs/, which keeps named connections of a real database client.
// A request is a line with tabs: name, statement, host, port, settings. The program connects if it has no connection of
// that name, and answers with the name and `ok` or an error. It has no timeouts but those of the settings.
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

export interface Target {
  readonly host: string;
  readonly port: number;
  /** In the client's own syntax. A URL includes the host and the port. */
  readonly settings: readonly string[];
}

export class ClientProcess {
  readonly #child: ChildProcess;
  readonly #waiting = new Map<string, (answer: string) => void>();

  constructor([program = '', ...words]: readonly string[]) {
    const child = spawn(program, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    // A program that has crashed prints the reason itself.
    child.stdin.on('error', () => {});
    createInterface({ input: child.stdout }).on('line', (line) => {
      const [name = '', answer = ''] = line.split('\t');
      this.#waiting.get(name)?.(answer);
    });
    this.#child = child;
  }

  /** Never resolves if the client hangs, or after `end`. */
  run(name: string, statement: string, { host, port, settings }: Target): Promise<string> {
    this.#child.stdin?.write(`${[name, statement, host, port, ...settings].join('\t')}\n`);
    return new Promise((resolve) => this.#waiting.set(name, resolve));
  }

  end(): void {
    this.#child.kill('SIGKILL');
  }
}
