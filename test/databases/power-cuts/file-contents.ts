// Tells whether a power cut has changed what is in a directory.
import { hash } from 'node:crypto';
import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

/** The owner, the mode and a checksum of each entry below a directory, by its path from there. */
export type Contents = ReadonlyMap<string, string>;

function entriesOf(top: string, below: string): readonly (readonly [string, string])[] {
  return readdirSync(join(top, below)).flatMap((name) => {
    const [path, file] = [join(below, name), join(top, below, name)];
    const found = lstatSync(file);
    const own = `${found.uid}:${found.gid} ${found.mode.toString(8)}`;
    if (found.isDirectory()) return [[path, own], ...entriesOf(top, path)];
    if (found.isSymbolicLink()) return [[path, `${own} ${readlinkSync(file)}`]];
    return [[path, found.isFile() ? `${own} ${hash('sha1', readFileSync(file))}` : own]];
  });
}

export function contentsOf(directory: string): Contents {
  return new Map(existsSync(directory) ? entriesOf(directory, '') : []);
}

export type Condition = 'whole' | 'damaged';

export function conditionOf(directory: string, before: Contents): Condition {
  if (before.size === 0) throw new Error(`${directory} had no files that could be lost`);
  return isDeepStrictEqual(contentsOf(directory), before) ? 'whole' : 'damaged';
}
