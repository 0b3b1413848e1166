// Determines how a script ended from the record of its wrapper. If it could not run, the reason says what to repair.
import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { scriptFlaw } from '@koi/lib/config/script-check';
import type { ScriptEnd } from '../../core/facts/input.ts';
import type { RunOrder } from './run-directory.ts';

/** Shells add this to the number of a signal to make an exit code. */
const SIGNALLED = 128;

/** Success, and the states that a status can report. */
export const GOOD_CODES = [0, 90, 91, 92, 93];

/** The exit codes of shells, `env` and interpreters that cannot make sense of their input. */
const MISUSED: ReadonlySet<number> = new Set([2, 126, 127]);

/**
 * Returns how a script has ended, from the text that its wrapper has recorded: an exit code, or a word if the script
 * did not run (script-wrapper.ts).
 */
export async function recordedEnd(recorded: string, order: RunOrder): Promise<ScriptEnd> {
  const { kind, directory, file } = order;
  const isDirectory = kind === 'directory';
  // The promote script never started, and nothing is wrong with the service.
  if (recorded === 'no-lease') return { kind: 'cut-short' };
  if (recorded === 'missing') {
    // A script that a directory does not have counts as successful.
    return isDirectory ? { kind: 'exited', code: 0 } : { kind: 'gone', reason: `${file} is gone` };
  }
  if (recorded === 'no-directory') {
    return isDirectory
      ? { kind: 'gone', reason: `${directory} is gone` }
      : { kind: 'not-started', reason: `the working directory ${directory} does not exist` };
  }
  const code = Number(recorded);
  // A status that has lost its files while it ran says nothing about the service.
  const home = isDirectory ? directory : file;
  if (order.action === 'status' && !GOOD_CODES.includes(code) && !existsSync(home))
    return { kind: 'gone', reason: `${home} is gone` };
  if (!Number.isInteger(code) || MISUSED.has(code)) {
    const reason = await scriptFlaw(file, directory);
    if (reason !== '') return { kind: 'not-started', reason };
  }
  if (!Number.isInteger(code)) {
    return { kind: 'not-started', reason: `${file} cannot be run: see its output for the reason` };
  }
  const signals = code > SIGNALLED ? Object.entries(constants.signals) : [];
  const [signal] = signals.find(([, number]) => number === code - SIGNALLED) ?? [];
  return signal === undefined ? { kind: 'exited', code } : { kind: 'signalled', signal };
}
