// Prints the answer of a command, as text or as proto3 JSON, depending on --output.

import type { Message } from '@bufbuild/protobuf';
import { type DescMessage, type MessageShape, toJson } from '@bufbuild/protobuf';
import { messageOf } from '@koi/lib/base/caught-error';
import { escapeControlCharacters, escapeInJson } from '@koi/lib/base/escape-control-characters';
import { refused } from '../terminal/command-failure.ts';
import type { CommandRun } from '../terminal/terminal.ts';
import { type Page, writePage } from './page.ts';

/** Prints an answer: `json` with `-o json`, otherwise the page. `indent`: 0 for one answer per line. */
export function printAnswer(session: CommandRun, json: unknown, page: Page, indent = 2): void {
  if (session.options.output !== 'json') printPage(session, page);
  else session.terminal.out(`${escapeInJson(JSON.stringify(json, null, indent))}\n`);
}

/** The same for a message of the API. */
export function print<Schema extends DescMessage>(
  session: CommandRun,
  schema: Schema,
  message: MessageShape<Schema>,
  page: Page,
  indent = 2,
): void {
  printAnswer(session, session.options.output === 'json' && jsonOf(schema, message), page, indent);
}

/** Whether pages show all their columns. */
export function isWide({ options }: CommandRun): boolean {
  return options.output === 'wide';
}

export function printPage({ terminal }: CommandRun, page: Page): void {
  terminal.out(writePage(page, terminal.colour));
}

/** Prints a notice to standard error, so that programs do not take it for part of the answer. */
export function printNotice({ terminal }: CommandRun, text: string): void {
  terminal.err(`koi-admin: ${escapeControlCharacters(text)}\n`);
}

/** Proto3 JSON, including empty fields, so that scripts need not check whether a field exists. */
function jsonOf(schema: DescMessage, message: Message): unknown {
  try {
    return toJson(schema, message, { alwaysEmitImplicit: true });
  } catch (error) {
    // For example a time that no calendar has: an answer can contain anything.
    throw refused(`cannot write the answer as JSON: ${messageOf(error)}`);
  }
}
