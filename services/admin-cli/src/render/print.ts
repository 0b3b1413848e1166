// Prints the answer of a command, as text or as proto3 JSON, depending on --output.

import type { Message } from '@bufbuild/protobuf';
import { type DescMessage, type MessageShape, toJson } from '@bufbuild/protobuf';
import { messageOf } from '@koi/lib/base/caught-error';
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';
import { printAnswer } from '@koi/lib/terminal/answer';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Page } from '@koi/lib/terminal/page';
import type { CommandRun } from '@koi/lib/terminal/terminal';

/**
 * Prints the API message as JSON with `--output json`, and otherwise prints `page`. With an `indent` of 0 the JSON is
 * one line.
 */
export function print<Schema extends DescMessage>(
  session: CommandRun,
  schema: Schema,
  message: MessageShape<Schema>,
  page: Page,
  indent = 2,
): void {
  printAnswer(session, session.options.output === 'json' && jsonOf(schema, message), page, indent);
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
