// Serves koi.local.v1, with which koi-admin asks a single daemon about itself. Both daemons offer it on their own
// sockets.
import { formatIdentity } from '../base/identity.ts';
import type { Clock, Duration, Instant } from '../base/time.ts';
import { BUILD } from '../base/version.ts';
import { ConfigError } from '../config/config-error.ts';
import { koiError } from '../rpc/errors.ts';
import type { Link } from '../rpc/link.ts';
import { countToWire, durationToWire, optional, wallToWire } from '../rpc/wire-value.ts';
import type { RefusalLog } from '../server/refusal-log.ts';
import type { TlsReload } from '../tls/tls-reload.ts';
import type { ConfigReload } from './config-reload.ts';

type LinkStanding = Pick<Link, 'open' | 'openedAt' | 'lastHeard'> & { readonly peer: string };

export interface LocalOptions {
  readonly name: string;
  readonly reload: Pick<ConfigReload, 'file' | 'readAt' | 'reload'>;
  readonly clock: Clock;
  readonly links: readonly LinkStanding[];
  /** The greatest lateness of the loop at a deadline within the last minute. */
  readonly lag: () => Duration;
  readonly tls: Pick<TlsReload, 'current'> | undefined;
  readonly refusals: Pick<RefusalLog, 'counts'>;
}

/**
 * Returns the handlers of koi.local.v1: `getLocal` reports this daemon's state, and `reload` rereads its configuration.
 * `own` supplies the fields that only this daemon has.
 */
export function createLocalApi<Own extends object>(
  program: string,
  options: LocalOptions,
  own: () => Own,
) {
  const { name, reload, clock, links, lag, tls, refusals } = options;
  const start = clock.now();
  const ago = (moment: Instant) => durationToWire(clock.now() - moment);
  return {
    getLocal: async () => ({
      program,
      name,
      ...BUILD,
      processId: process.pid,
      uptime: ago(start),
      configuration: reload.file,
      configurationTime: wallToWire(reload.readAt),
      links: links.map(({ peer, open, openedAt, lastHeard }) => ({
        peer,
        open,
        lastHeard: optional(lastHeard, ago),
        openFor: optional(openedAt, ago),
      })),
      loopLag: durationToWire(lag()),
      refusals: refusals.counts().map(({ peer, count, reason, last }) => ({
        peer,
        count: countToWire(count),
        reason,
        lastTime: wallToWire(last),
      })),
      identities: tls?.current.identities.map(formatIdentity) ?? [],
      certificateExpiry: optional(tls?.current.validTo, wallToWire),
      certificateFingerprint: tls?.current.leaf.fingerprint256 ?? '',
      authorityFingerprints: tls?.current.authorities.map((one) => one.fingerprint256) ?? [],
      ...own(),
    }),
    reload: () =>
      reload.reload('reload over the local socket').catch((error) => {
        if (!(error instanceof ConfigError)) throw error;
        throw koiError('CONFIGURATION_INVALID', error.message, error);
      }),
  };
}
