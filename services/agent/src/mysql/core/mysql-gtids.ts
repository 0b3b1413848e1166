// MySQL's GTIDs, such as 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5:8: a server, and the numbers of its transactions.
// They have no order. So each new primary begins with an empty transaction, whose GTID is the cluster's name and the
// epoch.
import { type GtidForm, highest } from './gtid-form.ts';

/** The start of an anchor's UUID: the letters "koi!" in hexadecimal. */
export const ANCHOR_START = '6b6f6921';

type Range = readonly [first: bigint, last: bigint];

/** The ranges of transaction numbers by server, or by server and tag. */
type GtidSet = Map<string, readonly Range[]>;

/** Sorts the ranges, and merges those that overlap or touch. */
function joined(ranges: readonly Range[]): readonly Range[] {
  const result: Range[] = [];
  for (const [first, last] of ranges.toSorted(([one], [other]) => Number(one - other))) {
    const before = result.at(-1);
    if (before === undefined || first > before[1] + 1n) result.push([first, last]);
    else result[result.length - 1] = [before[0], highest([before[1], last])];
  }
  return result;
}

/** Parses a set of GTIDs. Throws on any other text. */
function setIn(list: string): GtidSet {
  const set: GtidSet = new Map();
  for (const entry of list.split(/[,\s]+/).filter((word) => word !== '')) {
    if (!/^[0-9a-f-]{36}(:(\d{1,19}(-\d{1,19})?|[a-z_]\w{0,31}))+$/.test(entry))
      throw new Error('its position is not a set of GTIDs');
    const [server = '', ...parts] = entry.split(':');
    let key = server;
    for (const part of parts) {
      const [first = '', last = first] = part.split('-');
      if (/^\d/.test(part))
        set.set(key, joined([...(set.get(key) ?? []), [BigInt(first), BigInt(last)]]));
      else key = `${server}:${part}`;
    }
  }
  return set;
}

function textOf(set: GtidSet): string {
  const entries = [...set].filter(([, ranges]) => ranges.length > 0);
  return entries
    .map(([key, ranges]) => [key, ...ranges.map((range) => range.join('-'))].join(':'))
    .join();
}

function lastOf(list: string, writer: string): bigint {
  return setIn(list).get(writer)?.at(-1)?.[1] ?? 0n;
}

export const MYSQL_GTIDS: GtidForm = {
  merge(lists, local) {
    const set = setIn(lists.join());
    if (local === undefined) return textOf(set);
    const { writer, after } = local;
    const kept = (set.get(writer) ?? []).filter(([first]) => first <= after);
    return textOf(
      set.set(
        writer,
        kept.map(([first, last]) => [first, last < after ? last : after]),
      ),
    );
  },

  positionOf(list, cluster) {
    const ranges = [...setIn(list).values()].flat();
    return {
      history: Number(lastOf(list, cluster)),
      offset: ranges.reduce((sum, [first, last]) => sum + last - first + 1n, 0n),
    };
  },

  // A transaction that waits for a standby does not count as executed on the primary, although a standby may have it.
  // If a standby really has more of the primary's own transactions, MySQL refuses it.
  contains(whole, part, writer) {
    const there = setIn(whole);
    return [...setIn(part)].every(([key, ranges]) => {
      const has = ([first, last]: Range) =>
        there.get(key)?.some(([from, to]) => from <= first && last <= to);
      return key.startsWith(writer) || ranges.every(has);
    });
  },

  lackedBy({ logged }, primary) {
    const entries = MYSQL_GTIDS.merge([logged]).split(',');
    return entries
      .filter((entry) => !MYSQL_GTIDS.contains(primary.logged, entry, primary.writer))
      .join();
  },

  lastOf,

  hasAnchor: (list) => [...setIn(list).keys()].some((key) => key.startsWith(ANCHOR_START)),
};
