// Makes certificates for tests, with the same code as `koi-setup pki`: valid ones for the nodes of a cluster,
// and one for each kind of fault.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { IdentityRole } from '@koi/lib/base/identity';
import type { Duration } from '@koi/lib/base/time';
import {
  AUTHORITY_LIFETIME,
  type CertifiedKey,
  certifyAuthority,
  issueCertificate,
  makeKey,
  type Validity,
  validFor,
} from '../../../services/setup/src/pki/certificate-maker.ts';

/** The fault of a certificate. Absent: none. */
export type Flaw =
  /** It expired an hour ago. */
  | 'expired'
  /** It becomes valid in an hour. */
  | 'not-yet-valid'
  /** Issued by another CA with the same name, which is in no ca.pem. */
  | 'other-ca'
  /** Issued by the correct CA, but for the cluster `other`. */
  | 'other-cluster';

/** A node for which NODE.pem and NODE.key are written. */
export interface TestNode {
  /** The name of the node, and of its files unless `file` is set. */
  readonly name: string;
  readonly roles: readonly Exclude<IdentityRole, 'root'>[];
  readonly flaw?: Flaw;
  /** The name of the files without extension. So a node can have several certificates. */
  readonly file?: string;
  /** How long the certificate is valid from now on. Absent: 200 days. Not used with a fault in the dates. */
  readonly lifetime?: Duration;
}

/** The paths of a node's files, for `tls` in koi.yaml. */
export interface TestTls {
  readonly ca: string;
  readonly certificate: string;
  readonly key: string;
}

/** The CA and the certificates. */
export interface TestPki {
  readonly ca: string;
  readonly authority: CertifiedKey;
  /** The files of a node, or those with the name in `file`. */
  tlsOf(file: string): TestTls;
  /** Issues a new or another certificate with a new key, optionally with another CA. */
  issue(node: TestNode, authority?: CertifiedKey): Promise<TestTls>;
  /** Makes another CA for this cluster. Nobody trusts it yet. */
  makeAuthority(): Promise<CertifiedKey>;
  /** Writes a new ca.pem, so that only these CAs are trusted. */
  trust(...authorities: readonly CertifiedKey[]): void;
}

const HOUR: Duration = 3_600_000;
const DAY: Duration = 24 * HOUR;

/** Writes ca.pem into a directory, and NODE.pem and NODE.key for every node. */
export async function makeTestPki(
  directory: string,
  cluster: string,
  nodes: readonly TestNode[],
): Promise<TestPki> {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const ca = join(directory, 'ca.pem');
  const makeAuthority = async (): Promise<CertifiedKey> => {
    const key = makeKey();
    const validity = validFor(AUTHORITY_LIFETIME, Date.now());
    return { certificate: await certifyAuthority(cluster, key, validity), key };
  };
  const authority = await makeAuthority();
  const trust = (...authorities: readonly CertifiedKey[]) =>
    writeFileSync(ca, authorities.map(({ certificate }) => certificate).join(''));
  const tlsOf = (file: string): TestTls => ({
    ca,
    certificate: join(directory, `${file}.pem`),
    key: join(directory, `${file}.key`),
  });
  const issue = async (node: TestNode, by = authority): Promise<TestTls> => {
    const key = makeKey();
    const signer = node.flaw === 'other-ca' ? await makeAuthority() : by;
    const certificate = await issueCertificate(signer, {
      cluster: node.flaw === 'other-cluster' ? 'other' : cluster,
      name: node.name,
      roles: node.roles,
      key,
      validity: validityOf(node),
    });
    const files = tlsOf(node.file ?? node.name);
    writeFileSync(files.key, key, { mode: 0o600 });
    writeFileSync(files.certificate, certificate);
    return files;
  };
  trust(authority);
  for (const node of nodes) await issue(node);
  return { ca, authority, tlsOf, issue, makeAuthority, trust };
}

function validityOf({ flaw, lifetime = 200 * DAY }: TestNode): Validity {
  const now = Date.now();
  if (flaw === 'expired') return { from: now - 2 * DAY, until: now - HOUR };
  if (flaw === 'not-yet-valid') return { from: now + HOUR, until: now + DAY };
  return validFor(lifetime, now);
}
