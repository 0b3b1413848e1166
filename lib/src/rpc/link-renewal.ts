// Reopens the streams after a change of certificates, one after the other: a daemon that closed all at once would be
// cut off for a moment. If the first one is refused, because others do not trust the new CA yet, the rest stay open
// until it is accepted. Only if a CA is removed are all streams closed that it had allowed.
import { setTimeout as delay } from 'node:timers/promises';
import type { Duration } from '../base/time.ts';
import type { TlsMaterial } from '../tls/tls-files.ts';
import type { TlsReload } from '../tls/tls-reload.ts';
import type { Link } from './link.ts';

/** After a CA was removed, this is how long one stream may take to reopen before the next one is closed. */
const RETIRED_WAIT_MAX: Duration = 5_000;

/** Registers a listener that reconnects the links, one after the other, whenever the certificates change. */
export function renewOnChange(
  tls: Pick<TlsReload, 'current' | 'onChange'> | undefined,
  links: readonly Pick<Link, 'renew'>[],
): void {
  if (tls === undefined) return;
  let trusted = tls.current;
  let last = Promise.resolve();
  tls.onChange((material) => {
    const retired = hasRetired(trusted, material);
    trusted = material;
    if (retired) void renewAll(links, RETIRED_WAIT_MAX);
    else last = last.then(() => renewAll(links));
  });
}

async function renewAll(links: readonly Pick<Link, 'renew'>[], waitMax?: Duration): Promise<void> {
  for (const link of links) {
    const late = waitMax === undefined ? [] : [delay(waitMax, undefined, { ref: false })];
    await Promise.race([link.renew(), ...late]);
  }
}

/** Whether a CA is no longer trusted. */
function hasRetired(before: TlsMaterial, { authorities }: TlsMaterial): boolean {
  const left = new Set(authorities.map(({ fingerprint256 }) => fingerprint256));
  return before.authorities.some(({ fingerprint256 }) => !left.has(fingerprint256));
}
