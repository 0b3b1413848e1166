// Reads and writes the directory with a cluster's CA and all certificates, /etc/koi/pki by default:
//
//   ca.pem                       the certificates of the CAs that hosts trust, the newest first
//   ca-KEYID.key                 the key of each CA; the newest CA signs
//   replaced.pem                 the CAs that an unfinished `replace-ca` replaces
//   nodes/NODE/host.pem          the latest certificate of a host or user
//   nodes/NODE/earlier.pem       its certificates for other keys, which a machine may still have
//   nodes/NODE/days              the lifetime that was asked for a user's certificates, if any
//
// The name of a key's file is derived from the key. So renaming a new ca.pem into place changes certificate and key
// together, and a crash before that leaves only an unused key. Names that start with a dot are ignored.
//
// The keys of hosts and users are never stored here: each bundle gets a new one. Until its first bundle, a node has a
// certificate for a key that nobody has, which only records its roles and its CA. Releases up to 0.4.0 stored those
// keys as nodes/NODE/host-KEYID.key.
import { createHash, createPublicKey, X509Certificate } from 'node:crypto';
import {
  existsSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { type Identity, identitiesOf, isPerson } from '@koi/lib/base/identity';
import { NAME_PATTERN } from '@koi/lib/base/name-pattern';
import { createFile, draftPathOf, renameDurably, replaceFile } from '@koi/lib/base/replace-file';
import type { Duration, WallTime } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import { DAY } from '@koi/lib/tls/certificate-expiry';
import {
  AUTHORITY_LIFETIME,
  type CertifiedKey,
  certifyAuthority,
  clusterOfAuthority,
  issueCertificate,
  makeKey,
  PERSON_LIFETIME,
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
}

export interface Authority extends StoredCertificate {
  /** The path of its key. The file may be missing. */
  readonly keyFile: string;
}

/** A host or a user that has a certificate. */
export interface CertifiedNode extends StoredCertificate {
  readonly name: string;
  readonly identities: readonly Identity[];
  /** The lifetime that was asked for a user's certificates. Undefined: the default. */
  readonly days: number | undefined;
}

export interface Pki {
  readonly directory: string;
  readonly cluster: string;
  /** The CAs, the newest first: it signs. */
  readonly authorities: readonly [Authority, ...Authority[]];
  /** Hosts and users, sorted by name. */
  readonly nodes: readonly CertifiedNode[];
}

/** Reads the certificates of the CAs, hosts and users in a PKI directory. Throws if it has no CA of koi. */
export function readPki(directory: string): Pki {
  const file = join(directory, 'ca.pem');
  const [newest, ...older] = readAuthorities(file);
  const cluster = newest === undefined ? undefined : clusterOfAuthority(newest.x509);
  if (newest === undefined || cluster === undefined) {
    throw refused(`${file} is not a CA certificate created by \`koi-setup pki init\``);
  }
  const folder = join(directory, 'nodes');
  const names = existsSync(folder) ? readdirSync(folder) : [];
  const nodes = names
    .filter((name) => NAME_PATTERN.test(name) && existsSync(join(folder, name, 'host.pem')))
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

export function readKeyFile(file: string): string {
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
    for (const name of names) await addNode(pki, { name, roles: ['elector', 'runner'] }, now);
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
  await createFile(join(directory, keyName(key)), key, { mode: SECRET_MODE });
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

/** Whom a certificate is for. */
interface Owner {
  readonly name: string;
  readonly roles: readonly Identity['role'][];
  readonly days?: number | undefined;
}

function ownerOf({ name, identities, days }: CertifiedNode): Owner {
  return { name, roles: identities.map(({ role }) => role), days };
}

/** Registers a host or a user, whose first bundle will have its key. Returns the new entry. */
export async function addNode(pki: Pki, owner: Owner, now: WallTime) {
  const certificate = await certify(pki, pki.authorities[0], owner, makeKey(), now);
  const folder = join(pki.directory, 'nodes', owner.name);
  const made = draftPathOf(folder);
  mkdirSync(made, { recursive: true, mode: DIRECTORY_MODE });
  await storeNode(made, certificate, owner.days);
  await renameDurably(made, folder);
  return readNode(dirname(folder), pki.cluster, owner.name);
}

/**
 * Replaces the stored certificate of a host or a user by one from the newest CA, with the same roles. A CA never signs
 * a key that it has not signed before, since that key may be the reason why the older CA is being replaced.
 */
export async function renewNode(
  pki: Pki,
  node: CertifiedNode,
  { newKey, days = node.days }: { readonly newKey: boolean; readonly days?: number | undefined },
  now: WallTime,
): Promise<void> {
  const [newest] = pki.authorities;
  const keepsKey = !newKey && authorityOf(node, [newest]) !== undefined;
  const key = keepsKey ? node.x509.publicKey.export({ format: 'pem', type: 'spki' }) : makeKey();
  const certificate = await certify(pki, newest, { ...ownerOf(node), days }, key, now);
  if (!keepsKey) await keepEarlier(pki, node);
  await storeNode(join(pki.directory, 'nodes', node.name), certificate, days);
}

/**
 * Keeps the present certificate of a host before it gets one for another key. The new key may never reach that machine,
 * and koi has to know the old one to exclude it (P14).
 */
async function keepEarlier({ directory, authorities }: Pki, node: CertifiedNode): Promise<void> {
  if (isPerson(node.identities)) return;
  const file = join(directory, 'nodes', node.name, 'earlier.pem');
  const all = [...(existsSync(file) ? readAuthorities(file) : []), node];
  const valid = all.filter((one) => authorityOf(one, authorities) !== undefined);
  await replaceFile(file, valid.map(({ pem }) => pem).join(''), { mode: PUBLIC_MODE });
}

async function storeNode(folder: string, certificate: string, days?: number): Promise<void> {
  if (days !== undefined)
    await replaceFile(join(folder, 'days'), `${days}\n`, { mode: PUBLIC_MODE });
  await replaceFile(join(folder, 'host.pem'), certificate, { mode: PUBLIC_MODE });
}

/** Deletes the keys of hosts and users that an earlier release has stored, also in entries that were moved aside. */
export function dropStoredKeys(directory: string): void {
  const patterns = ['nodes/*/host-*.key', 'nodes/.*/host-*.key'];
  for (const file of globSync(patterns, { cwd: directory }))
    rmSync(join(directory, file), { force: true });
}

/** Makes a certificate with this CA. Throws if that has expired. */
function certify(pki: Pki, signer: Authority, owner: Owner, key: string, now: WallTime) {
  const end = signer.x509.validToDate.getTime();
  if (end <= now) {
    const text = `the CA expired on ${expiryDateOf(signer)}`;
    throw refused(text, 'to renew it, run `koi-setup pki renew`');
  }
  // A certificate must not be valid for longer than its CA.
  const validity = validFor(Math.min(lifetimeOf(owner), end - now), now);
  const authority = { certificate: signer.pem, key: readKeyFile(signer.keyFile) };
  const { name, roles } = owner;
  return issueCertificate(authority, { cluster: pki.cluster, name, roles, key, validity });
}

function lifetimeOf({ roles, days }: Owner): Duration {
  if (!isPerson(roles.map((role) => ({ role })))) return AUTHORITY_LIFETIME;
  return days === undefined ? PERSON_LIFETIME : days * DAY;
}

/** Returns the date on which a certificate expires, as YYYY-MM-DD in UTC. */
export function expiryDateOf({ x509 }: StoredCertificate): string {
  return x509.validToDate.toISOString().slice(0, 10);
}

function readNode(nodes: string, cluster: string, name: string): CertifiedNode {
  const file = join(nodes, name, 'host.pem');
  const certificate = readCertificate(readFileSync(file, 'utf8'), file);
  const identities = identitiesOf(certificate.x509, cluster).identities.filter(
    (one) => one.name === name,
  );
  return { name, identities, days: readDays(join(nodes, name, 'days')), ...certificate };
}

function readDays(file: string): number | undefined {
  if (!existsSync(file)) return undefined;
  const text = readFileSync(file, 'utf8').trim();
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw refused(`${file} does not contain a number of days`, 'correct the file, or remove it');
}

/** Reads the CAs in a file of the PKI directory. Throws if the file does not exist. */
export function readAuthorities(file: string): readonly Authority[] {
  try {
    const text = readFileSync(file, 'utf8');
    const found = text.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
    return found
      .map((pem) => readCertificate(`${pem}\n`, file))
      .map((one) => ({ ...one, keyFile: join(dirname(file), keyName(one.x509)) }));
  } catch (error) {
    if (!hasCode(error, 'ENOENT')) throw error;
    throw refused(
      `there is no CA in ${dirname(file)}: ${file} does not exist`,
      'create one with `koi-setup pki init a b c`, or name another directory with --directory',
    );
  }
}

function readCertificate(pem: string, file: string): StoredCertificate {
  try {
    return { pem, x509: new X509Certificate(pem) };
  } catch (error) {
    throw refused(`${file} is not a certificate: ${String(error)}`);
  }
}

/** The file name of a CA's key. It contains a hash of the public key, which is also in the certificate. */
function keyName(of: string | X509Certificate): string {
  const key = typeof of === 'string' ? createPublicKey(of) : of.publicKey;
  const bytes = key.export({ format: 'der', type: 'spki' });
  return `ca-${createHash('sha256').update(bytes).digest('hex').slice(0, 16)}.key`;
}

/** A host's certificate and key, and the CAs that it trusts, as PEM. */
export interface HostMaterial extends CertifiedKey {
  readonly ca: string;
}

/**
 * Makes a new key and its certificate for a host or a user, passes them to `deliver`, and then stores the certificate.
 * The CA of the previous certificate signs, because the hosts may not trust a newer one yet. Returns the new entry.
 */
export async function deliverKey(
  pki: Pki,
  name: string,
  now: WallTime,
  deliver: (material: HostMaterial) => void | Promise<void>,
): Promise<CertifiedNode> {
  const node = nodeOf(pki, name);
  const signer = authorityOf(node, pki.authorities);
  if (signer === undefined) {
    throw refused(
      `${name} was locked out when the CA was replaced`,
      `if ${name} should have access again, run \`koi-setup pki renew ${name}\` first`,
    );
  }
  const key = makeKey();
  const certificate = await certify(pki, signer, ownerOf(node), key, now);
  await deliver({ ca: pki.authorities.map(({ pem }) => pem).join(''), certificate, key });
  const nodes = join(pki.directory, 'nodes');
  await keepEarlier(pki, node);
  await storeNode(join(nodes, name), certificate);
  return readNode(nodes, pki.cluster, name);
}

/** The CA that has signed a certificate; undefined: it is not among these. */
export function authorityOf({ x509 }: StoredCertificate, authorities: readonly Authority[]) {
  return authorities.find((one) => x509.verify(one.x509.publicKey));
}

/** Reads a PKI directory for a command that changes it, and deletes the keys that an earlier release has left there. */
export function openPki(directory: string): Pki {
  const pki = readPki(directory);
  dropStoredKeys(directory);
  return pki;
}
