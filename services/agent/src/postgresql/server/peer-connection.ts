// How this host connects to the others as the role koi: the server and its programs by libpq, the agent by its driver.
// Both must accept and refuse the same, or a check would not show what a takeover meets.
import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { type ConnectionOptions, checkServerIdentity } from 'node:tls';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Member } from '../../core/facts/invocation.ts';
import type { PostgresqlSettings } from '../../io/agent-settings.ts';
import { mayAccess } from '../../io/owned-files.ts';
import { Refusal } from '../../io/repeated-probe.ts';
import { quotedValue } from '../core/connection-string.ts';
import { readPeerPassword } from './passfile.ts';
import { codeOf, Session, sessionOptions, TOO_MANY_CONNECTIONS } from './session.ts';
import { libpqHostOf } from './settings.ts';

const CONNECT_MAX: Duration = 2_000;

/** The driver has no code for this. */
const NO_TLS = 'The server does not support SSL connections';

/** A copy may take hours, and must notice within seconds that the other host has died. */
const KEEPALIVES =
  'keepalives_idle=5 keepalives_interval=2 keepalives_count=5 tcp_user_timeout=15000';

/**
 * Quotes a path for a connection string only if necessary. Quoting a plain path would change the strings of running
 * standbys, and make them disconnect.
 */
function pathValue(path: string): string {
  return /[\s\\]/.test(path) ? quotedValue(path) : path;
}

export interface PeerSettings extends PostgresqlSettings {
  readonly version: number;
  /** Whether this host's server has `ssl = on`. */
  readonly offersTls: boolean;
}

/**
 * Whether the login has to be bound to a TLS connection, so that nobody in between can read or change the data. That
 * works with any certificate. A host whose own server has TLS expects it from the others.
 */
function bindsChannel({ tls, offersTls, differs }: PeerSettings): boolean {
  return tls !== 'prefer' || (offersTls && !differs.includes('ssl'));
}

/** Matches the result of `proofOptions` in a connection string. */
export const PROOF_OPTION = / (channel_binding=require|require_auth=scram-sha-256)/;

/** Returns the options with which libpq makes the other server prove that it knows koi's password. */
function proofOptions(settings: PeerSettings): readonly string[] {
  if (bindsChannel(settings)) return ['channel_binding=require'];
  return settings.version >= 16 ? ['require_auth=scram-sha-256'] : [];
}

/** Returns the libpq connection string that logs in as the role koi to the first of these hosts that answers. */
export function conninfoOf(settings: PeerSettings, hosts: readonly Member[]): string {
  const { port, passfile, tls, tlsCa } = settings;
  const addresses = hosts.map(({ address }) => address).join(',');
  const names = hosts.map((host) => libpqHostOf(settings, host)).join(',');
  return [
    tls === 'verify-full' ? `host=${names} hostaddr=${addresses}` : `host=${addresses}`,
    `port=${port} user=koi dbname=postgres passfile=${pathValue(passfile)}`,
    `connect_timeout=${CONNECT_MAX / 1000} sslmode=${tls} gssencmode=disable ${KEEPALIVES}`,
    ...(tlsCa === '' ? [] : [`sslrootcert=${pathValue(tlsCa)}`]),
    ...proofOptions(settings),
  ].join(' ');
}

function tlsOptions(settings: PostgresqlSettings, host: Member): ConnectionOptions {
  const file = settings.tlsCa || join(homedir(), '.postgresql/root.crt');
  if (!mayAccess(file, 'read')) {
    if (!settings.tls.startsWith('verify-')) return { rejectUnauthorized: false };
    throw new Refusal(`postgres cannot read ${file}: specify the CA file in the "tls-ca" setting`);
  }
  // libpq checks the chain in every mode if it has a CA.
  return {
    ca: readFileSync(file),
    checkServerIdentity: (_, certificate) => {
      return settings.tls === 'verify-full'
        ? checkServerIdentity(libpqHostOf(settings, host), certificate)
        : undefined;
    },
  };
}

/**
 * Whether a connection has failed because of TLS. Network errors name a system call, while TLS errors have only a code.
 */
function isTlsFailure(error: unknown): boolean {
  if (messageOf(error) === NO_TLS) return true;
  if (!(error instanceof Error) || codeOf(error) !== undefined || 'syscall' in error) return false;
  return 'code' in error && error.code !== 'ECONNRESET';
}

/**
 * Opens a session with another host's server as the role koi. Rejects with a `Refusal` if trying again will not help,
 * as with a wrong password or certificate.
 */
export async function openPeer(settings: PeerSettings, host: Member): Promise<Session> {
  if (host.address === '') throw new Error('koi does not know its address yet');
  const { password, fault } = readPeerPassword(settings, host);
  if (password === undefined) throw new Refusal(fault);
  const config = {
    host: host.address,
    port: settings.port,
    user: 'koi',
    password,
    options: sessionOptions(settings.version),
    connectionTimeoutMillis: CONNECT_MAX,
    enableChannelBinding: true,
    mechanism: bindsChannel(settings) ? 'SCRAM-SHA-256-PLUS' : 'SCRAM-SHA-256',
  };
  const openWith = (ssl: ConnectionOptions | false) =>
    Session.open({ ...config, ssl }).catch((error) => {
      // This kind of connection is possible even if clients use all others.
      if (codeOf(error) === TOO_MANY_CONNECTIONS)
        return Session.open({ ...config, ssl, replication: 'database' });
      throw error;
    });
  try {
    return await openWith(tlsOptions(settings, host));
  } catch (error) {
    if (!isTlsFailure(error)) throw error;
    if (!bindsChannel(settings)) return await openWith(false);
    if (settings.tls === 'prefer')
      throw new Refusal(
        `${messageOf(error)}, but this host's server has ssl = on, and so koi requires TLS between them. ` +
          'Give ssl the same value on all hosts, or add ssl to the "differs" setting',
      );
    throw new Refusal(
      `${messageOf(error)}. Correct that server's certificate, or the "tls" setting`,
    );
  }
}
