// Shows how a file on a host would change, as a unified diff.
import { isUtf8 } from 'node:buffer';
import { type Page, span } from '@koi/lib/terminal/page';
import { createTwoFilesPatch, FILE_HEADERS_ONLY } from 'diff';
import { placeOf, type TreeFile } from '../own-host/service-tree.ts';
import type { FileChange } from './tree-changes.ts';

/** The time of a comparison grows with the square of the changed lines, and nobody reads more than these. */
const CHANGED_LINES_MAX = 2_000;

export interface FileDiff {
  readonly host: string;
  readonly file: string;
  readonly diff: string;
}

/** `before` and `after`: undefined if the file does not exist. */
export function diffOfTexts(
  host: string,
  file: string,
  before: string | undefined,
  after: string | undefined,
): FileDiff {
  const [from, to] = [before, after].map((text) =>
    text === undefined ? '/dev/null' : `${host}:${file}`,
  );
  const options = {
    context: 3,
    maxEditLength: CHANGED_LINES_MAX,
    headerOptions: FILE_HEADERS_ONLY,
  };
  const diff = createTwoFilesPatch(
    from ?? '',
    to ?? '',
    before ?? '',
    after ?? '',
    undefined,
    undefined,
    options,
  );
  return { host, file, diff: diff ?? `${host}:${file} differs in too many lines to show them\n` };
}

/** Returns what a diff shows of a file, or undefined if its content may be secret, or is not text. */
function textOf(file: TreeFile): string | undefined {
  if (file.kind === 'link') return `a link to ${file.target}\n`;
  if (file.kind === 'withheld' || file.isPrivate) return undefined;
  const bytes = Buffer.from(file.base64, 'base64');
  return isUtf8(bytes) && !bytes.includes(0) ? bytes.toString() : undefined;
}

/** `directory`: the host's services directory. */
export function diffOfFile(host: string, directory: string, change: FileChange): FileDiff {
  const { before, after } = change;
  const file = placeOf(directory, change.path);
  const remark = (text: string) => ({ host, file, diff: `${host}:${file} ${text}\n` });
  const [old, wanted] = [before && textOf(before), after && textOf(after)];
  if (before?.kind === 'withheld') return remark('is private, so koi has not compared it');
  if ((before && old === undefined) || (after && wanted === undefined))
    return remark('changes, but is private or binary, and so is not shown');
  if (old !== wanted) return diffOfTexts(host, file, old, wanted);
  if (change.oldPath !== change.path)
    return remark(`moves here from ${placeOf(directory, change.oldPath)}`);
  return remark(
    after?.kind === 'file' && after.isExecutable ? 'becomes executable' : 'is no longer executable',
  );
}

/** Returns the lines of the diffs, coloured as git does it. */
export function pageOfDiffs(diffs: readonly FileDiff[]): Page {
  return diffs
    .flatMap(({ diff }) => diff.trimEnd().split('\n'))
    .map((line) => {
      if (/^(\+\+\+|---) /.test(line)) return span(line, 'heading');
      return span(line, line.startsWith('+') ? 'good' : line.startsWith('-') ? 'bad' : 'plain');
    });
}
