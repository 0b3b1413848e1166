// Quotes words for the commands that koi runs in a shell, or advises.

/** Quotes a path, or any other word, for a shell, unless it needs no quotes. */
export function quotePath(path: string): string {
  return /^[A-Za-z0-9_./+:@%=,-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
}
