// What the shell lines of hosts/shell-lines.ts do to units, and the orders that they give.
import type { Duration } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import { recordForSurvivors } from '../../../../services/elector/src/core/leadership/lost-majority.ts';
import { PKI, REBOOT_DUE } from '../../../../services/setup/src/hosts/host-facts.ts';
import type { Daemon } from '../../../../services/setup/src/hosts/host-work.ts';
import {
  acceptLoss,
  admit,
  confirmDown,
  exclude,
  forget,
  leaderOf,
  promote,
  requireLeader,
  requireRunner,
  setStopped,
  survivorOf,
  turnMaintenance,
} from './memory-admin.ts';
import { CERTIFICATE, KEY, type MemoryHost, NO_RECORD, TRUSTED } from './memory-host.ts';
import type { MemoryShell, Twins } from './memory-shell.ts';

export const BOOTS_IN: Duration = 3_000;

export const UNIT_ACTIONS: Twins = {
  enable(shell, { daemons }) {
    for (const daemon of daemons) enable(shell, daemon);
    for (const daemon of daemons) start(shell, daemon);
  },
  disable: (shell, { daemon }) => disable(shell, daemon),
  restart: (shell, { daemon }) => restart(shell, daemon),
  'try-restart'(shell, { daemon }) {
    if (shell.machine.running.has(daemon)) restart(shell, daemon);
  },
  'enable-and-restart-elector'(shell) {
    enable(shell, 'elector');
    restart(shell, 'elector');
  },
  'stop-elector': (shell) => stop(shell, 'elector'),
  'continue-with'(shell, { survivors }) {
    const { machine } = shell;
    const record = recordForSurvivors(survivors, machine.record, 0);
    if (machine.running.has('elector')) throw refused('stop koi-elector first');
    if (record === undefined) throw refused(`${machine.name} has no charter`);
    shell.effect('changing the record', () => Object.assign(machine, { record }));
  },
  'remove-vote': removeVote,
  dismiss(shell, { withAuthority }) {
    const { disk } = shell.machine;
    removeVote(shell);
    for (const path of [...(withAuthority ? [PKI] : []), KEY, CERTIFICATE, TRUSTED, CONFIG_FILE])
      shell.effect(`removing ${path}`, () => disk.remove(path));
  },
  'mark-for-reboot'(shell, { mark }) {
    shell.effect(`marking as ${mark}`, () => shell.machine.disk.write(REBOOT_DUE, mark));
  },
  reboot(shell) {
    const { machine, world } = shell;
    shell.effect('rebooting', () => {
      machine.reboots += 1;
      machine.disk.sync();
      world.cutPower(machine, world.now + BOOTS_IN);
    });
  },
};

export const ORDERS: Twins = {
  'show-cluster': (shell) =>
    shell.until('somebody leads', () => leaderOf(shell.world, shell.machine) !== undefined),
  maintenance(shell, { isOn }) {
    const { world } = shell;
    order(shell, `maintenance ${isOn ? 'on' : 'off'}`, () => turnMaintenance(world, isOn));
  },
  'start-services': (shell, { name }) =>
    order(shell, `start ${name}`, () => setStopped(shell.world, name, false)),
  async 'stop-services'(shell, { name }) {
    const { world } = shell;
    order(shell, `stop ${name}`, () => setStopped(world, name, true));
    const isDone = () => world.host(name).servesSince === undefined && world.master !== undefined;
    await shell.until(`${name} is stopped`, isDone);
  },
  reconfigure: (shell, { name }) =>
    order(shell, `reconfigure ${name}`, () => requireRunner(shell.world, name)),
  forget: forgetting,
  'forget-lost': forgetting,
  exclude: excluding,
  'exclude-lost': excluding,
  admit: (shell, { name }) => order(shell, `admit ${name}`, () => admit(shell.world, name)),
  async promote(shell, { name }) {
    order(shell, `promote ${name}`, () => promote(shell.world, name));
    await shell.until(`${name} is master`, () => shell.world.master?.name === name);
  },
  'confirm-down': (shell, { name }) =>
    order(shell, `confirm-down ${name}`, () => confirmDown(shell.world, name)),
  'accept-loss'(shell) {
    const { world, machine } = shell;
    if (survivorOf(world, requireLeader(world, machine)) === undefined) return;
    order(shell, 'promote --accept-loss', (leader) => {
      const survivor = survivorOf(world, leader);
      if (survivor !== undefined) acceptLoss(world, survivor);
    });
  },
};

/** An order that reaches no leader has no effect, so it is not a moment. */
function order(shell: MemoryShell, words: string, obey: (leader: MemoryHost) => void): void {
  const { world, machine } = shell;
  requireLeader(world, machine);
  shell.effect(`koi-admin ${words}`, () => obey(requireLeader(world, machine)));
}

function forgetting(shell: MemoryShell, { name }: { readonly name: string }): void {
  order(shell, `forget ${name}`, (leader) => forget(shell.world, leader, name));
}

function excluding(
  shell: MemoryShell,
  { name, key = '' }: { readonly name: string; readonly key?: string },
): void {
  order(shell, `exclude ${name}`, (leader) => exclude(shell.world, leader, name, key));
}

function enable(shell: MemoryShell, daemon: Daemon): void {
  shell.effect(`enabling the ${daemon}`, () => shell.machine.enabled.add(daemon));
}

function start(shell: MemoryShell, daemon: Daemon): void {
  shell.effect(`starting the ${daemon}`, () => startNow(shell, daemon));
}

function startNow({ machine, world }: MemoryShell, daemon: Daemon): void {
  if (!machine.start(daemon, world.now)) throw refused(`koi-${daemon} cannot start`);
}

function stop(shell: MemoryShell, daemon: Daemon): void {
  shell.effect(`stopping the ${daemon}`, () => shell.machine.stop(daemon));
}

/** systemd completes a restart even if its caller is gone. The services of a runner continue. */
function restart(shell: MemoryShell, daemon: Daemon): void {
  shell.effect(`restarting the ${daemon}`, () => {
    shell.machine.running.delete(daemon);
    startNow(shell, daemon);
  });
}

function disable(shell: MemoryShell, daemon: Daemon): void {
  shell.effect(`disabling the ${daemon}`, () => shell.machine.enabled.delete(daemon));
  stop(shell, daemon);
}

function removeVote(shell: MemoryShell): void {
  disable(shell, 'elector');
  shell.effect('removing the record', () => Object.assign(shell.machine, { record: NO_RECORD }));
}
