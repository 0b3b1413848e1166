// `koi-setup replace-ca-step REQUEST` and `koi-setup drop-keys`: this host's part in changes of the certificates.
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Config } from '@koi/lib/config/config';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import {
  beginReplacement,
  endReplacement,
  peopleAffected,
  retireReplaced,
} from '../pki/ca-replacement.ts';
import { dropStoredKeys, openPki, readAuthorities, readPki } from '../pki/pki-directory.ts';
import { PKI_DIRECTORY } from '../pki/pki-session.ts';
import { loadingOf, whyNotLockedOut } from './certificate-trials.ts';
import { type ReplacementAnswer, ReplacementRequest } from './replacement-request.ts';

/** Deletes the keys of hosts and users that an earlier release has stored in the CA's directory. */
export const dropKeys: Run = async () => void dropStoredKeys(PKI_DIRECTORY);

/** Takes one step of `replace-ca`, and prints the answer as JSON. */
export const run: Run = async (session, [json = '']) => {
  const request = parseMessage(ReplacementRequest, json, 'the request', misused);
  session.terminal.out(`${JSON.stringify((await answer(session, request)) ?? {})}\n`);
};

async function answer(
  session: CommandRun,
  request: ReplacementRequest,
): Promise<ReplacementAnswer | undefined> {
  const now = session.terminal.wall();
  switch (request.step) {
    case 'list-people':
      return { people: peopleAffected(readPki(PKI_DIRECTORY)) };
    case 'begin':
      return void (await beginReplacement(openPki(PKI_DIRECTORY), now));
    case 'ask-trust':
    case 'ask-daemons':
      return await askDaemons(await readConfig(session), request.step === 'ask-trust');
    case 'retire':
      return void (await retireReplaced(openPki(PKI_DIRECTORY)));
    case 'try-elector':
      return { missing: await whyNotLockedOut(readPki(PKI_DIRECTORY), request, now) };
    case 'end':
      return void endReplacement(openPki(PKI_DIRECTORY));
  }
}

/**
 * Finds out whether the daemons that run here use the present TLS files. Throws if one of them cannot tell.
 * `onlyTrust`: only the trusted CAs count, since an interrupted run may have left a key without its certificate.
 */
async function askDaemons(config: Config, onlyTrust: boolean): Promise<ReplacementAnswer> {
  const { name, tls } = config;
  if (typeof tls === 'string') throw refused('this host does not use certificates');
  const fingerprintsIn = (file: string) =>
    readAuthorities(file).map(({ x509 }) => x509.fingerprint256);
  const wanted = {
    authorities: fingerprintsIn(tls.ca),
    certificate: onlyTrust
      ? undefined
      : new X509Certificate(readFileSync(tls.certificate)).fingerprint256,
  };
  for (const daemon of ['elector', 'runner'] as const) {
    const subject = `koi-${daemon} on ${name}`;
    const loading = await loadingOf(config[daemon].socket, wanted);
    if (loading === 'outdated')
      throw refused(
        `${subject} is still running an earlier release of koi`,
        `restart it with \`systemctl restart koi-${daemon}\``,
      );
    if (loading === 'silent') return { missing: `${subject} does not answer` };
    if (loading === 'previous')
      return {
        missing: `${subject} has not loaded the new files yet. If it cannot, \`journalctl -u koi-${daemon}\` shows why`,
      };
  }
  return {};
}
