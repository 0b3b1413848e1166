// Asks systemd about a unit, and gives a unit back to it.
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { flushFileSystemsNow } from '@koi/lib/base/files';
import { replaceFile } from '@koi/lib/base/replace-file';
import { shippedAgents } from '@koi/lib/settings/agent-folders';
import { refused } from '@koi/lib/terminal/command-failure';
import { runOrThrow, tryProgram } from '../own-host/local-programs.ts';

export const UNITS = '/etc/systemd/system';

/** Returns a property of a systemd unit, as `systemctl show` prints it. */
export function propertyOf(unit: string, name: string): string {
  return runOrThrow(['systemctl', 'show', '--value', `--property=${name}`, '--', unit]);
}

/**
 * Returns the canonical name of the first of these units that exists. Throws if none exists, or if systemd cannot start
 * it. `server`: the name for the error message.
 */
export function usableUnit(units: readonly string[], server: string): string {
  const unit = units.find((one) => propertyOf(one, 'LoadState') !== 'not-found');
  if (unit === undefined)
    throw refused(
      `no systemd unit starts ${server}`,
      "install your distribution's package, which includes one",
    );
  const state = propertyOf(unit, 'LoadState');
  if (state === 'loaded') return propertyOf(unit, 'Id');
  throw refused(`systemd cannot start ${unit}: it is ${state}`, `see \`systemctl status ${unit}\``);
}

/** Whether the unit's ExecStart has this file as an argument. */
export function namesFile(unit: string, file: string): boolean {
  return propertyOf(unit, 'ExecStart').split(/[ =]/).includes(file);
}

/** Writes a unit or a drop-in, with a comment that names koi. `name`: its path below /etc/systemd/system. */
export async function writeUnitFile(name: string, lines: readonly string[]): Promise<void> {
  const file = join(UNITS, name);
  mkdirSync(dirname(file), { recursive: true });
  await replaceFile(file, `${['# Written by koi-setup hand-back.', ...lines].join('\n')}\n`, {
    mode: 0o644,
  });
}

/** Makes a systemd unit start at boot, even if it has no [Install] section. It does not start the unit. */
export function enableUnit(unit: string): void {
  // The guards of a removed service are lifted in the background, which may not have happened yet.
  runOrThrow([join(shippedAgents(), 'resident/unit-guards'), 'apply']);
  runOrThrow(['systemctl', 'enable', '--', unit]);
  // For a unit without an [Install] section, `systemctl enable` has done nothing.
  if (propertyOf(unit, 'UnitFileState') === 'static')
    runOrThrow(['systemctl', 'add-wants', 'multi-user.target', '--', unit]);
  flushFileSystemsNow(UNITS);
}

/** Throws unless the systemd unit is active. `cause` goes into the error message. */
export function requireActive(unit: string, cause: string): void {
  if (propertyOf(unit, 'ActiveState') === 'active') return;
  throw refused(
    `${unit} failed to start. ${cause}`,
    `check \`journalctl --unit=${unit}\` and the server's log for the cause`,
  );
}

/** Clears a systemd unit's failed state and starts it. Throws unless it is active afterwards. */
export function startUnit(unit: string): void {
  if (propertyOf(unit, 'ActiveState') === 'failed')
    runOrThrow(['systemctl', 'reset-failed', '--', unit]);
  requireActive(unit, tryProgram(['systemctl', 'start', '--', unit]).errors);
}
