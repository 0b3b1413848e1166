// Reads the settings with which the package's launcher starts the daemons, so that test clusters run like real hosts.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';

const present = readFileSync(new URL('../../../packaging/koi-daemon', import.meta.url), 'utf8');

/** The options for Node, before the bundle. `launcher`: the text of another version's launcher. */
export function nodeFlags(launcher = present): readonly string[] {
  return listed('flags', launcher);
}

/** The environment variables for the C library. */
export function nodeSettings(launcher = present): Readonly<Record<string, string>> {
  return Object.fromEntries(listed('settings', launcher).map((setting) => setting.split('=')));
}

export const isRealTimeAllowed = spawnSync('chrt', ['--rr', '4', 'true']).status === 0;

/**
 * The command that gives a daemon its real-time priority, as the launcher does. Empty if this machine does not
 * permit that, or if the launcher gives none.
 */
export function realTimeOf(daemon: 'elector' | 'runner', launcher = present): readonly string[] {
  const [, priority] = new RegExp(`'koi-${daemon}' => (\\d)`).exec(launcher) ?? [];
  return isRealTimeAllowed && priority !== undefined ? ['chrt', '--rr', priority] : [];
}

/** The command that resets the priority of a child process. */
export const ordinary: readonly string[] = isRealTimeAllowed ? ['chrt', '--other', '0'] : [];

/**
 * Raises the priority of this process too: its proxies must not delay the daemons' messages more than a network
 * would.
 */
export function hurry(): void {
  if (isRealTimeAllowed) {
    spawnSync('chrt', ['--all-tasks', '--rr', '--pid', '5', String(process.pid)]);
  }
}

function listed(name: string, launcher: string): readonly string[] {
  const words = new RegExp(`^my @${name} *= qw\\(([^)]+)\\);$`, 'm').exec(launcher)?.[1];
  if (words === undefined) throw new Error(`packaging/koi-daemon has no list of ${name}`);
  return words.split(/\s+/);
}
