// A fake terminal for tests of the live view: it interprets the escape sequences that the view uses, and returns the
// visible text.
import { until } from '@koi/lib/base/until.fixture';
import type { Screen } from '@koi/lib/terminal/terminal';

/** The beginning of an escape sequence, for a regular expression. */
export const ESCAPE = `${String.fromCharCode(27)}\\[`;

const SEQUENCE = new RegExp(`${ESCAPE}(\\??[\\d;]*)([A-Za-z])`, 'y');

/** A terminal of a fixed size. */
export class ScreenReader implements Screen {
  readonly #rows: number;
  readonly #columns: number;
  #lines: string[];
  #row = 0;
  #column = 0;
  #written = '';
  #handlers: { key(key: string): void; resized(): void } | undefined;
  /** The private modes that are on: 1049 alternate screen, 25 cursor, 7 line wrapping. */
  readonly modes = new Set(['25', '7']);

  constructor(columns: number, rows: number) {
    this.#columns = columns;
    this.#rows = rows;
    this.#lines = Array.from({ length: rows }, () => '');
  }

  /** The visible text, without trailing blanks. */
  get text(): string {
    return this.#lines
      .map((line) => line.trimEnd())
      .join('\n')
      .trimEnd();
  }

  /** Whether a program reads its keys. */
  get listening(): boolean {
    return this.#handlers !== undefined;
  }

  /** The number of characters written since the last call. */
  takeWritten(): number {
    const { length } = this.#written;
    this.#written = '';
    return length;
  }

  /** Presses a key. */
  type(key: string): void {
    this.#handlers?.key(key);
  }

  /** Resolves when the text is visible. */
  async until(text: string): Promise<void> {
    await until(() => this.text.includes(text), {
      what: `it shows ${text}`,
      every: 0,
      explain: () => this.text,
    });
  }

  size(): { columns: number; rows: number } {
    return { columns: this.#columns, rows: this.#rows };
  }

  listen(handlers: { key(key: string): void; resized(): void }): () => void {
    this.#handlers = handlers;
    return () => {
      this.#handlers = undefined;
    };
  }

  write(text: string): void {
    this.#written += text;
    for (let at = 0; at < text.length;) {
      SEQUENCE.lastIndex = at;
      const match = SEQUENCE.exec(text);
      if (match === null) {
        this.#put(text.charAt(at));
        at += 1;
      } else {
        this.#obey(match[1] ?? '', match[2] ?? '');
        at += match[0].length;
      }
    }
  }

  #put(character: string): void {
    if (this.#row >= this.#rows) throw new Error(`row ${this.#row} is below the window`);
    if (this.#column >= this.#columns) throw new Error(`column ${this.#column} is beside it`);
    const line = (this.#lines[this.#row] ?? '').padEnd(this.#column);
    this.#lines[this.#row] = line.slice(0, this.#column) + character + line.slice(this.#column + 1);
    this.#column += 1;
  }

  #obey(parameters: string, command: string): void {
    switch (command) {
      case 'H': {
        const [row = 1, column = 1] = parameters.split(';').map(Number);
        [this.#row, this.#column] = [row - 1, column - 1];
        break;
      }
      case 'J':
        this.#lines = this.#lines.map(() => '');
        break;
      case 'K':
        this.#lines[this.#row] = (this.#lines[this.#row] ?? '').slice(0, this.#column);
        break;
      case 'h':
        this.modes.add(parameters.slice(1));
        break;
      case 'l':
        this.modes.delete(parameters.slice(1));
        break;
      case 'm':
        break;
      default:
        throw new Error(`a sequence that no view should need: ${parameters}${command}`);
    }
  }
}
