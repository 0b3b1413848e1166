// The hidden commands that look at this host's watchdogs, with the help of koi-watchdog.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { Run } from '@koi/lib/terminal/terminal';
import { writeWatchdog } from './config-rewrite.ts';
import { runOrThrow } from './local-programs.ts';
import { chooseWatchdog, type Devices, describeChoice, Probe } from './watchdog-choice.ts';

/** Where koi-watchdog is, relative to this program's directory: in a package, and in a checkout. */
const PROGRAM_PLACES = ['koi-watchdog', '../../runner/dist/koi-watchdog'];

/**
 * The hardware whose timer is known to end within some milliseconds of its timeout. Many drivers round that down to
 * their ticks without saying so, and would reset a host before its services have had their time.
 */
const PUNCTUAL = ['i6300ESB timer'];

/**
 * Returns the punctual watchdogs in `directory`, which `program` probes. `attributes` has the kernel's directory for
 * each device. The others are not opened, since a new timeout can change their further settings.
 */
export function devicesIn(directory: string, attributes: string, program: string): Devices {
  const isPunctual = (name: string) => {
    const file = join(attributes, name, 'identity');
    return existsSync(file) && PUNCTUAL.includes(readFileSync(file, 'utf8').trim());
  };
  return {
    paths: readdirSync(directory)
      .filter((name) => /^watchdog\d+$/.test(name) && isPunctual(name))
      .sort((one, other) => one.localeCompare(other, 'en', { numeric: true }))
      .map((name) => join(directory, name)),
    probe: (device) =>
      parseMessage(Probe, runOrThrow([program, 'probe', device]), 'the answer of koi-watchdog'),
  };
}

function ownDevices(): Devices {
  const places = PROGRAM_PLACES.map((place) => join(dirname(process.argv[1] ?? ''), place));
  const program = places.find((place) => existsSync(place));
  if (program === undefined) throw refused(`${places[0]} is missing`, 'reinstall koi');
  return devicesIn('/dev', '/sys/class/watchdog', program);
}

/** `choose-watchdog [DEVICE]`: prints as JSON which watchdog suits this host, or whether that one does. */
export const choose: Run = async (session, [named]) => {
  const { timing, runner } = await readConfig(session);
  const wish = { demoteGrace: timing.demoteGrace, present: runner.watchdog, named };
  session.terminal.out(`${JSON.stringify(chooseWatchdog(ownDevices(), wish))}\n`);
};

/** Returns the handler of `fit-watchdog`, for the devices that `find` returns. */
export function fitAmong(find: () => Devices): Run {
  return async (session) => {
    const { name, timing, runner } = await readConfig(session);
    const choice = chooseWatchdog(find(), {
      demoteGrace: timing.demoteGrace,
      present: runner.watchdog,
    });
    await writeWatchdog(session, choice.chosen ? [choice.chosen.device] : [], {});
    const text = `${name} ${describeChoice(choice)}`;
    const remedy = 'so it runs without one. Fix that, and run `koi-setup watchdog`';
    session.terminal.out(choice.chosen ? `${text}\n` : `warning: ${text}, ${remedy}\n`);
  };
}

/** `fit-watchdog`: writes a watchdog that works on this host into its koi.yaml, or removes the key and warns. */
export const fit = fitAmong(ownDevices);
