// Asks systemd about a unit, and gives a unit back to it.
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { shippedAgents } from '@koi/lib/settings/agent-folders';
import { refused } from '@koi/lib/terminal/command-failure';
import { call, demand } from '../own-host/local-programs.ts';
import { replaceFile } from '../pki/pki-directory.ts';
import { waitUntil } from './release-wait.ts';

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
export function writeUnitFile(name: string, lines: readonly string[]): void {
  const file = join(UNITS, name);
  mkdirSync(dirname(file), { recursive: true });
  replaceFile(file, `${['# Written by koi-setup hand-back.', ...lines].join('\n')}\n`, 0o644);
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

/** Resolves when its server answers. */
export async function startUnit(unit: string, answers = () => true): Promise<void> {
  if (propertyOf(unit, 'ActiveState') === 'failed')
    demand(['systemctl', 'reset-failed', '--', unit]);
  const { errors } = call(['systemctl', 'start', '--', unit]);
  const isUp = () => {
    if (propertyOf(unit, 'ActiveState') === 'active') return answers();
    throw refused(
      `${unit} does not start. ${errors}`,
      `\`journalctl --unit=${unit}\` and the server's log say why`,
    );
  };
  await waitUntil(isUp, `the server of ${unit} does not answer`);
}
