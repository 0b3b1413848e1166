// `koi-setup pki init`: makes a cluster's CA, the certificates of its first hosts, and koi.yaml.
import { existsSync, mkdirSync, readdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { createFile, replaceFile } from '@koi/lib/base/replace-file';
import { hostOf } from '@koi/lib/config/config-address';
import { parseConfig } from '@koi/lib/config/config-file';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { installHostFiles, refuseInstalled } from '../pki/host-files.ts';
import {
  type ResolvedNode,
  readNode,
  requireName,
  resolveNodes,
  type WantedNode,
} from '../pki/node-address.ts';
import { completeClusterText, newClusterText, readClusterText } from '../pki/pki-config.ts';
import {
  createPki,
  deliverKey,
  expiryDateOf,
  nodeOf,
  type Pki,
  PUBLIC_MODE,
} from '../pki/pki-directory.ts';
import {
  copyCommand,
  ownNameAmong,
  type PkiOutcome,
  type PkiPlace,
  pkiCommand,
  pkiRun,
  step,
} from '../pki/pki-session.ts';

interface InitOptions {
  readonly cluster?: string;
  readonly name?: string;
}

interface Plan {
  readonly cluster: string;
  readonly nodes: readonly ResolvedNode[];
  /** This host's name; undefined: it is not in the list. */
  readonly own: string | undefined;
  /** The text of koi.yaml. */
  readonly text: string;
}

/**
 * Runs `koi-setup pki init`: makes the cluster's CA, the first hosts' certificates, and koi.yaml. If this host is one
 * of them, it also installs its key and certificates.
 */
export const run = pkiRun<InitOptions>(async (place, words, options, { terminal }) => {
  const { directory, config } = place;
  refuseExisting(place);
  const folder = dirname(resolve(config));
  // If another koi-setup makes this file now, it is not replaced later.
  const exists = existsSync(config);
  const { text: present, empty } = await readClusterText(config);
  const wanted = words.map(readNode);
  if (options.cluster !== undefined) requireName(options.cluster);
  const plan = empty
    ? await newCluster(config, present, wanted, options)
    : existingCluster(config, present, wanted, options);
  const { cluster, own, text } = plan;
  const names = plan.nodes.map((node) => node.name);
  if (options.name !== undefined && own === undefined) {
    throw misused(`--name ${options.name}: must be one of ${names.join(', ')}`);
  }
  if (own !== undefined) refuseInstalled(folder);
  const now = terminal.wall();
  // koi.yaml comes before the directory, so that an interrupted run can be repeated.
  const pki = await createPki(directory, { cluster, names }, now, async () => {
    if (text === present) return;
    mkdirSync(folder, { recursive: true });
    const write = exists ? replaceFile : createFile;
    await write(config, text, { mode: PUBLIC_MODE });
  });
  if (own !== undefined)
    await deliverKey(pki, own, now, (material) => installHostFiles(folder, material, now));
  return outcomeOf(place, plan, pki, text === present);
});

/** Throws if the directory already has a CA, or other files. */
function refuseExisting(place: PkiPlace): void {
  const { directory } = place;
  if (existsSync(join(directory, 'ca.pem'))) {
    throw refused(
      `${directory} already contains the cluster's CA`,
      'to create a certificate for another host or a user, run `koi-setup pki issue NAME`',
      'to renew the certificates, run `koi-setup pki renew`; add --ca to replace the CA',
      `to install a certificate on this host, run \`${pkiCommand(place, 'bundle', 'NAME')} | tar -x -C /etc/koi\``,
    );
  }
  if (existsSync(directory) && readdirSync(directory).length > 0) {
    throw refused(
      `${directory} is not empty, but contains no ca.pem`,
      'restore ca.pem if it was lost, or name another directory with --directory',
    );
  }
}

/** Returns the plan for a koi.yaml without settings. `before`: that file's present text. */
async function newCluster(
  file: string,
  before: string,
  wanted: readonly WantedNode[],
  { cluster = 'koi', name }: InitOptions,
): Promise<Plan> {
  if (wanted.length === 0) {
    throw misused(
      `no electors were given, and ${file} lists none`,
      'list them, with the preferred leader first: koi-setup pki init a b c',
    );
  }
  const names = wanted.map((node) => node.name);
  const twice = names.find((one, index) => names.indexOf(one) < index);
  if (twice !== undefined) throw misused(`${twice} is listed twice`);
  const nodes = await resolveNodes(wanted);
  const own = ownNameAmong(names, name);
  const text = newClusterText(cluster, own, nodes, before);
  parseConfig(text, file, own ?? 'x');
  return { cluster, nodes, own, text };
}

/** The plan for an existing koi.yaml. Throws if the command line contradicts it. */
function existingCluster(
  file: string,
  present: string,
  wanted: readonly WantedNode[],
  { cluster, name: given }: InitOptions,
): Plan {
  const text = completeClusterText(file, present);
  const config = parseConfig(text, file, given ?? hostname());
  const { electors } = config;
  const isListed = ({ name, address }: WantedNode) =>
    electors.some((one) => one.name === name && (address ?? one.address) === one.address);
  const count = wanted.length || electors.length;
  if (count !== electors.length || !wanted.every(isListed)) {
    throw refused(
      `${file} lists different electors: ${electors.map(({ name, address }) => `${name}=${address}`).join(', ')}`,
      'correct the file, or run `koi-setup pki init` without names to use the electors in the file',
    );
  }
  if (cluster !== undefined && cluster !== config.cluster) {
    throw refused(`--cluster ${cluster}: the cluster is named ${config.cluster} in ${file}`);
  }
  const names = electors.map(({ name }) => name);
  const nodes = electors.map(({ name, address }) => ({ name, address, known: true }));
  return { cluster: config.cluster, nodes, own: ownNameAmong(names, given ?? config.name), text };
}

/** Returns the report for the user: what was made, and what to do next. `kept`: koi.yaml has not changed. */
function outcomeOf(place: PkiPlace, { nodes, own }: Plan, pki: Pki, kept: boolean): PkiOutcome {
  const { directory, config } = place;
  const names = nodes.map(({ name }) => name);
  const copies = nodes
    .filter(({ name }) => name !== own)
    .map(({ name, address, known }) => copyCommand(place, name, known ? name : hostOf(address)));
  const copy = step(`copy the bundles to the ${own === undefined ? '' : 'other '}hosts`, ...copies);
  const backup =
    `keep a backup of ${directory} in a safe place: ` +
    'its keys can be used to impersonate any member of the cluster';
  return {
    made: [
      `created the CA of cluster ${pki.cluster} in ${directory}, valid until ${expiryDateOf(pki.authorities[0])}`,
      `created certificates for ${names.join(', ')}, valid until ${expiryDateOf(nodeOf(pki, names[0] ?? ''))}`,
      kept
        ? `kept ${config} unchanged`
        : `wrote ${config}: ${nodes.map(({ name, address }) => `${name} is ${address}`).join(', ')}`,
      own === undefined
        ? `did not install a certificate here: this host is not ${names.join(' or ')}`
        : `installed ${join(dirname(config), 'tls')}: this host is ${own}`,
    ],
    next: [
      ...(copies.length > 0 ? [copy] : []),
      step('then on each host', 'systemctl enable --now koi-elector koi-runner'),
      step(backup),
    ],
  };
}
