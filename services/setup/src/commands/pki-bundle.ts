// `koi-setup pki bundle`: packs the configuration and certificates of one host or user into a tar archive.

import { onlyReads } from '@koi/lib/base/identity';
import { createFile } from '@koi/lib/base/replace-file';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { packBundle } from '../pki/host-files.ts';
import { readClusterFile, textForNode } from '../pki/pki-config.ts';
import {
  deliverKey,
  expiryDateOf,
  nodeOf,
  openPki,
  type Pki,
  SECRET_MODE,
} from '../pki/pki-directory.ts';
import { copyCommand, type PkiPlace, pkiCommand, pkiRun } from '../pki/pki-session.ts';

interface BundleOptions {
  readonly tlsOnly?: boolean;
  /** The file; undefined: standard output. */
  readonly to?: string;
}

/** Runs `koi-setup pki bundle`: packs a new key, the certificates and koi.yaml for one host or user. */
export const run = pkiRun<BundleOptions>(async (place, [name = ''], options, { terminal }) => {
  const { to, tlsOnly = false } = options;
  if (to === undefined && terminal.outIsTerminal) {
    throw misused(
      'a bundle contains a private key, so it is not printed to a terminal',
      copyCommand(place, name),
      pkiCommand(place, 'bundle', name, '--to', `${name}.tar`),
    );
  }
  const pki = openPki(place.directory);
  const config = tlsOnly ? undefined : await configFor(place, name, pki);
  const now = terminal.wall();
  const node = await deliverKey(pki, name, now, async (material) => {
    const archive = packBundle(material, config, now);
    if (to === undefined) terminal.out(archive);
    else await createFile(to, archive, { mode: SECRET_MODE });
  });
  if (to === undefined) return undefined;
  const made = [
    `created a new key and a certificate for ${name}, valid until ${expiryDateOf(node)}`,
    `wrote ${to}: it contains the private key of ${name}, so delete it after copying`,
  ];
  return { made, next: [] };
});

/** The text of koi.yaml for a host or user. Throws if this host's koi.yaml is for another cluster. */
async function configFor(place: PkiPlace, name: string, pki: Pki): Promise<string> {
  const { cluster } = pki;
  const isReader = onlyReads(nodeOf(pki, name).identities);
  const file = await readClusterFile(place.config);
  if (file.config.cluster === cluster) return textForNode(file, name, { isReader });
  throw refused(
    `${place.config} belongs to cluster ${file.config.cluster}, but the CA in ${place.directory} belongs to ${cluster}`,
    'name the right paths with --config and --directory',
  );
}
