// Locates a checkpoint record's REDO position in another server's WAL. Each server that runs as a primary writes
// checkpoints, so a standby with a checkpoint that the primary lacks has writes of its own.
import type { Position } from '../../core/facts/position.ts';
import { segmentName } from './wal-names.ts';

/** The field follows the record's header, and two bytes with the kind and length of its data. */
const REDO_AT = 26;
const REDO_BYTES = 8;

const PAGE_HEADER = 24n;
const SEGMENT_HEADER = 40n;

export interface WalLayout {
  readonly timeline: number;
  /** Where its earlier timelines end, the oldest first. */
  readonly forks: readonly Position[];
  readonly segmentBytes: bigint;
  readonly pageBytes: bigint;
}

/** Returns the file and the offset in it for each byte of that field. The record may continue on the next page. */
export function placesOfRedo(
  record: bigint,
  { timeline, forks, segmentBytes, pageBytes }: WalLayout,
) {
  const nextPage = record - (record % pageBytes) + pageBytes;
  const header = nextPage % segmentBytes === 0n ? SEGMENT_HEADER : PAGE_HEADER;
  return Array.from({ length: REDO_BYTES }, (_, index) => {
    const plain = record + BigInt(REDO_AT + index);
    const offset = plain < nextPage ? plain : plain + header;
    const segment = offset / segmentBytes;
    // A segment with a fork belongs to the later timeline.
    const owner = forks.find((fork) => segment < fork.offset / segmentBytes)?.history ?? timeline;
    return { name: segmentName(owner, segment, segmentBytes), offset: offset % segmentBytes };
  });
}
