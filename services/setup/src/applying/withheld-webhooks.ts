// Keeps a webhook's address, which is a secret, out of cluster.yaml and out of diffs. A koi.yaml may contain it.
import type { HostSettings } from '../own-host/host-settings.ts';

/** Stands for the address that a host already has. */
const WITHHELD = 'withheld';

function keysWhere(
  { notify }: HostSettings,
  isMeant: (value: unknown) => boolean,
): readonly string[] {
  return ['people', 'webhook'].filter((key) => isMeant(Object(notify)[key]));
}

function withValues(
  settings: HostSettings,
  keys: readonly string[],
  valueAt: (key: string) => unknown,
) {
  if (keys.length === 0) return settings;
  const values = Object.fromEntries(keys.map((key) => [key, valueAt(key)]));
  return { ...settings, notify: { ...Object(settings['notify']), ...values } };
}

/** Returns the keys of `notify` that contain an address, instead of naming a file. */
export function inlineWebhooks(settings: HostSettings): readonly string[] {
  return keysWhere(settings, (value) => /^\s*https?:/i.test(String(value)));
}

/** Returns the keys of `notify` whose address is withheld. */
export function withheldWebhooks(settings: HostSettings): readonly string[] {
  return keysWhere(settings, (value) => value === WITHHELD);
}

export function withoutWebhooks(settings: HostSettings): HostSettings {
  return withValues(settings, inlineWebhooks(settings), () => WITHHELD);
}

/** Returns the `wanted` settings with each withheld address filled in, if `present` has a value for it. */
export function withWebhooksOf(present: HostSettings, wanted: HostSettings): HostSettings {
  const valueAt = (key: string) => Object(present['notify'])[key] ?? WITHHELD;
  return withValues(wanted, withheldWebhooks(wanted), valueAt);
}
