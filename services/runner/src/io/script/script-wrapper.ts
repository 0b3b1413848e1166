// Installs the wrapper, wrapper/koi-script, and writes its orders. The wrapper enters the service's cgroup, starts each
// script as its child, and records how it ended. It survives koi-runner, so that this record is not lost.
import { join } from 'node:path';
import { quotePath } from '@koi/lib/base/quote-path';
import { restoreText, writeText } from '../process/text-file.ts';
import { wrapperTexts } from './wrapper-files.ts';

/** The exit code of a wrapper that could not enter its cgroup, or whose order was cancelled. */
export const EXIT_UNPLACED = 125;

/** The umask of scripts: this process's own. It is read only once, because reading it changes it for a moment. */
const MASK = process.umask().toString(8).padStart(4, '0');

/** Everything that koi-runner, or koi-deadman in its place, needs to run a script. */
export interface ScriptPlan {
  /** In a directory, scripts may be missing. A missing script counts as successful. */
  readonly kind: 'directory' | 'executable';
  /** The working directory of the script. */
  readonly directory: string;
  readonly file: string;
  readonly parameters: readonly string[];
  /** The FIFO for its output. */
  readonly output: string;
  readonly environment: Readonly<Record<string, string>>;
}

/**
 * Writes koi-script, the shell wrapper that runs every script, into the state directory, and returns its path. Running
 * copies of an earlier wrapper are not affected.
 */
export function installWrapper(stateDirectory: string): string {
  // This name appears in `ps`.
  const file = join(stateDirectory, 'koi-script');
  // The file is replaced, not overwritten, because a shell reads its text while it runs.
  writeText(file, wrapperTexts().wrapper);
  return file;
}

/** Writes the wrapper again if somebody has removed it. */
export function restoreWrapper(file: string): void {
  restoreText(file, wrapperTexts().wrapper);
}

/**
 * Returns the shell text from which the wrapper learns how to run a script: its file, directory, output, arguments and
 * environment.
 */
export function orderText(plan: ScriptPlan): string {
  const { directory, file, parameters, output, environment } = plan;
  const exported = Object.entries(environment).map(
    ([name, value]) => `${name}=${quotePath(value)}`,
  );
  return [
    `directory=${quotePath(directory)} file=${quotePath(file)} output=${quotePath(output)}`,
    `mask=${MASK}`,
    `set -- ${parameters.map(quotePath).join(' ')}`,
    `export ${exported.join(' ')}`,
    '',
  ].join('\n');
}
