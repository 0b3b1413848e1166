// Compares how much data services have. A status reports this as whole numbers with dots between them, the most
// important one first: for example the timeline of a database and its position there.

const DATA = /^\d{1,19}(?:\.\d{1,19}){0,7}$/;

/** Whether a text is a valid position in a service's data: one to eight whole numbers with dots between them. */
export function isServiceData(text: string): boolean {
  return DATA.test(text);
}

/**
 * Compares two data positions such as `3.1200`, number by number. Returns 1 if the first has more data, -1 if the
 * second has, and 0 if they are equal. A service that reports nothing ('') has the least.
 */
export function compareServiceData(one: string, other: string): number {
  const mine = numbersOf(one);
  const its = numbersOf(other);
  for (let at = 0; at < Math.max(mine.length, its.length); at += 1) {
    const difference = (mine[at] ?? -1n) - (its[at] ?? -1n);
    if (difference !== 0n) return difference > 0n ? 1 : -1;
  }
  return 0;
}

function numbersOf(text: string): readonly bigint[] {
  return text === '' ? [] : text.split('.').map(BigInt);
}
