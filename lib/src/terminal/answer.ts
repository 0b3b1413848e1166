// Prints the answer of a command, as a page or as JSON, depending on --output.
import { escapeInJson } from '../base/escape-control-characters.ts';
import { type Page, renderPage } from './page.ts';
import type { CommandRun } from './terminal.ts';

/** Prints an answer: `json` with `-o json`, otherwise the page. `indent`: 0 for one answer per line. */
export function printAnswer(session: CommandRun, json: unknown, page: Page, indent = 2): void {
  if (session.options.output !== 'json') printPage(session, page);
  else session.terminal.out(`${escapeInJson(JSON.stringify(json, null, indent))}\n`);
}

/** Lays out a page of lines and tables, and prints it on standard output. */
export function printPage({ terminal }: CommandRun, page: Page): void {
  terminal.out(renderPage(page, terminal.colour));
}

/** Whether the command has `-o wide`, with which pages show all their columns. */
export function isWide({ options }: CommandRun): boolean {
  return options.output === 'wide';
}
