// Turns each action into the shell command that ssh's executor runs, and that --dry-run prints.
import { basename, dirname, join, relative } from 'node:path';
import { PYTHON_CACHE } from '@koi/lib/settings/local-agent';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import { isOrder } from '../own-host/admin-orders.ts';
import { wordsOf } from '../own-host/wanted-times.ts';
import { CERTIFICATE, CERTIFICATE_LINES, SYNC, UNPACK_BUNDLE } from './certificate-lines.ts';
import { linesOfNote } from './change-note.ts';
import {
  INSTALLED,
  PKI,
  REBOOT_DUE,
  UNFINISHED,
  UNFINISHED_CONFIG,
  UNWATCHED,
} from './host-facts.ts';
import { orderLine, requestLine } from './host-request.ts';
import type { Action, PackageFormat, ShellAction } from './host-work.ts';
import { asUser, type Host, inTurn, on, words } from './shell-host.ts';

/** The path of the copied package. Only root can write there, so nobody else can replace the package. */
const PACKAGE = '/var/cache/koi-package';

/** On a new machine, unattended-upgrades often has the lock. */
const APT_INSTALL = `apt-get install -y -o DPkg::Lock::Timeout=300 ${PACKAGE}.deb`;

const INSTALLERS: Readonly<Record<PackageFormat, string>> = {
  // A new machine may have no package lists yet, and apt needs them to fetch libatomic.
  '.deb': `${APT_INSTALL} || { apt-get update && ${APT_INSTALL}; }`,
  '.rpm': `if command -v dnf; then dnf install -y ${PACKAGE}.rpm; else rpm -U --replacepkgs ${PACKAGE}.rpm; fi`,
  '.tar.gz': `mkdir ${PACKAGE} && tar -xzf ${PACKAGE}.tar.gz -C ${PACKAGE} && ${PACKAGE}/*/install`,
};

/** The exit code for a missing file. Neither ssh nor sudo has it, so a failed login is not taken for that. */
const EXIT_FILE_MISSING = 9;

type Lines = {
  readonly [Kind in ShellAction['kind']]: (action: ShellAction & { kind: Kind }) => string;
};

const LINES: Lines = {
  'require-koi'({ host }) {
    const missing = words('koi is not installed on this host: install it with --package');
    return on(host, `command -v koi-elector >/dev/null || { echo ${missing} >&2; false; }`);
  },
  install({ host, file, format }) {
    const line = inTurn(
      `rm -rf ${PACKAGE}*`,
      `cat >${PACKAGE}${format}`,
      // Only a failure shows this, and dpkg prints its causes on both outputs.
      `{ ${INSTALLERS[format]}; } >&2`,
      `echo $(sha256sum <${PACKAGE}${format} | cut -c 1-64) $(koi-setup --version) >${INSTALLED}`,
      `sync ${INSTALLED}`,
      `rm -r ${PACKAGE}*`,
    );
    return `${on(host, line)} <${words(file)}`;
  },
  'install-rsync': ({ host }) =>
    setup(host, 'add-service-step', JSON.stringify({ kind: 'install-rsync' })),
  'disable-unit': ({ host, unit }) =>
    on(
      host,
      `! systemctl cat -- ${words(unit)} >/dev/null 2>&1 || systemctl disable --now -- ${words(unit)}`,
    ),
  'learn-key': ({ host }) => asUser(host, 'true'),
  'create-cluster'({ host, cluster, nodes }) {
    const named = nodes.map(({ name, address }) => (address ? `${name}=${address}` : name));
    const called = cluster === undefined ? '' : `--cluster ${cluster} `;
    // The hosts may have a release without koi-setup.
    const init = `koi-admin pki init ${called}--name ${host.name} ${words(...named)}`;
    // Its output lists the steps that follow here.
    return on(host, inTurn(`{ test -e ${PKI}/ca.pem || ${init} >/dev/null; }`, SYNC));
  },
  'copy-first-bundle'({ host, from }) {
    const has = on(
      host,
      `test -s /etc/koi/tls/host.key -a -s ${CERTIFICATE} || exit ${EXIT_FILE_MISSING}`,
    );
    const only = host.name === from.name ? ' --tls-only' : '';
    const pack = on(from, `koi-admin pki bundle ${host.name}${only}`);
    return `${has} || { [ $? = ${EXIT_FILE_MISSING} ] && ${pack} | ${on(host, UNPACK_BUNDLE)}; }`;
  },
  'write-notify'({ host, receiver }) {
    const reload = '{ ! systemctl -q is-active koi-elector || systemctl reload koi-elector; }';
    return on(host, inTurn(words('koi-setup', 'write-notify', receiver), reload));
  },
  'write-settings'({ host, restarts }) {
    // It is one command, so that no interruption leaves a file that the daemons have not read.
    const tell = (['elector', 'runner'] as const).map(
      (one) =>
        `systemctl ${restarts.includes(one) ? 'try-restart' : 'try-reload-or-restart'} koi-${one}`,
    );
    return on(host, inTurn('koi-setup write-settings', ...tell));
  },
  'test-notify': ({ host }) => on(host, 'koi-admin test-notify'),
  'show-cluster'({ host }) {
    const getCluster = 'koi-admin get-cluster';
    // Exit code 3: there is no leader yet. 1: BLOCKED, as a new leader is until it has chosen a master.
    // The first one waits for `initialPromotion` before that, by default for 10 s.
    const isEarly = 'code=$?; [ $code = 3 ] || [ $code = 1 -a $((blocked += 1)) -le 24 ]';
    const wait = `for try in $(seq 60); do ${getCluster} --check >/dev/null 2>&1; ${isEarly} || break; sleep 0.5; done`;
    return on(host, `blocked=0; ${wait}; ${getCluster}`);
  },

  ...CERTIFICATE_LINES,

  'write-without': ({ host, services }) => setup(host, 'write-without', ...services),
  'write-listen': ({ host, model }) => setup(host, 'write-listen', model),
  'configure-standby'({ host, from, service, keepsFiles }) {
    const take = setup(host, 'take-config', '--new', ...(keepsFiles ? ['--keep'] : []));
    return `${setup(from, 'pack-config', service)} | ${take}`;
  },
  'drop-slots'({ host, name }) {
    const drop = words(
      'koi-setup',
      'add-service-step',
      JSON.stringify({ kind: 'forget-host', name }),
    );
    const note = `note: that has failed. If the slots keep much WAL, koi-admin get-cluster will say how to drop them`;
    return on(host, `${drop} || echo ${words(note)}`);
  },
  'remove-upload': ({ host, directory }) => on(host, words('rm', '-rf', directory)),
  'copy-passwords': ({ host, from, files }) =>
    `${setup(from, 'pack-passwords', ...files)} | ${setup(host, 'take-passwords', ...files)}`,
  'copy-program'({ host, from, file }) {
    const has = on(host, `${words('test', '-e', file)} || exit ${EXIT_FILE_MISSING}`);
    const member = `./${relative('/etc/koi', file)}`;
    const pack = on(from, words('tar', '-c', '--ignore-failed-read', '-C', '/etc/koi', member));
    const unpack = on(host, `umask 022 && tar -x -p -C /etc/koi --transform 's/$/.koi-copy/S'`);
    const arrived = `${file}.koi-copy`;
    const move = `${words('mv', arrived, file)} && ${SYNC}`;
    const place = on(host, `! ${words('test', '-e', arrived)} || { ${SYNC} && ${move}; }`);
    return `${has} || { [ $? = ${EXIT_FILE_MISSING} ] && ${pack} | ${unpack} && ${place}; }`;
  },
  'stage-services'({ host, from, directory, skipped, stage }) {
    const pack = on(from, packing(directory, ['-C', directory, '.']));
    // The host may boot before it takes them, and would then take empty files.
    const unpack = inTurn(
      words('koi-setup', 'stage-services', ...skipped),
      words('sync', '-f', stage),
    );
    return `${pack} | ${on(host, unpack)}`;
  },
  'stage-agents'({ host, from, folders, stage }) {
    const members = folders.flatMap((folder) => ['-C', dirname(folder), basename(folder)]);
    const pack = on(from, packing(folders[0] ?? '.', [`--exclude=${PYTHON_CACHE}`, ...members]));
    const unpack = inTurn(words('koi-setup', 'stage-agents'), words('sync', '-f', stage));
    return `${pack} | ${on(host, unpack)}`;
  },
  'check-services'({ host, stage, agents }) {
    const staged = ['--services', stage, ...(agents ? ['--agents', agents] : [])];
    return on(host, words('koi-admin', 'check-config', ...staged, '-o', 'json'));
  },
  'take-agents': ({ host }) => setup(host, 'take-agents'),
  'take-services': ({ host, skipped, deletes }) =>
    setup(host, 'take-services', ...(deletes ? ['--delete'] : []), ...skipped),
  'begin-watch': ({ host, note }) => on(host, inTurn(`echo ${words(note)} >${UNWATCHED}`, SYNC)),
  'end-watch': ({ host }) => on(host, `rm -f ${UNWATCHED}`),
  'begin-config': ({ host, service }) =>
    on(host, inTurn(words('touch', UNFINISHED_CONFIG + service), SYNC)),
  'end-config': ({ host, service }) => on(host, words('rm', '-f', UNFINISHED_CONFIG + service)),

  'write-note'({ host, note }) {
    const print = words('printf', '%s\\n', ...linesOfNote(note));
    // A command that continues writes the note again, and must not lose it meanwhile.
    const made = `${UNFINISHED}.new`;
    return on(host, inTurn(`${print} >${made}`, SYNC, `mv ${made} ${UNFINISHED}`, SYNC));
  },
  'remove-note': ({ host }) => on(host, `rm -f ${UNFINISHED}`),
  'write-electors'({ host, list }) {
    const entries = list.map(({ name, address, priority }) => `${name}=${address},${priority}`);
    return setup(host, 'write-electors', ...entries);
  },
  'check-times': ({ host, wanted }) => setup(host, 'write-times', '--check', ...wordsOf(wanted)),
  'write-times': ({ host, wanted }) => setup(host, 'write-times', ...wordsOf(wanted)),
  'check-watchdog': ({ host, device }) =>
    setup(host, 'write-watchdog', '--check', ...(device ? [device] : [])),
  'write-watchdog': ({ host, device }) =>
    setup(host, 'write-watchdog', ...(device ? [device] : [])),
  'fit-watchdog': ({ host }) => setup(host, 'fit-watchdog'),
  'continue-with': ({ host, survivors }) =>
    on(host, words('koi-elector', 'continue-with', ...survivors)),
  'remove-vote': ({ host, record }) => on(host, removeVote(record)),
  dismiss({ host, record, withAuthority }) {
    const files = ['host.key', 'host.pem', 'ca.pem'].map((file) => `/etc/koi/tls/${file}`);
    const removeKeys = words('rm', '-rf', ...(withAuthority ? [PKI] : []), ...files);
    const moveConfig = `mv ${CONFIG_FILE} ${CONFIG_FILE}.removed`;
    return on(host, inTurn(removeVote(record), removeKeys, moveConfig));
  },

  enable: ({ host, daemons }) =>
    on(host, `systemctl enable --now ${daemons.map((one) => `koi-${one}`).join(' ')}`),
  disable: ({ host, daemon }) => {
    const line = `systemctl disable --now koi-${daemon}`;
    // The services stay on the disk, so their units would stay guarded.
    const release = '/usr/share/koi/agents/resident/unit-guards release';
    return on(host, daemon === 'runner' ? inTurn(line, release) : line);
  },
  restart: ({ host, daemon }) => on(host, `systemctl restart koi-${daemon}`),
  'try-restart': ({ host, daemon }) => on(host, `systemctl try-restart koi-${daemon}`),
  'enable-and-restart-elector': ({ host }) =>
    on(host, 'systemctl enable koi-elector && systemctl restart koi-elector'),
  'stop-elector': ({ host }) => on(host, 'systemctl stop koi-elector'),
  'mark-for-reboot': ({ host, mark }) => on(host, `echo ${mark} >${REBOOT_DUE}`),
  reboot({ host }) {
    const line = on(host, 'systemctl reboot');
    // ssh ends with 255 if the host closes the connection first, but also if the login fails.
    return host.destination === '' ? line : `${on(host, 'true')} && { ${line} || [ $? = 255 ]; }`;
  },

  // A host that fails at this has its error in the report.
  collect({ host, folder, since }) {
    const pack = setup(host, 'collect', `--since=${since}`);
    const missing = words(join(folder, 'missing.txt'));
    const unpack = words('tar', '-x', '--no-same-owner', '-C', folder);
    return `if { ${pack} | ${unpack}; } 2>${missing}; then rm ${missing}; else cat ${missing}; fi`;
  },
  'write-archive': ({ file, folder, name }) =>
    `umask 077 && ${words('tar', '-c', '-z', '-f', file, '-C', folder, name)}`,
};

/** Returns the shell command that carries out an action when it is run on this machine, including ssh and sudo. */
export function lineOf(action: Action): string {
  if (isOrder(action)) return orderLine(action.host, action);
  // TypeScript cannot see that the function and the action are of the same kind.
  return (LINES[action.kind] as (action: ShellAction) => string)(action);
}

function setup(host: Host, ...command: readonly string[]): string {
  return requestLine({ host, command });
}

/**
 * Returns the tar command that packs `members`. If the directory belongs to the user who has typed sudo, its files
 * become root's, since koi runs only files of root.
 */
function packing(directory: string, members: readonly string[]): string {
  const isOfUser = `[ "\${SUDO_UID:-0}" != 0 ] && [ "$(${words('stat', '-Lc', '%u', directory)})" = "$SUDO_UID" ]`;
  return `tar -c $(${isOfUser} && echo --owner=0 --group=0 --mode=go-w) ${words(...members)}`;
}

function removeVote(record: string): string {
  return inTurn('systemctl disable --now koi-elector', words('rm', '-f', record));
}
