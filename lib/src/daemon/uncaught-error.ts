// The first import of each program: prints an uncaught error as one sentence. Node would print the source line that
// threw it, and in a bundle that is long. A daemon with a log writes the error there instead (signals.ts).

import { writeSync } from 'node:fs';
import { basename, extname } from 'node:path';
import { asError } from '../base/caught-error.ts';
import { escapeControlCharacters } from '../base/escape-control-characters.ts';
import { BUILD, formatBuild } from '../base/version.ts';
import { EXIT_FAULT } from './signals.ts';

const MESSAGE_MAX = 300;

const [, main = 'koi'] = process.argv;

process.on('uncaughtException', (error: unknown) => {
  if (process.listenerCount('uncaughtException') > 1) return;
  try {
    writeSync(2, describeFault(basename(main, extname(main)), error));
  } finally {
    // Also if nobody reads the message.
    process.exit(EXIT_FAULT);
  }
});

/** Formats an uncaught error as two lines for stderr: its message with its source position, and how to report it. */
export function describeFault(program: string, error: unknown): string {
  const { name, message, stack = '' } = asError(error);
  const [first = ''] = message.split('\n');
  const told = first.length <= MESSAGE_MAX ? first : `${first.slice(0, MESSAGE_MAX)}…`;
  const [, place = 'an unknown place'] = /^ +at .*?([^/\\\s(]+:\d+:\d+)\)?$/m.exec(stack) ?? [];
  const bug = `this is a bug in koi ${formatBuild(BUILD)}`;
  return (
    `${program}: internal fault: ${escapeControlCharacters(`${name}: ${told}`)} (${escapeControlCharacters(place)})\n` +
    `${program}: hint: ${bug}: please report it, with the line above and a description of what you did\n`
  );
}
