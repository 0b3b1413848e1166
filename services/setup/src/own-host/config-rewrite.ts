// Changes this host's koi.yaml, if the result is valid. It keeps its owner and its mode.
import { readFileSync, realpathSync } from 'node:fs';
import { hostname } from 'node:os';
import { parseConfig } from '@koi/lib/config/config-file';
import { configFailure, configFile } from '@koi/lib/terminal/config-choice';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { rewriteFile } from '../pki/pki-directory.ts';

type Change = (text: string, file: string) => string;

export function rewriteConfig(session: CommandRun, change: Change): void {
  const { file, text } = changedConfig(session, change);
  rewriteFile(file, text);
}

/** What a change would write. Throws if that is not valid. */
export function changedConfig(session: CommandRun, change: Change) {
  const file = realpathSync(configFile(session));
  const text = change(readFileSync(file, 'utf8'), file);
  try {
    parseConfig(text, file, hostname());
  } catch (error) {
    throw configFailure(file, error);
  }
  return { file, text };
}
