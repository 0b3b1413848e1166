// What the shell lines of hosts/shell-lines.ts do to files, effect by effect. If a line changes, its twin here must.

import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { VERSION } from '@koi/lib/base/version';
import { refused } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import { linesOfNote } from '../../../../services/setup/src/hosts/change-note.ts';
import {
  INSTALLED,
  PKI,
  UNFINISHED,
  UNFINISHED_CONFIG,
  UNWATCHED,
} from '../../../../services/setup/src/hosts/host-facts.ts';
import {
  withElectors,
  withReceiver,
  withWatchdog,
} from '../../../../services/setup/src/own-host/config-rewrite.ts';
import { withSettings } from '../../../../services/setup/src/own-host/host-settings.ts';
import { withTimes } from '../../../../services/setup/src/own-host/timing-section.ts';
import { newClusterText } from '../../../../services/setup/src/pki/pki-config.ts';
import { AUTHORITY_FILES, bundleFrom, issuedFile, unpackBundle } from './certificate-actions.ts';
import { CLUSTER, certificateFor } from './certificates.ts';
import { AGENTS, CERTIFICATE, KEY, PROGRAM, SERVICES } from './memory-host.ts';
import { type MemoryShell, putInPlace, sync, type Twins, unpack } from './memory-shell.ts';
import { remembering } from './remembering.ts';
import { flawIn, SERVER_CONFIG, servicesIn } from './service-files.ts';

const STAGE = `${SERVICES}.new`;

export const nodeAt = (name: string) => ({ name, address: `${name}:42012`, known: true });

export const clusterText = remembering((name: string, voters: readonly string[]) =>
  newClusterText(CLUSTER, name, voters.map(nodeAt), ''),
);

const rewritten = remembering(withElectors);

const watched = remembering(withWatchdog);

const timed = remembering(withTimes);

export const FILE_ACTIONS: Twins = {
  'require-koi'({ machine }) {
    if (!machine.disk.has(PROGRAM)) throw refused('koi is not installed on this host');
  },
  install(shell, { file }) {
    const { disk } = shell.machine;
    shell.effect('the installation', () => disk.store(PROGRAM, VERSION));
    if (!existsSync(file)) return;
    const installed = `${hash('sha256', readFileSync(file))} ${VERSION}`;
    shell.effect('recording the package', () => disk.store(INSTALLED, installed));
  },
  'create-cluster'(shell, { host, nodes }) {
    const { disk, name } = shell.machine;
    const names = nodes.map((node) => node.name);
    if (!disk.has(`${PKI}/ca.pem`)) {
      shell.effect('writing koi.yaml', () => disk.store(CONFIG_FILE, clusterText(name, names)));
      shell.effect('making the CA', () => {
        for (const [path, text] of Object.entries(AUTHORITY_FILES)) disk.store(path, text);
        for (const one of names)
          disk.store(issuedFile(one), certificateFor(one, true, 'first key'));
      });
      unpack(shell, bundleFrom(shell, host, false));
    }
    sync(shell);
  },
  'copy-first-bundle'(shell, { from }) {
    const { disk, name } = shell.machine;
    if (disk.read(KEY) !== '' && disk.read(CERTIFICATE) !== '') return;
    unpackBundle(shell, bundleFrom(shell, from, name !== from.name));
  },

  'write-notify'(shell, { receiver, input }) {
    const { disk } = shell.machine;
    if (receiver === 'webhook')
      shell.effect('writing the webhook', () => disk.store('/etc/koi/webhook', input));
    const people = { webhook: 'file:/etc/koi/webhook', program: input, none: undefined }[receiver];
    shell.effect('writing notify', () =>
      disk.store(CONFIG_FILE, withReceiver(disk.read(CONFIG_FILE), people)),
    );
  },
  'write-settings'(shell, { input }) {
    const { machine } = shell;
    // The host completes its command even if the connection ends.
    shell.effect('writing the settings', () => {
      machine.disk.store(
        CONFIG_FILE,
        withSettings(machine.disk.read(CONFIG_FILE), JSON.parse(input)),
      );
    });
  },
  'test-notify'() {},
  'drop-slots'() {},

  'write-listen'(shell, { model }) {
    const { disk, name } = shell.machine;
    const own = `http: { listen: "${model.replace(/.*:/, `${name}:`)}" }`;
    const text = `${disk.read(CONFIG_FILE).replace(/^http:.*\n/m, '')}${own}\n`;
    shell.effect('writing http.listen', () => disk.store(CONFIG_FILE, text));
  },
  'configure-standby'(shell, { from }) {
    const text = shell.source(from).disk.read(SERVER_CONFIG);
    shell.effect('configuring the standby', () => shell.machine.disk.store(SERVER_CONFIG, text));
  },
  'install-rsync'(shell) {
    shell.effect('installing rsync', () => shell.machine.disk.store('/usr/bin/rsync', 'rsync'));
  },
  'disable-unit'(shell, { unit }) {
    const link = `/etc/systemd/system/multi-user.target.wants/${unit}`;
    shell.effect(`disabling ${unit}`, () => shell.machine.disk.remove(link));
  },
  'remove-upload'(shell, { directory }) {
    shell.effect('removing the upload', () => shell.machine.disk.remove(directory));
  },
  'copy-passwords'(shell, { from, files }) {
    const { disk } = shell.machine;
    const source = shell.source(from).disk;
    for (const path of files.filter((one) => disk.read(one) === ''))
      shell.effect(`placing ${path}`, () => disk.store(path, source.read(path)));
  },
  'copy-program'(shell, { from, file }) {
    const { disk } = shell.machine;
    const source = shell.source(from).disk;
    if (disk.has(file) || !source.has(file)) return;
    shell.effect(`placing ${file}`, () => disk.store(file, source.read(file)));
  },
  'stage-services'(shell, { from, directory, skipped }) {
    const { disk } = shell.machine;
    const source = shell.source(from);
    shell.effect('emptying the stage', () => disk.remove(STAGE));
    for (const path of source.disk.list(directory)) {
      if (!shell.receivesFrom(from)) break;
      const text = source.disk.read(`${directory}/${path}`);
      shell.effect(`staging ${path}`, () => disk.write(`${STAGE}/${path}`, text));
    }
    for (const name of skipped) disk.remove(`${STAGE}/${name}`);
    sync(shell);
    shell.source(from);
  },
  'stage-agents'(shell, { from, folders, stage }) {
    const { disk } = shell.machine;
    const source = shell.source(from).disk;
    shell.effect("emptying the agents' stage", () => disk.remove(stage));
    for (const folder of folders) {
      for (const path of source.list(folder)) {
        if (!shell.receivesFrom(from)) break;
        const [file, text] = [
          `${stage}/${basename(folder)}/${path}`,
          source.read(`${folder}/${path}`),
        ];
        shell.effect(`staging ${file}`, () => disk.write(file, text));
      }
    }
    sync(shell);
    shell.source(from);
  },
  'check-services'({ machine }, { stage, agents }) {
    const flaw = flawIn(machine, stage, agents);
    if (flaw !== undefined) throw refused(flaw);
  },
  'take-agents'(shell) {
    const { disk } = shell.machine;
    const stage = `${AGENTS}.new`;
    const paths = disk.list(stage);
    if (paths.length === 0) throw refused('nothing was copied');
    for (const path of paths)
      shell.effect(`taking the agent's ${path}`, () =>
        disk.move(`${stage}/${path}`, `${AGENTS}/${path}`),
      );
  },
  'take-services'(shell, { skipped, deletes }) {
    const { machine } = shell;
    const { disk } = machine;
    const [staged, present] = [servicesIn(machine, STAGE), servicesIn(machine)];
    // This disk has no empty directories, so a cluster without services has no stage.
    if (staged.length === 0 && present.length > 0) throw refused('nothing was copied');
    // A new service arrives by one rename, and a changed one file by file.
    const paths = staged.flatMap((name) =>
      present.includes(name) ? disk.list(`${STAGE}/${name}`).map((one) => `${name}/${one}`) : name,
    );
    for (const path of paths)
      shell.effect(`taking ${path}`, () => disk.move(`${STAGE}/${path}`, `${SERVICES}/${path}`));
    for (const name of present)
      if (deletes && !staged.includes(name) && !skipped.includes(name))
        shell.effect(`removing ${name}`, () => disk.remove(`${SERVICES}/${name}`));
  },
  'begin-watch'(shell, { note }) {
    unpack(shell, { [UNWATCHED]: note });
    sync(shell);
  },
  'end-watch'(shell) {
    shell.effect('ending the watch', () => shell.machine.disk.remove(UNWATCHED));
  },
  'begin-config'(shell, { service }) {
    unpack(shell, { [UNFINISHED_CONFIG + service]: '' });
    sync(shell);
  },
  'end-config'(shell, { service }) {
    shell.effect('removing the note', () => shell.machine.disk.remove(UNFINISHED_CONFIG + service));
  },

  'write-note'(shell, { note }) {
    const text = `${linesOfNote(note).join('\n')}\n`;
    unpack(shell, { [`${UNFINISHED}.new`]: text });
    putInPlace(shell, UNFINISHED);
  },
  'remove-note'(shell) {
    shell.effect('removing the note', () => shell.machine.disk.remove(UNFINISHED));
  },
  'check-times'() {},
  'write-times'(shell, { wanted }) {
    const { disk } = shell.machine;
    const { text } = timed(disk.read(CONFIG_FILE), wanted, CONFIG_FILE);
    shell.effect('writing the times', () => disk.store(CONFIG_FILE, text));
  },
  'check-watchdog'() {},
  'write-watchdog': (shell, { device }) => writeWatchdog(shell, device),
  'fit-watchdog': (shell) => writeWatchdog(shell, shell.machine.chooseWatchdog().chosen?.device),
  'write-electors'(shell, { list }) {
    const { disk } = shell.machine;
    const entries = list.map(({ name, address, priority }) => `${name}=${address},${priority}`);
    const text = rewritten(disk.read(CONFIG_FILE), entries, CONFIG_FILE);
    shell.effect('writing the list', () => disk.store(CONFIG_FILE, text));
  },
};

function writeWatchdog(shell: MemoryShell, device: string | undefined): void {
  const { disk } = shell.machine;
  const text = watched(disk.read(CONFIG_FILE), device, CONFIG_FILE);
  shell.effect('writing the watchdog', () => disk.store(CONFIG_FILE, text));
}
