// Changes the files of a server that is handed back, and lists those that only root can change. Each character of a
// text is one byte, so that a file keeps its encoding.
import { existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { replaceFile } from '@koi/lib/base/replace-file';
import type { FileForRoot } from '@koi/lib/services/server-release';
import { mayCreateFilesIn, realPathToChange } from '../configuration/disk-files.ts';
import { removeDurably, textOf } from '../io/owned-files.ts';

function mayReplace(path: string, isRemoved = false): boolean {
  return mayCreateFilesIn(dirname(realPathToChange(path, isRemoved)));
}

/** Encodes a text as UTF-8, and returns a string with one character for each byte. */
export function bytesOf(text: string): string {
  return Buffer.from(text).toString('latin1');
}

export class ReleasedFiles {
  /** The changes that this user may not make. Root makes them after the step. */
  readonly forRoot: FileForRoot[] = [];

  /** For `inspect`: makes the hand-back fail early if nobody could write this file. */
  announce(path: string, text = ''): void {
    if (!mayReplace(path)) this.forRoot.push({ path, text });
  }

  /** Writes a file, or leaves that to root. A file that exists keeps its mode. */
  async write(path: string, text: string, { isSecret = false } = {}): Promise<void> {
    if (textOf(path, 'latin1') === text) return;
    const mode = statSync(path, { throwIfNoEntry: false })?.mode ?? (isSecret ? 0o600 : 0o644);
    if (!mayReplace(path)) this.forRoot.push({ path, text, isSecret });
    else await replaceFile(realPathToChange(path, false), Buffer.from(text, 'latin1'), { mode });
  }

  async edit(path: string, change: (text: string) => string): Promise<void> {
    const before = textOf(path, 'latin1') ?? '';
    if (change(before) !== before) await this.write(path, change(before));
  }

  async remove(path: string): Promise<void> {
    if (!existsSync(path)) return;
    if (mayReplace(path, true)) await removeDurably(path);
    else this.forRoot.push({ path });
  }
}

/** The text with this line at its end, and nowhere else. */
export function withLastLine(text: string, line: string): string {
  const others = text.split('\n').filter((one) => one !== line);
  return `${others.join('\n').replace(/[^\n]$/, '$&\n')}${line}\n`;
}
