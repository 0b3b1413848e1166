// Makes one file from the primary's lines and the lines that a host keeps.
import { commentLine, type Line } from './configuration-tree.ts';

function isSameSetting(one: Line, other: Line): boolean {
  return one.name === other.name && one.heading === other.heading;
}

/** Returns the index of the first include, or the number of lines if there is none. */
function firstInclude(lines: readonly Line[]): number {
  const index = lines.findIndex(({ includes }) => includes !== undefined);
  return index < 0 ? lines.length : index;
}

/** Returns `lines` with `added` inserted at `index`. Adds headings so that every line stays in its section. */
function inserted(lines: readonly Line[], index: number, added: readonly Line[]): readonly Line[] {
  const around = lines[index - 1]?.heading;
  const opening = (heading: string | undefined, present: string | undefined) =>
    heading === undefined || heading === present ? [] : [{ ...commentLine(heading), heading }];
  const within = added.flatMap((line, place) => [
    ...opening(line.heading, place === 0 ? around : added[place - 1]?.heading),
    line,
  ]);
  const last = added.at(-1);
  const closing = last && index < lines.length ? opening(around, last.heading) : [];
  return lines.toSpliced(index, 0, ...within, ...closing);
}

/**
 * Returns the primary's lines, with this host's own lines in place of those for which `isKept` is true. A kept line
 * that has no counterpart on the primary stays on its side of the includes.
 */
export function mergedLines(
  primary: readonly Line[],
  own: readonly Line[],
  isKept: (line: Line) => boolean,
): readonly Line[] {
  const kept = own.filter(isKept);
  const [first, others] = [kept.filter((one) => one.isFirst), kept.filter((one) => !one.isFirst)];
  const placed = primary.flatMap((line, index) => {
    if (!isKept(line)) return [line];
    const isLast = primary.findLastIndex((one) => isSameSetting(one, line)) === index;
    return isLast ? others.filter((one) => isSameSetting(one, line)) : [];
  });
  const left = others.filter((line) => !placed.includes(line));
  const isEarly = (line: Line) => own.indexOf(line) < firstInclude(own);
  const withEarly = inserted(placed, firstInclude(placed), left.filter(isEarly));
  const late = left.filter((line) => !isEarly(line));
  return [...first, ...inserted(withEarly, withEarly.length, late)];
}
