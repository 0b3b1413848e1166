// Relates the short and the long name of a host, such as pg-1 and pg-1.example.com.

function isShortFor(short: string, name: string): boolean {
  return name.startsWith(`${short}.`);
}

/**
 * Expands a short host name, such as pg-1, to the long one in `names`, such as pg-1.example.com. Returns `typed`
 * unchanged if it is in `names` itself, or is short for none or several of them.
 */
export function fullName(typed: string, names: readonly string[]): string {
  const [only, ...others] = new Set(names.filter((name) => isShortFor(typed, name)));
  return only === undefined || others.length > 0 || names.includes(typed) ? typed : only;
}

/** Returns the host names in `names` that equal `written`, ignoring case and a domain that one of the two omits. */
export function otherForms(written: string, names: readonly string[]): readonly string[] {
  const one = written.toLowerCase();
  return names.filter((name) => {
    const other = name.toLowerCase();
    return one === other || isShortFor(one, other) || isShortFor(other, one);
  });
}
