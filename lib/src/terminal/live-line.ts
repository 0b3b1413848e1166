// Shows progress on standard error: one line that is redrawn on a terminal, otherwise a line for each step.
import { escapeControlCharacters } from '../base/escape-control-characters.ts';
import { printPage } from './answer.ts';
import type { CommandRun } from './terminal.ts';

export type LiveLine = ReturnType<typeof liveLine>;

/** Creates a progress display on standard error: one line that is redrawn on a terminal, otherwise a line per step. */
export function liveLine(session: CommandRun) {
  const { terminal, options } = session;
  let shown = '';
  return {
    show(text: string): void {
      const clean = escapeControlCharacters(text);
      if (clean === shown) return;
      shown = clean;
      if (terminal.watched) terminal.redraw(clean);
      else terminal.err(`${clean}\n`);
    },

    /** Erases the line on a terminal. */
    clear(): void {
      if (shown !== '' && terminal.watched) terminal.redraw('');
      shown = '';
    },

    /** Prints a result in place of the line. JSON output has no such lines. */
    finish(result: string): void {
      this.clear();
      if (options.output !== 'json') printPage(session, [result]);
    },
  };
}
