// Writes koi.yaml for `koi-setup pki`: makes a new one, adds a missing tls section, or adapts the file to another host.
import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Config } from '@koi/lib/config/config';
import { hostOf, isLoopback } from '@koi/lib/config/config-address';
import { parseConfig, readConfigText } from '@koi/lib/config/config-file';
import { contentIfValid, parseYaml } from '@koi/lib/config/yaml-parser';
import { refused } from '@koi/lib/terminal/command-failure';
import { type Document, isMap, isScalar, type Scalar, stringify, visit } from 'yaml';
import type { ResolvedNode } from './node-address.ts';

/** The TLS files of a host, relative to its koi.yaml. */
export const HOST_FILES = {
  ca: 'tls/ca.pem',
  certificate: 'tls/host.pem',
  key: 'tls/host.key',
} as const;

const TLS_KEYS = Object.entries(HOST_FILES).map(([key, path]) => `${key}: ${path}`);

const TLS_SECTION = `# The certificates by which hosts identify each other, made by \`koi-setup pki\`.
tls:
  ${TLS_KEYS.join('\n  ')}
`;

const NAME_KEYS: ReadonlySet<unknown> = new Set(['cluster', 'name']);

/** Matches the comment in the package's koi.yaml, which says that the file configures nothing, and has an example. */
const PACKAGED_COMMENT =
  /^# The configuration of koi-elector.*\n(#.*\n)+?#.*10\.0\.0\.3:42012.*\n/m;

export interface ClusterFile {
  readonly file: string;
  readonly text: string;
  readonly config: Config;
}

/** Reads the text of a configuration. `empty`: the file does not exist, or has only comments. */
export async function readClusterText(file: string) {
  const text = existsSync(file) ? await readConfigText(file) : '';
  const { contents, errors } = parseYaml(text, file, { schema: 'core' });
  const empty =
    errors.length === 0 && (contents === null || (isScalar(contents) && contents.value === null));
  return { text, empty };
}

/** Reads and parses the koi.yaml of an existing cluster. Throws if it is missing, empty or invalid. */
export async function readClusterFile(file: string): Promise<ClusterFile> {
  const { text, empty } = await readClusterText(file);
  if (!empty) return { file, text, config: parseConfig(text, file, hostname()) };
  throw refused(
    existsSync(file) ? `${file} has no settings` : `${file} does not exist`,
    'run the command on the host where you ran `koi-setup pki init`, or name the file with --config',
  );
}

/**
 * Returns the text of the koi.yaml for a new cluster with these electors. `name` is this host's, if known. `before`:
 * the comments of an existing file, which are kept at the end.
 */
export function newClusterText(
  cluster: string,
  name: string | undefined,
  nodes: readonly ResolvedNode[],
  before: string,
): string {
  // Quotes names that YAML would read as a number or a boolean.
  const scalar = (text: string) => stringify(text).trim();
  const electors = nodes.map(({ name: own, address }, index) => {
    return `  - { name: ${scalar(own)}, address: "${address}", priority: ${nodes.length - index} }`;
  });
  const lines = [
    "# This host's configuration, made by `koi-setup pki init`. koi.yaml(5) describes all settings.",
    '# `koi-admin check-config` checks this file and shows the resulting failover time.',
    `cluster: ${scalar(cluster)}`,
    '',
    "# This host's name. Everything else can be the same on all hosts.",
    `${name === undefined ? '# ' : ''}name: ${scalar(name ?? nodes[0]?.name ?? 'a')}`,
    '',
    '# The elector with the highest priority leads if it can.',
    'electors:',
    ...electors,
    '',
    TLS_SECTION,
  ];
  const made = lines.join('\n');
  const kept = before.replace(PACKAGED_COMMENT, '').trimStart();
  return kept === '' ? made : `${made}\n${kept}`;
}

/**
 * Returns the text of a koi.yaml with a `tls` section: a missing one is appended, without a change to the existing
 * text. Throws if that is impossible, or if the section names other files than koi-setup's.
 */
export function completeClusterText(file: string, text: string): string {
  const present = contentOf(text);
  const tls = present?.['tls'];
  const completed = `${text.trimEnd()}\n\n${TLS_SECTION}`;
  const wanted = { ...present, tls: HOST_FILES };
  if (tls === undefined && isDeepStrictEqual(contentOf(completed), wanted)) return completed;
  if (namesHostFiles(file, tls)) return text;
  const wrong = tls === 'insecure' ? 'tls: insecure' : 'different files in its tls section';
  const section = tls === undefined ? 'no tls section' : wrong;
  throw refused(
    `${file} has ${section}, and koi-setup cannot correct that safely`,
    `write \`tls: { ${TLS_KEYS.join(', ')} }\` there, and run the command again`,
  );
}

/** The content of a configuration; undefined: it has no keys, or is not valid. */
function contentOf(text: string): Readonly<Record<string, unknown>> | undefined {
  const content = contentIfValid(text);
  return typeof content === 'object' && content !== null ? { ...content } : undefined;
}

function namesHostFiles(file: string, tls: unknown): boolean {
  const folder = dirname(resolve(file));
  return Object.entries(HOST_FILES).every(([key, path]) => {
    const written: unknown = Object(tls)[key];
    return typeof written === 'string' && resolve(folder, written) === join(folder, path);
  });
}

/**
 * Adapts this host's koi.yaml for another host or a user, and returns the text: with that name and the TLS files of a
 * bundle, and without this host's own listen addresses, mode and priorities. A reader gets no `notify` section.
 */
export function textForNode(
  { file, text, config }: ClusterFile,
  name: string,
  { isReader = false } = {},
): string {
  // Throws if the configuration names other TLS files.
  const document = parseYaml(completeClusterText(file, text), file, { schema: 'core' });
  const { contents } = document;
  if (!isMap(contents)) throw new Error('a configuration that was read has keys');
  // Otherwise the name 01 would be written as 1.
  visit(document, {
    Pair: (_, { key, value }) => {
      if (!isScalar(key)) return;
      key.value = textOf(key);
      if (isScalar(value) && NAME_KEYS.has(key.value)) value.value = textOf(value);
    },
  });
  if (contents.has('name')) document.set('name', name);
  else {
    const cluster = contents.items.findIndex(({ key }) => isScalar(key) && key.value === 'cluster');
    contents.items.splice(cluster + 1, 0, document.createPair('name', name));
  }
  // Relative paths are right wherever the bundle is unpacked.
  for (const [key, path] of Object.entries(HOST_FILES)) document.setIn(['tls', key], path);
  const place = ['elector', 'listen'];
  const foreign = name !== config.name && !isWildcard(config.elector.listen);
  if (foreign && document.hasIn(place)) document.deleteIn(place);
  if (name !== config.name) removeOwnRole(document, config);
  // Anybody who knows a webhook's address can send messages there.
  if (isReader) document.delete('notify');
  const http = httpAddressFor(name, config);
  if (http === undefined && config.http !== undefined) document.delete('http');
  else if (http !== config.http) document.setIn(['http', 'listen'], http);
  const adapted = document.toString({ lineWidth: 0 });
  // Throws if the daemons would refuse it.
  parseConfig(adapted, file, name);
  return adapted;
}

/**
 * Removes the runner settings that apply only to this host. That includes `differs` on a passive host, where it names
 * the services that the host lacks. Otherwise that list is right for every host.
 */
function removeOwnRole(document: Document, { runner }: Config): void {
  const section = document.get('runner');
  if (!isMap(section)) return;
  for (const key of ['mode', 'priority', 'groups']) section.delete(key);
  if (runner.mode === 'passive') section.delete('differs');
  if (section.items.length === 0) document.delete('runner');
}

/** Whether a listen address is specific to one host: it is set, and is neither a wildcard nor loopback. */
export function isHostSpecificAddress(address: string | undefined): address is string {
  return address !== undefined && !isWildcard(address) && !isLoopback(address);
}

/** Whether an address means all addresses of a host, so that it is right for every host. */
function isWildcard(address: string | undefined): boolean {
  return ['0.0.0.0', '::'].includes(hostOf(address));
}

/**
 * Where another host answers HTTP. If this host does so at its address as an elector, the other one does the same.
 * Undefined: HTTP is off, or that host's address in the same network is not known.
 */
function httpAddressFor(name: string, config: Config): string | undefined {
  const { http, electors } = config;
  if (name === config.name || !isHostSpecificAddress(http)) return http;
  const [own, other] = [config.name, name].map(
    (host) => electors.find((elector) => elector.name === host)?.address,
  );
  if (other === undefined || hostOf(own) !== hostOf(http)) return undefined;
  return `${other.slice(0, other.lastIndexOf(':'))}${http.slice(http.lastIndexOf(':'))}`;
}

/** The text of a name as typed, even if YAML reads it as a number or a boolean. */
function textOf({ value, source }: Scalar): unknown {
  return typeof value === 'string' ? value : (source ?? value);
}
