// Quotes words for the commands that koi runs in a shell, or advises.

/** Quotes a path, or any other word, for a shell, unless it needs no quotes. */
export function quotePath(word: string): string {
  if (/^[A-Za-z0-9_./+:@%=,-]+$/.test(word)) return word;
  // A program's argument cannot contain a NUL, and shells drop it.
  return `'${word.replaceAll('\0', '').replaceAll("'", "'\\''")}'`;
}
