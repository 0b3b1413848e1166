// `koi-setup pki renew`: makes new certificates, and replaces the CA in three steps.

import { isPerson } from '@koi/lib/base/identity';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { readClusterFile } from '../pki/pki-config.ts';
import {
  addAuthority,
  authorityOf,
  type CertifiedNode,
  expiryDateOf,
  extendAuthority,
  nodeOf,
  openPki,
  type Pki,
  readPki,
  renewNode,
  writeAuthorities,
} from '../pki/pki-directory.ts';
import {
  copyCommand,
  ownNameAmong,
  PKI_DIRECTORY,
  type PkiOutcome,
  type PkiPlace,
  pkiCommand,
  pkiRun,
  requirePerson,
  step,
} from '../pki/pki-session.ts';

interface RenewOptions {
  readonly ca?: boolean;
  readonly days?: number;
  readonly newKey?: boolean;
  readonly retire?: boolean;
}

/** Renews certificates, or takes one of the steps that replace the CA. */
export const run = pkiRun<RenewOptions>(async (place, names, options, { terminal }) => {
  const { ca = false, retire = false, newKey = false, days } = options;
  const whole = ca || retire;
  if ((ca && retire) || (whole && (newKey || names.length > 0))) {
    throw misused(
      '--ca and --retire are separate steps: use them alone, without names',
      'run `koi-setup pki renew --help` to see the order of the steps',
    );
  }
  if (days !== undefined && names.length === 0)
    throw misused('--days needs the names of the administrators or readers that it is for');
  const now = terminal.wall();
  const pki = openPki(place.directory);
  if (ca) return await addSecondCa(place, pki, now);
  if (retire) return await retireOldCa(place, pki);
  const nodes = names.length > 0 ? names.map((name) => nodeOf(pki, name)) : admitted(pki);
  if (days !== undefined) for (const { name, identities } of nodes) requirePerson(name, identities);
  if (nodes.length === 0) {
    throw refused(
      'there are no certificates to renew',
      'create one with `koi-setup pki issue NAME`',
    );
  }
  // Everybody needs a new bundle after that, so it is done only if everybody gets one.
  const signing = names.length === 0 ? await extendAuthority(pki, now) : pki;
  // A person's bundle brings its own certificate. Until then, `pki show` has to list the one that the person has.
  const awaitsBundle = (node: CertifiedNode) =>
    names.length === 0 &&
    isPerson(node.identities) &&
    authorityOf(node, pki.authorities) === pki.authorities[0];
  const due = nodes.filter((node) => !awaitsBundle(node));
  for (const node of due) await renewNode(signing, node, { newKey, days }, now);
  const renewed = readPki(place.directory);
  const made = due.map(
    ({ name }) =>
      `created a new certificate for ${name}, valid until ${expiryDateOf(nodeOf(renewed, name))}`,
  );
  if (signing !== pki)
    made.unshift(
      `renewed the CA with its present key, valid until ${expiryDateOf(signing.authorities[0])}`,
    );
  const next = [await copies(place, nodes)];
  if (pki.authorities.length > 1) next.push(stepToRetirement(place, olderNames(renewed)));
  return { made, next };
});

/** The next step while there are two CAs. `left`: the hosts and users with certificates of the old one. */
function stepToRetirement(place: PkiPlace, left: readonly string[]) {
  if (left.length > 0) {
    const text = `renew the certificates of ${left.join(', ')}, which are signed by the old CA`;
    return step(text, pkiCommand(place, 'renew', ...left));
  }
  const text = 'when all hosts and users have their new certificates, retire the old CA';
  return step(text, pkiCommand(place, 'renew', '--retire'));
}

async function addSecondCa(place: PkiPlace, pki: Pki, now: number): Promise<PkiOutcome> {
  const { directory, cluster, authorities } = pki;
  if (authorities.length > 1) {
    throw refused(
      'there are already two CAs: finish replacing the old one first',
      'run `koi-setup pki renew` to create certificates with the new CA, ' +
        'and then `koi-setup pki renew --retire` to retire the old one',
    );
  }
  const [newest] = (await addAuthority(directory, cluster, [authorities[0].pem], now)).authorities;
  const renew =
    'when all hosts and users have the new ca.pem, create certificates with the new CA, and copy them too';
  return {
    made: [
      `created a second CA, valid until ${expiryDateOf(newest)}`,
      'hosts with the new ca.pem trust both CAs',
    ],
    next: [
      await copies(place, admitted(pki)),
      step(renew, pkiCommand(place, 'renew')),
      step('finally, retire the old CA', pkiCommand(place, 'renew', '--retire')),
    ],
  };
}

async function retireOldCa(place: PkiPlace, pki: Pki): Promise<PkiOutcome> {
  const { directory, authorities } = pki;
  const [newest, ...older] = authorities;
  if (older.length === 0) {
    throw refused(
      'there is no old CA to retire',
      'to replace the current CA, start with `koi-setup pki renew --ca`',
    );
  }
  const left = olderNames(pki);
  if (left.length > 0) {
    throw refused(
      `the certificates of ${left.join(', ')} are still signed by the old CA, ` +
        'so no host would trust them once it is retired',
      `first create new ones with \`${pkiCommand(place, 'renew')}\`, and copy them to their hosts and users`,
    );
  }
  await writeAuthorities(directory, [newest.pem]);
  const shreds = older.map(({ keyFile }) => `shred -u ${keyFile}`);
  return {
    made: ['hosts with the new ca.pem no longer trust the old CA'],
    next: [await copies(place, admitted(pki)), step('delete the key of the old CA', ...shreds)],
  };
}

/** The commands that copy the new bundles to their hosts. Users get theirs as files. */
async function copies(place: PkiPlace, nodes: readonly CertifiedNode[]) {
  const names = nodes.map(({ name }) => name);
  const file = await readClusterFile(place.config).catch(() => undefined);
  const own = ownNameAmong(names, file?.config.name);
  const commands = nodes.map(({ name, identities }) => {
    if (isPerson(identities)) {
      return pkiCommand(place, 'bundle', name, '--tls-only', '--to', `${name}.tar`);
    }
    if (name !== own) return copyCommand(place, name, name, '--tls-only');
    return `${pkiCommand(place, 'bundle', name, '--tls-only')} | tar -x -C /etc/koi`;
  });
  const text =
    'send the hosts and users their bundles, each with a new key; daemons load them without a restart';
  const instead = ' (for the hosts, `koi-setup renew-certificates` does the same)';
  return step(place.directory === PKI_DIRECTORY ? text + instead : text, ...commands);
}

/** The hosts and users that no replacement of the CA has locked out. */
function admitted({ authorities, nodes }: Pki): readonly CertifiedNode[] {
  return nodes.filter((node) => authorityOf(node, authorities) !== undefined);
}

/** The hosts and users whose certificates are signed by an older CA that is still trusted. */
function olderNames({ authorities: [, ...older], nodes }: Pki): readonly string[] {
  return nodes.filter((node) => authorityOf(node, older) !== undefined).map(({ name }) => name);
}
