// Asks a host, in one call, for its koi files and the state of its daemons.
import { hash, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { hasCode } from '@koi/lib/base/caught-error';
import { certifiedNames } from '@koi/lib/base/identity';
import type { Config } from '@koi/lib/config/config';
import { ConfigError } from '@koi/lib/config/config-error';
import { parseConfig } from '@koi/lib/config/config-file';
import { parseYaml } from '@koi/lib/config/yaml-parser';
import { HANDED_BACK } from '@koi/lib/services/hand-back';
import { UPGRADE_FILE } from '@koi/lib/services/major-upgrade';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import { signedByAny } from '@koi/lib/tls/tls-files';
import { ask, type Host } from './shell-host.ts';

/** The name of this machine while it is unknown whether it is a member. */
export const THIS_HOST = 'this host';

export const PKI = '/etc/koi/pki';

/**
 * The staging directory for a copy of the CA. It is emptied before each copy, so it has a name that no administrator
 * would choose.
 */
export const PKI_STAGE = `${PKI}.koi-copy`;

/** Exists on the hosts that have the CA, until `replace-ca` has finished. */
export const REPLACED_AUTHORITIES = `${PKI}/replaced.pem`;

/** The remedy if no host has that directory. */
export const LOST_AUTHORITY =
  'restore that directory from your backup. If you have none, ' +
  'see "The CA is lost" in the manual, operation/certificates.md';

/** Exists until a change is complete: of the elector list on the host that began it, of the times on all hosts. */
export const UNFINISHED = '/etc/koi/unfinished-change';

/** Exists on a host that has taken services, until they have been seen to work there. */
export const UNWATCHED = '/etc/koi/unwatched-services';

/** With a service's name after it: exists on each host whose files `copy-config` changes, until all have reloaded. */
export const UNFINISHED_CONFIG = '/etc/koi/unfinished-config-';

/** Exists until a host's next boot. It has a RebootMark. */
export const REBOOT_DUE = '/run/koi-reboot-due';

/** Has the SHA-256 of the package that koi-setup has last installed on a host, and the version that this gave. */
export const INSTALLED = '/var/cache/koi-installed';

/** The shell command that prints each fact. */
const QUESTIONS = {
  hostname: 'uname -n',
  setup: 'command -v koi-setup',
  version: 'koi-setup --version',
  installed: `cat ${INSTALLED}`,
  configText: `cat ${CONFIG_FILE}`,
  trusted: 'cat /etc/koi/tls/ca.pem',
  // A certificate is of no use without its key.
  certificate: 'test -s /etc/koi/tls/host.key && cat /etc/koi/tls/host.pem',
  authority: `cat ${PKI}/ca.pem`,
  unfinished: `cat ${UNFINISHED}`,
  rebootDue: `cat ${REBOOT_DUE}`,
  noteFiles:
    `ls -d ${HANDED_BACK} ${UPGRADE_FILE} ${UNWATCHED} ` +
    `${PKI_STAGE} ${REPLACED_AUTHORITIES} ${PKI}/nodes/*/host.pem ${UNFINISHED_CONFIG}*`,
  units: 'for unit in elector runner; do systemctl -q is-active koi-$unit && echo $unit; done',
  enabled: 'for unit in elector runner; do systemctl -q is-enabled koi-$unit && echo $unit; done',
};

/** Separates the answers. None of the files has this byte. */
const SEPARATOR = '\0';

/** How the message of a failed login begins. The rest is the error of ssh or sudo. */
export const NO_LOGIN = 'cannot log in to';

/** The first login asks no questions, and gives up soon on a host that is off. */
const FIRST_LOGIN = ['-o', 'BatchMode=yes', '-o', 'ConnectTimeout=10'];

/** What a host has printed for each question. */
export type Answers = Readonly<Record<keyof typeof QUESTIONS, string>>;

/** A host's koi files and the state of its daemons, with koi.yaml parsed. */
export type Facts = Answers & {
  /** Undefined: it has no settings yet. */
  readonly config: Config | undefined;
};

/**
 * Logs in to a host, and reads its koi.yaml, certificates, notes and the state of its daemons. Returns an error message
 * instead if the login fails or koi.yaml is invalid.
 */
export async function factsOf(host: Host): Promise<Facts | string> {
  // A workstation is not asked, because that needs sudo.
  if (host.name === THIS_HOST && !mayBeMember()) return factsIn(host.name, answersIn([]));
  const line = Object.values(QUESTIONS).map(
    (question) => `printf '\\000'; { ${question}; } 2>/dev/null`,
  );
  const impatient = { ...host, sshOptions: [...host.sshOptions, ...FIRST_LOGIN] };
  const { succeeded, out, errors } = await ask(impatient, `${line.join('; ')}; true`);
  const answers = out.split(SEPARATOR).slice(1);
  // A forced command may succeed without an answer.
  if (succeeded && answers.length >= line.length) return factsIn(host.name, answersIn(answers));
  const place = ['', host.name].includes(host.destination) ? '' : ` at ${host.destination}`;
  // What a forced command has printed counts more than a banner.
  const why =
    ((answers.length === 0 && out) || errors).trim().split('\n').at(-1) ||
    'the login does not allow running commands';
  return `${NO_LOGIN} ${host.name}${place}: ${why}`;
}

function answersIn(answers: readonly string[]): Answers {
  const entries = Object.keys(QUESTIONS).map((key, index) => [key, answers[index]?.trim() ?? '']);
  return Object.fromEntries(entries);
}

/** Whether this machine has a koi.yaml that has settings or is unreadable. */
function mayBeMember(): boolean {
  try {
    return parseYaml(readFileSync(CONFIG_FILE, 'utf8'), CONFIG_FILE).contents !== null;
  } catch (error) {
    return !hasCode(error, 'ENOENT');
  }
}

/** Returns a host's answers with its koi.yaml parsed, or an error message if that file is invalid. */
export function factsIn(name: string, found: Answers): Facts | string {
  try {
    const isEmpty = parseYaml(found.configText, CONFIG_FILE).contents === null;
    return {
      ...found,
      config: isEmpty ? undefined : parseConfig(found.configText, CONFIG_FILE, found.hostname),
    };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    if (found.trusted === '' && onlyLacksTls(found)) return { ...found, config: undefined };
    return `on ${name}: ${error.message.split('\n')[0]}`;
  }
}

/**
 * Whether koi.yaml would be valid with a section tls. Users may write the file before `init`, which then adds that
 * section.
 */
function onlyLacksTls({ configText, hostname }: Answers): boolean {
  try {
    parseConfig(`${configText}\ntls: insecure\n`, CONFIG_FILE, hostname);
    return true;
  } catch (error) {
    if (error instanceof ConfigError) return false;
    throw error;
  }
}

/** Whether the daemon's systemd unit was active when the host's facts were read. */
export function runs({ units }: Facts, daemon: 'elector' | 'runner'): boolean {
  return units.split('\n').includes(daemon);
}

/** Whether a host has one of the paths in `noteFiles`. */
export function hasPath({ noteFiles }: Facts, path: string): boolean {
  return noteFiles.split('\n').includes(path);
}

/** Whether a host's copy of the CA shows that `replace-ca` has begun, and has not ended. */
export function isReplacingAuthority(facts: Facts): boolean {
  return hasPath(facts, REPLACED_AUTHORITIES);
}

/** The services for which `copy-config` has begun on a host, and has not ended. */
export function unfinishedConfigs({ noteFiles }: Facts): readonly string[] {
  return noteFiles
    .split('\n')
    .filter((path) => path.startsWith(UNFINISHED_CONFIG))
    .map((path) => path.slice(UNFINISHED_CONFIG.length));
}

/** Returns the certificates in a PEM file, each as its bytes. */
export function certificatesIn(pem: string): readonly Buffer[] {
  const bodies = pem.matchAll(/-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----/g);
  return [...bodies].map(([, body = '']) => Buffer.from(body, 'base64'));
}

/** Returns the public key in a certificate, or none if the certificate is damaged. */
function keysIn(certificate: Buffer): readonly Buffer[] {
  try {
    return [new X509Certificate(certificate).publicKey.export({ format: 'der', type: 'spki' })];
  } catch {
    return [];
  }
}

/** A plan compares the same few files many times, and parsing a certificate is slow. */
const FINGERPRINTS = new Map<string, readonly string[]>();

/**
 * Returns the fingerprints of the CAs in a file: those of their certificates, and those of their keys. A CA keeps its
 * key when it is renewed.
 */
export function authoritiesIn(pem: string): readonly string[] {
  return FINGERPRINTS.getOrInsertComputed(pem, () => {
    const certificates = certificatesIn(pem);
    return [...certificates, ...certificates.flatMap(keysIn)].map((bytes) => hash('sha256', bytes));
  });
}

/** Whether the certificate has the role of an elector in this cluster. */
export function mayVote(certificate: string, cluster: string): boolean {
  const { identities } = certifiedNames(
    new X509Certificate(certificate).subjectAltName ?? '',
    cluster,
  );
  return identities.some(({ role }) => role === 'elector');
}

/** Whether one of the CAs in a PEM file has signed a certificate. False if that is missing or damaged. */
export function isSignedByAny(certificate: string, authorities: string): boolean {
  try {
    const signers = certificatesIn(authorities).map((bytes) => new X509Certificate(bytes));
    return signedByAny(new X509Certificate(certificate), signers);
  } catch {
    return false;
  }
}

/** Whether two files of CAs have one in common. */
export function shareAuthority(one: string, other: string): boolean {
  const others = authoritiesIn(other);
  return authoritiesIn(one).some((fingerprint) => others.includes(fingerprint));
}
