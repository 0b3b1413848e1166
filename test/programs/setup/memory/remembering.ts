// Thousands of runs read and write the same few texts of YAML, which would take most of their time.

/** Calls a pure function only once for the same arguments. */
export function remembering<Args extends readonly unknown[], Result>(
  compute: (...args: Args) => Result,
): (...args: Args) => Result {
  const known = new Map<unknown, { readonly result: Result }>();
  return (...args) => {
    const key = args.length === 1 && typeof args[0] === 'string' ? args[0] : JSON.stringify(args);
    const found = known.get(key) ?? { result: compute(...args) };
    known.set(key, found);
    return found.result;
  };
}
