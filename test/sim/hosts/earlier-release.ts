// Makes an elector behave as one of a release without suspensions and restarts in place: it drops their fields from all
// that it receives and sends, as protobuf does with unknown fields.

const UNKNOWN: ReadonlySet<string> = new Set([
  'suspended',
  'resumableFrom',
  'promotedIn',
  'contained',
  'restarts',
  'restartOrder',
  'restartOrders',
  'noSuspension',
  'homes',
  'boot',
  'masterBoot',
  'awaitsStatus',
]);

/** Returns the same object if it has none of these fields, since charters are compared by identity. */
export function withoutNewFields<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([key, part]) => {
    // The orders for proxies have an older field of this name.
    const isUnknown = UNKNOWN.has(key) || (key === 'restarting' && 'promotable' in value);
    if (isUnknown) return [key, undefined] as const;
    return [key, key === 'decisions' ? part : withoutNewFields(part)] as const;
  });
  if (entries.every(([key, part]) => part === value[key as keyof Value])) return value;
  const copy = Array.isArray(value) ? entries.map(([, part]) => part) : Object.fromEntries(entries);
  return copy as Value;
}
