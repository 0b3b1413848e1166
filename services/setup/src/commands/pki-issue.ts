// `koi-setup pki issue`: gives another host or a user a certificate.
import type { Identity } from '@koi/lib/base/identity';
import { parseConfig } from '@koi/lib/config/config-file';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { requireName } from '../pki/node-address.ts';
import { readClusterText } from '../pki/pki-config.ts';
import { addNode, expiryDateOf, openPki } from '../pki/pki-directory.ts';
import { copyCommand, pkiCommand, pkiRun, requirePerson, step } from '../pki/pki-session.ts';

type Role = Identity['role'];

const CERTIFIED_ROLES = ['elector', 'runner', 'admin', 'reader'] as const;

/** The roles on the command line. Without any, the elector list in koi.yaml decides. */
type WantedRoles = Partial<Record<Role, boolean>>;

type IssueOptions = WantedRoles & { readonly days?: number };

/** Runs `koi-setup pki issue`: registers a host or user that has no certificate. */
export const run = pkiRun<IssueOptions>(async (place, [name = ''], wanted, { terminal }) => {
  requireName(name);
  const electors = await electorNames(place.config);
  const named = CERTIFIED_ROLES.filter((role) => wanted[role] === true);
  if (named.includes('reader') && named.length > 1) {
    throw misused(
      '--reader cannot be combined with another role, because the certificate would no longer be read-only',
      'use --reader on its own, with a separate name',
    );
  }
  if (named.length === 0 && electors === undefined) {
    throw refused(
      `koi-setup cannot tell which role ${name} should have, because ${place.config} lists no electors`,
      'add --elector, --runner, --admin or --reader, or name the configuration with --config',
    );
  }
  const isListed = electors?.includes(name) === true;
  const usual: readonly Role[] = isListed ? ['elector', 'runner'] : ['runner'];
  const roles = named.length > 0 ? named : usual;
  const { days } = wanted;
  if (days !== undefined)
    requirePerson(
      name,
      roles.map((role) => ({ role })),
    );
  const pki = openPki(place.directory);
  if (pki.nodes.some((node) => node.name === name)) {
    throw refused(
      `${name} already has a certificate`,
      `to renew it, run \`koi-setup pki renew ${name}\``,
      `to change its roles, first move ${place.directory}/nodes/${name} out of the way`,
    );
  }
  const node = await addNode(pki, { name, roles, days }, terminal.wall());
  const next = [];
  if (roles.includes('elector') && electors !== undefined && !isListed) {
    const text = `${name} is not in the elector list of ${place.config}: add it there and on every other host`;
    next.push(step(text));
  }
  const daemons = roles
    .filter((role) => role === 'elector' || role === 'runner')
    .map((role) => `koi-${role}`);
  if (daemons.length === 0) {
    const text = `pack the bundle for ${name}, who unpacks it with tar -x and runs koi-admin --config ./koi.yaml`;
    next.push(step(text, pkiCommand(place, 'bundle', name, '--to', `${name}.tar`)));
  } else {
    next.push(step(`copy the bundle to ${name}`, copyCommand(place, name)));
    next.push(step(`then on ${name}`, `systemctl enable --now ${daemons.join(' ')}`));
  }
  const what = `${name} (${roles.join(', ')}) of cluster ${pki.cluster}`;
  return { made: [`created a certificate for ${what}, valid until ${expiryDateOf(node)}`], next };
});

/** The names in the elector list; undefined: there is no configuration. */
async function electorNames(file: string): Promise<readonly string[] | undefined> {
  const { text, empty } = await readClusterText(file);
  return empty ? undefined : parseConfig(text, file, 'x').electors.map(({ name }) => name);
}
