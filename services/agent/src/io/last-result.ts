// The agent reads the same files each second. Their text rarely changes, so it need not parse or hash it again.

/** Wraps a pure function, so that it runs only if its arguments differ from those of the last call. */
export function keepingLastResult<Arguments extends readonly (string | number)[], Result>(
  compute: (...values: Arguments) => Result,
): (...values: Arguments) => Result {
  let last: { readonly values: Arguments; readonly result: Result } | undefined;
  return (...values) => {
    if (last?.values.length !== values.length || last.values.some((one, at) => one !== values[at]))
      last = { values, result: compute(...values) };
    return last.result;
  };
}
