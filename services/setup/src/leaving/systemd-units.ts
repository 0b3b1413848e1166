// Asks systemd about a unit, and gives a unit back to it.
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { replaceFile } from '@koi/lib/base/replace-file';
import { shippedAgents } from '@koi/lib/settings/agent-folders';
import { refused } from '@koi/lib/terminal/command-failure';
import { call, demand } from '../own-host/local-programs.ts';

export const UNITS = '/etc/systemd/system';

export function propertyOf(unit: string, name: string): string {
  return demand(['systemctl', 'show', '--value', `--property=${name}`, '--', unit]);
}

/** The first of these units that the host has, by its own name. Throws if there is none that systemd would start. */
export function usableUnit(units: readonly string[], server: string): string {
  const unit = units.find((one) => propertyOf(one, 'LoadState') !== 'not-found');
  if (unit === undefined)
    throw refused(
      `no systemd unit starts ${server}`,
      'install the package of the distribution, which has one',
    );
  const state = propertyOf(unit, 'LoadState');
  if (state === 'loaded') return propertyOf(unit, 'Id');
  throw refused(`systemd cannot start ${unit}: it is ${state}`, `see \`systemctl status ${unit}\``);
}

/** Whether the command line of a unit has this file. */
export function namesFile(unit: string, file: string): boolean {
  return propertyOf(unit, 'ExecStart').split(/[ =]/).includes(file);
}

/** `name`: below the directory of the administrator's units. */
export async function writeUnitFile(name: string, lines: readonly string[]): Promise<void> {
  const file = join(UNITS, name);
  mkdirSync(dirname(file), { recursive: true });
  await replaceFile(file, `${['# Written by koi-setup hand-back.', ...lines].join('\n')}\n`, {
    mode: 0o644,
  });
}

export function enableUnit(unit: string): void {
  // The guards of a removed service go in the background, which may not have happened yet.
  demand([join(shippedAgents(), 'resident/unit-guards'), 'apply']);
  demand(['systemctl', 'enable', '--', unit]);
  // For a unit without an [Install] section, that has done nothing.
  if (propertyOf(unit, 'UnitFileState') === 'static')
    demand(['systemctl', 'add-wants', 'multi-user.target', '--', unit]);
  demand(['sync', '-f', UNITS]);
}

export function requireActive(unit: string, cause: string): void {
  if (propertyOf(unit, 'ActiveState') === 'active') return;
  throw refused(
    `${unit} does not start. ${cause}`,
    `\`journalctl --unit=${unit}\` and the server's log say why`,
  );
}

export function startUnit(unit: string): void {
  if (propertyOf(unit, 'ActiveState') === 'failed')
    demand(['systemctl', 'reset-failed', '--', unit]);
  requireActive(unit, call(['systemctl', 'start', '--', unit]).errors);
}
