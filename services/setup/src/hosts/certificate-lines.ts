// The actions on certificates and on the CA's directory, and their shell commands.
import { PKI, PKI_STAGE } from './host-facts.ts';
import { requestLine } from './host-request.ts';
import { type Host, inTurn, on, words } from './shell-host.ts';

/** `host`: where the work is done. */
type On<Kind extends string, Fields = unknown> = Readonly<{ kind: Kind; host: Host } & Fields>;

export type CertificateAction =
  | On<'issue-certificate', { name: string; votes: boolean }>
  /** Moves the entry of `name` to the newest CA. Its next bundle has a new key, also with an earlier release. */
  | On<'renew-certificate', { name: string }>
  /** Deletes the entry of `name` from the CA's directory. */
  | On<'forget-certificate', { name: string }>
  | On<'copy-bundle', { from: Host; withConfig: boolean }>
  | On<'renew-all'>
  /**
   * Gives a running host the trusted CAs, the latest certificate for its present key, or a new key with its
   * certificate. A power cut leaves each file whole.
   */
  | On<'replace-tls', { from: Host; part: 'authorities' | 'certificate' | 'key' }>
  /** Starts those of koi's daemons that have given up, for example because their key did not fit their certificate. */
  | On<'start-failed'>
  /** Adds the files of the CA's directory to any that the host has. Newer entries of the host stay. */
  | On<'copy-authority', { from: Host }>
  /** Deletes the CA's directory. */
  | On<'drop-authority'>;

export const CERTIFICATE = '/etc/koi/tls/host.pem';

/** The staging directory for a host's TLS files. Like `PKI_STAGE`, it is emptied before each copy. */
const TLS_STAGE = '/etc/koi/tls.koi-copy';

/** tar and the shell leave their files in the cache, and after a power cut such files are empty. */
export const SYNC = 'sync -f /etc/koi';

/** The certificate gets its name last, so a host that has it has the whole bundle. */
export const UNPACK_BUNDLE = inTurn(
  'tar -x -C /etc/koi --transform s/host.pem/host.pem.new/',
  SYNC,
  `mv ${CERTIFICATE}.new ${CERTIFICATE}`,
  SYNC,
);

/** Releases up to 0.4.0 lack this command, and exit with code 2. They need the keys until their upgrade. */
const DROP_KEYS = '{ koi-setup drop-keys || [ $? = 2 ]; }';

/** Moves one staged file into place, unless it belongs to an entry that was changed later on this host. */
const PLACE_FILE = inTurn(
  `case $file in ./nodes/*) ! [ "${PKI}/$file" -nt "$file" ] || continue; esac`,
  `mkdir -p "${PKI}/\${file%/*}"`,
  `mv "$file" "${PKI}/$file"`,
);

/** A host counts as having the CA once it has ca.pem, so that file comes last. */
const PLACE_AUTHORITY = inTurn(
  SYNC,
  'umask 077',
  `mkdir -p ${PKI}`,
  `cd ${PKI_STAGE}`,
  `find . -type f ! -path ./ca.pem | while read -r file; do ${PLACE_FILE} || exit; done`,
  DROP_KEYS,
  SYNC,
  `mv ca.pem ${PKI}/`,
  `cd / && rm -r ${PKI_STAGE}`,
  SYNC,
);

type Lines = {
  readonly [Kind in CertificateAction['kind']]: (
    action: CertificateAction & { kind: Kind },
  ) => string;
};

export const CERTIFICATE_LINES: Lines = {
  'issue-certificate'({ host, name, votes }) {
    const roles = votes ? ['--runner', '--elector'] : ['--runner'];
    return on(host, inTurn(forgetting(name), words('koi-setup', 'pki', 'issue', name, ...roles)));
  },
  'renew-certificate': ({ host, name }) =>
    requestLine({ host, command: ['pki', 'renew', name, '--new-key'] }),
  'forget-certificate': ({ host, name }) => on(host, inTurn(forgetting(name), DROP_KEYS, SYNC)),
  'copy-bundle'({ host, from, withConfig }) {
    // With an old certificate and the new koi.yaml, the host would seem complete.
    const unpack = inTurn(...(withConfig ? [`rm -f ${CERTIFICATE}`] : []), UNPACK_BUNDLE);
    return `${bundling(from, host, withConfig)} | ${on(host, unpack)}`;
  },
  'renew-all': ({ host }) => on(host, inTurn('koi-setup pki renew >/dev/null', SYNC)),
  'replace-tls'({ host, from, part }) {
    const packing = (folder: string, file: string) =>
      on(from, words('tar', '-c', '-C', folder, file));
    const { pack, files } = {
      authorities: { pack: packing(PKI, 'ca.pem'), files: ['ca.pem'] },
      certificate: { pack: packing(`${PKI}/nodes/${host.name}`, 'host.pem'), files: ['host.pem'] },
      // The certificate comes last: a host that still has the old one gets another key when the command is repeated.
      key: { pack: bundling(from, host, false), files: ['tls/host.key', 'tls/host.pem'] },
    }[part];
    const unpack = inTurn(
      `rm -rf ${TLS_STAGE}`,
      `mkdir -m 700 ${TLS_STAGE}`,
      `tar -x -C ${TLS_STAGE}`,
      SYNC,
      words('mv', ...files.map((file) => `${TLS_STAGE}/${file}`), '/etc/koi/tls/'),
      `rm -r ${TLS_STAGE}`,
      SYNC,
    );
    return `${pack} | ${on(host, unpack)}`;
  },
  'start-failed': ({ host }) =>
    on(
      host,
      'for unit in koi-elector koi-runner; do ' +
        '! systemctl -q is-failed $unit || systemctl start --no-block $unit || exit; done',
    ),
  'copy-authority'({ host, from }) {
    const unpack = inTurn(
      `rm -rf ${PKI_STAGE}`,
      `mkdir -m 700 ${PKI_STAGE}`,
      `tar -x -p -C ${PKI_STAGE}`,
    );
    // tar does not notice if its input ends between two files. Only the pipeline's exit code shows that all have
    // arrived.
    return inTurn(
      `${on(from, `tar -c -C ${PKI} .`)} | ${on(host, unpack)}`,
      on(host, PLACE_AUTHORITY),
    );
  },
  // A directory that is half deleted must not pass for the CA.
  'drop-authority': ({ host }) =>
    on(
      host,
      inTurn(
        `rm -rf ${PKI_STAGE}`,
        `{ ! test -e ${PKI} || mv ${PKI} ${PKI_STAGE}; }`,
        `rm -rf ${PKI_STAGE}`,
        SYNC,
      ),
    ),
};

function bundling(from: Host, { name }: Host, withConfig: boolean): string {
  const command = ['pki', 'bundle', name, ...(withConfig ? [] : ['--tls-only'])];
  return requestLine({ host: from, command });
}

function forgetting(name: string): string {
  return words('rm', '-rf', `${PKI}/nodes/${name}`);
}
