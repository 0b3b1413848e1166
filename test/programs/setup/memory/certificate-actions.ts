// What the shell lines of hosts/certificate-lines.ts do to files, effect by effect. If a line changes, its twin here
// must.
import { parseConfig } from '@koi/lib/config/config-file';
import { refused } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import { PKI, PKI_STAGE } from '../../../../services/setup/src/hosts/host-facts.ts';
import type { Host } from '../../../../services/setup/src/hosts/shell-host.ts';
import { textForNode } from '../../../../services/setup/src/pki/pki-config.ts';
import {
  AUTHORITIES,
  AUTHORITY,
  authoritiesOf,
  certificateFor,
  keyOf,
  letsVote,
  signerOf,
} from './certificates.ts';
import { CERTIFICATE, KEY, TRUSTED } from './memory-host.ts';
import {
  type Archive,
  type MemoryShell,
  putInPlace,
  sync,
  type Twins,
  unpack,
} from './memory-shell.ts';
import { remembering } from './remembering.ts';

export const AUTHORITIES_FILE = `${PKI}/ca.pem`;

export const keyFileOf = (authority: string) => `${PKI}/ca-${AUTHORITIES.indexOf(authority)}.key`;

export const AUTHORITY_FILES = {
  [AUTHORITIES_FILE]: AUTHORITY,
  [keyFileOf(AUTHORITY)]: 'key of the CA',
};

export const issuedFile = (name: string) => `${PKI}/nodes/${name}/host.pem`;

const adapted = remembering((text: string, name: string) =>
  textForNode({ file: CONFIG_FILE, text, config: parseConfig(text, CONFIG_FILE, name) }, name),
);

export const CERTIFICATE_ACTIONS: Twins = {
  'issue-certificate'(shell, { name, votes }) {
    forget(shell, name);
    certify(shell, name, votes);
  },
  'renew-certificate': (shell, { name }) =>
    certify(shell, name, letsVote(name, shell.machine.disk.read(issuedFile(name)))),
  'forget-certificate': (shell, { name }) => forget(shell, name),
  'copy-bundle'(shell, { from, withConfig }) {
    const { disk } = shell.machine;
    if (withConfig) shell.effect('removing the certificate', () => disk.remove(CERTIFICATE));
    unpackBundle(shell, bundleFrom(shell, from, withConfig));
  },
  'renew-all': (shell) => sync(shell),
  'replace-tls'(shell, { from, part }) {
    const { disk } = shell.source(from);
    const bundle = part === 'key' ? bundleFrom(shell, from, false) : {};
    const files: Archive = {
      authorities: { [TRUSTED]: disk.read(AUTHORITIES_FILE) },
      certificate: { [CERTIFICATE]: disk.read(issuedFile(shell.machine.name)) },
      key: { [KEY]: bundle[KEY] ?? '', [CERTIFICATE]: bundle[CERTIFICATE] ?? '' },
    }[part];
    shell.effect('staging the files', () => {
      for (const [path, text] of Object.entries(files))
        shell.machine.disk.store(`${path}.new`, text);
    });
    for (const path of Object.keys(files))
      shell.effect(`renaming ${path}.new`, () => shell.machine.disk.move(`${path}.new`, path));
  },
  'start-failed'(shell) {
    const { machine, world } = shell;
    for (const daemon of machine.enabled)
      shell.effect(`starting the ${daemon}`, () => machine.start(daemon, world.now));
  },
  'copy-authority'(shell, { from }) {
    const { disk } = shell.machine;
    const source = shell.source(from).disk;
    disk.remove(PKI_STAGE);
    // tar does not notice if its input ends between two files.
    for (const path of source.list(PKI)) {
      if (!shell.receivesFrom(from)) break;
      const text = source.read(`${PKI}/${path}`);
      shell.effect(`unpacking pki/${path}`, () => disk.write(`${PKI_STAGE}/${path}`, text));
    }
    shell.source(from);
    sync(shell);
    for (const path of [...disk.list(PKI_STAGE).filter((one) => one !== 'ca.pem'), 'ca.pem'])
      shell.effect(`placing pki/${path}`, () =>
        disk.move(`${PKI_STAGE}/${path}`, `${PKI}/${path}`),
      );
  },
  'drop-authority'(shell) {
    const { disk } = shell.machine;
    disk.remove(PKI_STAGE);
    shell.effect('moving the CA away', () => disk.move(PKI, PKI_STAGE));
    shell.effect('deleting the CA', () => disk.remove(PKI_STAGE));
  },
};

function forget(shell: MemoryShell, name: string): void {
  shell.effect(`forgetting ${name}`, () => shell.machine.disk.remove(issuedFile(name)));
}

function certify(shell: MemoryShell, name: string, votes: boolean): void {
  const { disk } = shell.machine;
  const [newest] = authoritiesOf(disk.read(AUTHORITIES_FILE));
  const certificate = certificateFor(name, votes, 'a key that nobody has', newest);
  shell.effect(`certifying ${name}`, () => disk.store(issuedFile(name), certificate));
}

/** Makes a bundle with a new key for the shell's host. It is so small that it arrives whole or not at all. */
export function bundleFrom(shell: MemoryShell, from: Host, withConfig: boolean): Archive {
  const { name } = shell.machine;
  const { disk } = shell.source(from);
  const [entry, trusted] = [disk.read(issuedFile(name)), disk.read(AUTHORITIES_FILE)];
  const signer = signerOf(entry);
  if (!trusted.includes(signer)) throw refused(`${name} has no certificate`);
  if (disk.read(keyFileOf(signer)) === '') throw refused("the CA's key is missing");
  const certificate = certificateFor(
    name,
    letsVote(name, entry),
    `key ${++shell.machine.bundles}`,
    signer,
  );
  disk.store(issuedFile(name), certificate);
  const tls = { [TRUSTED]: trusted, [CERTIFICATE]: certificate, [KEY]: keyOf(certificate) };
  return withConfig ? { ...tls, [CONFIG_FILE]: adapted(disk.read(CONFIG_FILE), name) } : tls;
}

export function unpackBundle(shell: MemoryShell, bundle: Archive): void {
  const renamed = Object.entries(bundle).map(([path, text]) => [
    path === CERTIFICATE ? `${path}.new` : path,
    text,
  ]);
  unpack(shell, Object.fromEntries(renamed));
  putInPlace(shell, CERTIFICATE);
}
