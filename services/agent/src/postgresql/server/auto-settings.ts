// The file postgresql.auto.conf, which ALTER SYSTEM writes. It overrides all other files of the configuration.
import { join } from 'node:path';
import { replaceLines, textOf } from '../../io/owned-files.ts';
import { settingIn, withoutSetting, withSetting } from '../core/server-settings.ts';

export const AUTO_FILE = 'postgresql.auto.conf';

function textIn(data: string): string {
  return textOf(join(data, AUTO_FILE), 'latin1') ?? '';
}

/** Returns a setting's value in the data directory's postgresql.auto.conf, or undefined if it is not set there. */
export function autoSetting(data: string, name: string): string | undefined {
  return settingIn(textIn(data), name);
}

/**
 * Writes a setting to postgresql.auto.conf, or removes it if there is no value. This replaces ALTER SYSTEM for a server
 * that does not answer or forbids it.
 */
export async function editAutoSetting(data: string, name: string, value?: string): Promise<void> {
  const before = textIn(data);
  const after =
    value === undefined ? withoutSetting(before, name) : withSetting(before, name, value);
  if (after !== before) await replaceLines(join(data, AUTO_FILE), after);
}
