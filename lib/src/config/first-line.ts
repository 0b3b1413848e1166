// Finds out from the first bytes of a file what the kernel would run it with. A shell would run any other file line
// by line, in whatever language it is written, and might even succeed. So koi refuses such a file instead.
import { basename } from 'node:path';
import { quotePath } from '../base/quote-path.ts';

/** How many bytes of a file the kernel reads to find its interpreter. */
export const HEAD_BYTES = 256;

/** The interpreter of a file, or the reason why it has none. */
export type FirstLine =
  | { readonly kind: 'binary' }
  | { readonly kind: 'script'; readonly program: string; readonly argument: string }
  /** `flaw`: a sentence with the file, the cause and the remedy. */
  | { readonly kind: 'none'; readonly flaw: string };

const ELF = '\x7fELF';
const UTF8_MARK = '\xef\xbb\xbf';

/** Interpreters that treat a carriage return as a part of their argument. Perl and Ruby ignore it. */
const STRICT = /^(?:env|(?:a|ba|da|k|z)?sh|python[\d.]*)$/;

/**
 * Classifies an executable by its first bytes, `head`: an ELF binary, a script with the interpreter and argument of its
 * #! line, or a file that cannot be run, with the reason.
 */
export function firstLineOf(file: string, head: Buffer): FirstLine {
  const text = head.toString('latin1');
  const typed = quotePath(file);
  const none = (flaw: string): FirstLine => ({ kind: 'none', flaw });
  if (text === '')
    return none(`${file} is empty: delete it (koi treats a missing script as successful)`);
  if (text.startsWith(ELF)) return { kind: 'binary' };
  if (text.startsWith(UTF8_MARK)) {
    const command = String.raw`sed -i '1s/^\xEF\xBB\xBF//' ${typed}`;
    return none(`${file} has a byte-order mark before its #!: ${command}`);
  }
  // The kernel allows no spaces before the #!. koi does, since the interpreter is still clear.
  const [line = ''] = text.replace(/^[ \t]+(?=#!)/, '').split('\n', 1);
  if (!line.startsWith('#!')) {
    return none(
      `${file} does not begin with #!: add a first line that names its interpreter, such as #!/bin/sh`,
    );
  }
  const [, program = '', rest = ''] = /^#![ \t]*([^ \t]*)(.*)$/s.exec(line) ?? [];
  if (program === '')
    return none(`${file} names no interpreter after its #!: add one, as in #!/bin/sh`);
  if (rest === '' && text.length >= HEAD_BYTES && !text.includes('\n')) {
    return none(
      `the first line of ${file} is too long: its interpreter must be within the first ${HEAD_BYTES} bytes`,
    );
  }
  const argument = rest.replace(/^[ \t]+|[ \t]+$/g, '');
  if (program.endsWith('\r') || hasHarmfulCarriageReturn(program, argument)) {
    const command = String.raw`sed -i 's/\r$//' ${typed}`;
    const what = String.raw`a carriage return (\r) is a part of its first line`;
    return none(`${file} has Windows line endings, so ${what}: ${command}`);
  }
  return { kind: 'script', program, argument };
}

/**
 * Returns the program that a line like `#!/usr/bin/env python3` looks up in PATH. Undefined if `program` is not `env`,
 * or if options or assignments in the argument make it hard to tell.
 */
export function soughtByEnv(program: string, argument: string): string | undefined {
  if (basename(program) !== 'env' || argument === '') return undefined;
  const words = argument.split(/[ \t]+/);
  // The rest of the line is one argument, unless -S makes env split it.
  if (!argument.startsWith('-')) return argument.includes('=') ? undefined : argument;
  if (words[0] !== '-S' || words[1]?.includes('=') === true) return undefined;
  return words[1]?.startsWith('-') === true ? undefined : words[1];
}

/** Whether the argument ends with a carriage return that this interpreter would not ignore. */
function hasHarmfulCarriageReturn(program: string, argument: string): boolean {
  if (!argument.endsWith('\r') || !STRICT.test(basename(program))) return false;
  return !argument.startsWith('-S');
}
