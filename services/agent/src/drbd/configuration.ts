// Generates DRBD's configuration for a volume. Each service has a file of its own, outside /etc/drbd.d.
import { createHmac } from 'node:crypto';
import { isIPv6 } from 'node:net';
import { quotePath } from '@koi/lib/base/quote-path';
import { resourceOf } from '@koi/lib/services/drbd-volume';
import type { DrbdSettings } from '../io/agent-settings.ts';

/** How the two hosts reach and recognise each other. */
export interface Link {
  readonly own: string;
  readonly peer: string;
  readonly peerName: string;
  /** A new port takes effect with the next connection, so that neither host needs a restart before the other. */
  readonly port: number;
  readonly secret: string;
}

/** DRBD wants addresses even for a resource that does not connect. */
export const NO_LINK: Link = {
  own: '127.0.0.1',
  peer: '127.0.0.2',
  peerName: '',
  port: 7_788,
  secret: 'none',
};

/**
 * V5: returns the shared secret for one generation of the data, so that only a standby that has read the invitation can
 * connect. DRBD accepts connections from any address, so the secret also depends on the names of the two hosts.
 */
export function secretOf(password: string, { volume, hosts }: DrbdSettings, generation: string) {
  const terms = [volume, generation, ...hosts.toSorted()].join(' ');
  return createHmac('sha256', password).update(terms).digest('hex').slice(0, 48);
}

/** Returns an address with its family, as two words. */
export function endpointOf(address: string, port: number): readonly [string, string] {
  return isIPv6(address) ? ['ipv6', `[${address}]:${port}`] : ['ipv4', `${address}:${port}`];
}

function quoted(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&')}"`;
}

/**
 * Returns the text of the resource's configuration file. DRBD drops a silent peer after two seconds, and a peer whose
 * disk hangs after nine. The rate limits let a resync use a fast link, but yield to the application. `_this_host`
 * matches any host name: otherwise drbdadm would stop running the handlers if the host were renamed.
 */
export function configurationText(
  { volume, device, minor }: DrbdSettings,
  { own, peer, port, secret }: Link,
  handler: string,
): string {
  const call = (event: string) => quoted(`/bin/bash ${quotePath(handler)} ${minor} ${event}`);
  return `# Written by koi, which also starts and stops this resource.
global { usage-count no; }
resource ${resourceOf(volume)} {
  device minor ${minor};
  disk ${quoted(device)};
  meta-disk internal;
  net {
    protocol C;
    cram-hmac-alg sha256; shared-secret ${quoted(secret)};
    csums-alg sha256; verify-alg sha256;
    ping-int 1; ping-timeout 10; connect-int 1; timeout 9; ko-count 10;
    max-buffers 8000;
  }
  disk {
    fencing resource-and-stonith;
    on-io-error call-local-io-error;
    c-fill-target 2M; c-min-rate 10M; c-max-rate 1000M;
  }
  handlers {
    fence-peer ${call('fence-peer')};
    local-io-error ${call('local-io-error')};
    before-resync-target ${call('before-resync-target')};
  }
  on "_this_host" { address ${endpointOf(own, port).join(' ')}; }
  on koi-peer { address ${endpointOf(peer, port).join(' ')}; }
}
`;
}
