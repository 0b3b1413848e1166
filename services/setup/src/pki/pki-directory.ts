// Reads and writes the directory with a cluster's CA and all certificates, /etc/koi/pki by default:
//
//   ca.pem                       the certificates of the CAs that hosts trust, the newest first
//   ca-KEYID.key                 the key of each CA; the newest CA signs
//   nodes/NODE/host.pem          the certificate of a host or user
//   nodes/NODE/host-KEYID.key    its key; older keys are kept
//
// The name of a key's file is derived from the key. So renaming a new ca.pem or host.pem into place changes certificate
// and key together, and a crash before that leaves only an unused key. Names that start with a dot are ignored.
import { createHash, createPublicKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { type Identity, identitiesOf } from '@koi/lib/base/identity';
import { NAME_PATTERN } from '@koi/lib/base/name-pattern';
import { createFile, draftPathOf, renameDurably, replaceFile } from '@koi/lib/base/replace-file';
import type { WallTime } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import {
  AUTHORITY_LIFETIME,
  type CertifiedKey,
  certifyAuthority,
  clusterOfAuthority,
  issueCertificate,
  makeKey,
  validFor,
} from './certificate-maker.ts';

/** Only the owner may read the directory. */
const DIRECTORY_MODE = 0o700;

/** All users may read the file. */
export const PUBLIC_MODE = 0o644;

/** Only the owner may read the file. */
export const SECRET_MODE = 0o600;

export interface StoredCertificate {
  readonly pem: string;
  readonly x509: X509Certificate;
  /** The path of its key. The file may be missing. */
  readonly keyFile: string;
}

/** A host or a user that has a certificate. */
export interface CertifiedNode extends StoredCertificate {
  readonly name: string;
  readonly identities: readonly Identity[];
}

export interface Pki {
  readonly directory: string;
  readonly cluster: string;
  /** The CAs, the newest first: it signs. */
  readonly authorities: readonly [StoredCertificate, ...StoredCertificate[]];
  /** Hosts and users, sorted by name. */
  readonly nodes: readonly CertifiedNode[];
}

/** Reads the certificates of the CAs, hosts and users in a PKI directory. Throws if it has no CA of koi. */
export function readPki(directory: string): Pki {
  const file = join(directory, 'ca.pem');
  const [newest, ...older] = readAuthorities(file).map((pem) => readCertificate(pem, file, 'ca'));
  const cluster = newest === undefined ? undefined : clusterOfAuthority(newest.x509);
  if (newest === undefined || cluster === undefined) {
    throw refused(`${file} is not a CA certificate created by \`koi-setup pki init\``);
  }
  const folder = join(directory, 'nodes');
  const names = existsSync(folder) ? readdirSync(folder) : [];
  const nodes = names
    .filter((name) => NAME_PATTERN.test(name))
    .toSorted()
    .map((name) => readNode(folder, cluster, name));
  return { directory, cluster, authorities: [newest, ...older], nodes };
}

/** Returns the certificate of the named host or user. Throws if it has none. */
export function nodeOf({ nodes, directory }: Pki, name: string): CertifiedNode {
  const node = nodes.find((one) => one.name === name);
  if (node !== undefined) return node;
  const names = nodes.map((one) => one.name).join(', ');
  throw refused(
    `${name} has no certificate in ${directory}; known names: ${names || 'none'}`,
    `to create one, run \`koi-setup pki issue ${name}\``,
  );
}

function readKeyFile(file: string): string {
  if (existsSync(file)) return readFileSync(file, 'utf8');
  throw refused(`the key ${file} is missing`, 'restore it from a backup');
}

/**
 * Creates a PKI directory with a new CA and certificates for these hosts, and returns its contents. It is built under a
 * temporary name, and renamed when it is complete and `beforeRename` has succeeded.
 */
export async function createPki(
  directory: string,
  { cluster, names }: { readonly cluster: string; readonly names: readonly string[] },
  now: WallTime,
  beforeRename: () => Promise<void>,
): Promise<Pki> {
  // The directory may be a symbolic link.
  const target = existsSync(directory) ? realpathSync(directory) : resolve(directory);
  const made = draftPathOf(target);
  mkdirSync(dirname(target), { recursive: true });
  mkdirSync(made, { mode: DIRECTORY_MODE });
  try {
    const pki = await addAuthority(made, cluster, [], now);
    for (const name of names) await addNode(pki, name, ['elector', 'runner'], now);
    await beforeRename();
    await renameDurably(made, target);
  } finally {
    rmSync(made, { recursive: true, force: true });
  }
  return readPki(directory);
}

/**
 * Makes and stores a CA, which signs from now on. The `older` CA certificates, as PEM, stay trusted. Returns the new
 * contents of the directory.
 */
export async function addAuthority(
  directory: string,
  cluster: string,
  older: readonly string[],
  now: WallTime,
): Promise<Pki> {
  const key = makeKey();
  const certificate = await certifyAuthority(cluster, key, validFor(AUTHORITY_LIFETIME, now));
  await createFile(join(directory, keyName('ca', key)), key, { mode: SECRET_MODE });
  await writeAuthorities(directory, [certificate, ...older]);
  return readPki(directory);
}

/**
 * Gives the newest CA a new certificate if it has less than half of a new one's lifetime left. Its name and key stay,
 * so all certificates that it has signed remain valid. Returns the new contents of the directory.
 */
export async function extendAuthority(pki: Pki, now: WallTime): Promise<Pki> {
  const [newest, ...older] = pki.authorities;
  if (newest.x509.validToDate.getTime() - now > AUTHORITY_LIFETIME / 2) return pki;
  const validity = validFor(AUTHORITY_LIFETIME, now);
  const certificate = await certifyAuthority(pki.cluster, readKeyFile(newest.keyFile), validity);
  await writeAuthorities(pki.directory, [certificate, ...older.map(({ pem }) => pem)]);
  return readPki(pki.directory);
}

/** Writes ca.pem: the CAs that hosts trust, the newest first. */
export async function writeAuthorities(
  directory: string,
  certificates: readonly string[],
): Promise<void> {
  await replaceFile(join(directory, 'ca.pem'), certificates.join(''), { mode: PUBLIC_MODE });
}

type Roles = readonly Identity['role'][];

/** Makes and stores the first key and certificate for a host or a user. Returns the new entry. */
export async function addNode(pki: Pki, name: string, roles: Roles, now: WallTime) {
  const key = makeKey();
  const certificate = await certify(pki, name, roles, key, now);
  const folder = join(pki.directory, 'nodes', name);
  const made = draftPathOf(folder);
  mkdirSync(made, { recursive: true, mode: DIRECTORY_MODE });
  await createFile(join(made, keyName('host', key)), key, { mode: SECRET_MODE });
  await createFile(join(made, 'host.pem'), certificate, { mode: PUBLIC_MODE });
  await renameDurably(made, folder);
  return readNode(dirname(folder), pki.cluster, name);
}

/**
 * Replaces the stored certificate of a host or a user by a new one with the same roles, for the existing key or a new
 * one.
 */
export async function renewNode(pki: Pki, node: CertifiedNode, newKey: boolean, now: WallTime) {
  const folder = dirname(node.keyFile);
  const key = newKey ? makeKey() : readKeyFile(node.keyFile);
  const roles = node.identities.map(({ role }) => role);
  const certificate = await certify(pki, node.name, roles, key, now);
  if (newKey) await createFile(join(folder, keyName('host', key)), key, { mode: SECRET_MODE });
  await replaceFile(join(folder, 'host.pem'), certificate, { mode: PUBLIC_MODE });
}

/** Makes a certificate with the newest CA. Throws if that has expired. */
function certify(pki: Pki, name: string, roles: Roles, key: string, now: WallTime) {
  const [newest] = pki.authorities;
  const end = newest.x509.validToDate.getTime();
  if (end <= now) {
    const text = `the CA expired on ${expiryDateOf(newest)}`;
    throw refused(text, 'to renew it, run `koi-setup pki renew`');
  }
  // A certificate must not be valid for longer than its CA.
  const validity = validFor(end - now, now);
  const authority = { certificate: newest.pem, key: readKeyFile(newest.keyFile) };
  return issueCertificate(authority, { cluster: pki.cluster, name, roles, key, validity });
}

/** Returns the date on which a certificate expires, as YYYY-MM-DD in UTC. */
export function expiryDateOf({ x509 }: StoredCertificate): string {
  return x509.validToDate.toISOString().slice(0, 10);
}

function readNode(nodes: string, cluster: string, name: string): CertifiedNode {
  const file = join(nodes, name, 'host.pem');
  const certificate = readCertificate(readFileSync(file, 'utf8'), file, 'host');
  const { identities } = identitiesOf(certificate.x509, cluster);
  return { name, identities: identities.filter((one) => one.name === name), ...certificate };
}

function readAuthorities(file: string): readonly string[] {
  try {
    const text = readFileSync(file, 'utf8');
    const found = text.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
    return found.map((pem) => `${pem}\n`);
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
    throw refused(
      `there is no CA in ${dirname(file)}: ${file} does not exist`,
      'create one with `koi-setup pki init a b c`, or name another directory with --directory',
    );
  }
}

function readCertificate(pem: string, file: string, kind: KeyKind): StoredCertificate {
  try {
    const x509 = new X509Certificate(pem);
    return { pem, x509, keyFile: join(dirname(file), keyName(kind, x509)) };
  } catch (error) {
    throw refused(`${file} is not a certificate: ${String(error)}`);
  }
}

type KeyKind = 'ca' | 'host';

/** The file name of a key. It contains a hash of the public key, which is also in the certificate. */
function keyName(kind: KeyKind, of: string | X509Certificate): string {
  const key = typeof of === 'string' ? createPublicKey(of) : of.publicKey;
  const bytes = key.export({ format: 'der', type: 'spki' });
  return `${kind}-${createHash('sha256').update(bytes).digest('hex').slice(0, 16)}.key`;
}

/** A host's certificate and key, and the CAs that it trusts, as PEM. */
export interface HostMaterial extends CertifiedKey {
  readonly ca: string;
}

/**
 * Returns a host's certificate, its private key and the trusted CAs from the PKI directory, as PEM. Throws if one is
 * missing.
 */
export function hostMaterial(pki: Pki, name: string): HostMaterial {
  const { pem, keyFile } = nodeOf(pki, name);
  const ca = pki.authorities.map((authority) => authority.pem).join('');
  return { ca, certificate: pem, key: readKeyFile(keyFile) };
}

/** The CA that has signed a certificate; undefined: it is not among these. */
export function authorityOf({ x509 }: CertifiedNode, authorities: readonly StoredCertificate[]) {
  return authorities.find((one) => x509.verify(one.x509.publicKey));
}
