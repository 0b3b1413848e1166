// The part of `koi-setup rebuild-standby` that all databases share. It needs no server on the standby, since that may
// not start.
import { type RebuildAnswer, RebuildRequest } from '@koi/lib/services/standby-rebuild';
import { refused } from '@koi/lib/terminal/command-failure';
import { newCopyIn, requireMounted } from './data-directory.ts';
import { sizesOf } from './found-data.ts';
import { answerSetup } from './setup-request.ts';

type Findings = Pick<RebuildAnswer, 'isDiscarded'> &
  Partial<Pick<RebuildAnswer, 'hasOwnWrites' | 'keepsOldData' | 'saved'>>;

/** The data of one service on this host. */
export interface ReplaceableData {
  readonly directory: string;
  /** The patterns of the files that a copy leaves out. */
  readonly uncopied: readonly string[];
  /** Asks the running primary whether a crash would lose writes that it has long confirmed. */
  isVolatile?(): Promise<boolean>;
  /** Throws if a copy could not replace the data. */
  requireReplaceable?(): void;
  inspect(): Findings;
  /** Makes the next start copy the data, without the pause after failed copies. It may be repeated. */
  discard(): Promise<Pick<RebuildAnswer, 'markForRoot'> | undefined>;
}

/** Returns the refusal for a directory with databases that are not known to be the cluster's (A7). */
export function foreignData(directory: string): Error {
  return refused(
    `${directory} contains databases, but lacks the mark that shows that they belong to this cluster`,
    'koi never replaces such data: move them elsewhere, and run the same command again',
  );
}

async function takeStep(
  data: ReplaceableData,
  { step, acceptsOwnWrites }: RebuildRequest,
): Promise<Partial<RebuildAnswer>> {
  const { directory, uncopied } = data;
  if (step === 'measure') {
    const isVolatile = (await data.isVolatile?.()) ?? false;
    return { directory, isVolatile, ...(await sizesOf(directory, uncopied)) };
  }
  if (step === 'review') return { directory, ...data.inspect() };
  await requireMounted(directory);
  data.requireReplaceable?.();
  const findings = data.inspect();
  if (step === 'inspect') {
    // The next copy removes an unfinished one first.
    const { bytes, freeBytes } = await sizesOf(newCopyIn(directory));
    return { directory, freeBytes: freeBytes + bytes, ...findings };
  }
  if (findings.hasOwnWrites && !acceptsOwnWrites)
    throw refused(
      `a server has run in ${directory} without koi, and may have changes that no other host has`,
      'dump what you need, and run the same command again',
    );
  return { directory, ...(await data.discard()) };
}

/** Reads one request of koi-setup, takes its step on the data that `find` returns, and writes the answer. */
export function answerRebuildRequest(
  find: (request: RebuildRequest) => Promise<ReplaceableData>,
): Promise<void> {
  return answerSetup(RebuildRequest, async (request) => takeStep(await find(request), request));
}
