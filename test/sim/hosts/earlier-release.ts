// Makes an elector behave as one of a release without suspensions: it drops their fields from all that it receives and
// sends, as protobuf does with unknown fields.

const UNKNOWN: ReadonlySet<string> = new Set(['suspended', 'resumableFrom', 'promotedIn']);

/** Returns the same object if it has none of these fields, since charters are compared by identity. */
export function withoutSuspensions<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([key, part]) => {
    if (UNKNOWN.has(key)) return [key, undefined] as const;
    return [key, key === 'decisions' ? part : withoutSuspensions(part)] as const;
  });
  if (entries.every(([key, part]) => part === value[key as keyof Value])) return value;
  const copy = Array.isArray(value) ? entries.map(([, part]) => part) : Object.fromEntries(entries);
  return copy as Value;
}
