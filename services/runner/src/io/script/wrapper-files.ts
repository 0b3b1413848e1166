// Reads the shell files of the wrapper, once for each process. An upgrade replaces them while koi-runner runs, and a
// group that starts after that still needs the wrapper that understands the orders of this koi-runner.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';

interface WrapperTexts {
  readonly wrapper: string;
  readonly freshStart: string;
}

let texts: WrapperTexts | undefined;

/**
 * Returns the directory with the shell files of the script wrapper: that of the bundle, or `wrapper/` in the source
 * tree.
 */
export function findWrapperDirectory(): string {
  const sources = join(import.meta.dirname, '../../../wrapper');
  return import.meta.filename.endsWith('.ts') ? sources : import.meta.dirname;
}

/**
 * Returns the contents of the wrapper's shell files, koi-script and koi-fresh-start, which are read only once per
 * process. Throws if a file cannot be read.
 */
export function wrapperTexts(): WrapperTexts {
  texts ??= { wrapper: read('koi-script'), freshStart: read('koi-fresh-start') };
  return texts;
}

function read(name: string): string {
  try {
    return readFileSync(join(findWrapperDirectory(), name), 'utf8');
  } catch (error) {
    throw new Error(
      `one of koi-runner's files cannot be read, so no script can run: ${messageOf(error)}. Reinstall koi`,
      { cause: error },
    );
  }
}
