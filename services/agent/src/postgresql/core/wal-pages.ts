// Finds the record with which a primary has ended a WAL segment early. The layout is that of PostgreSQL's
// xlog_internal.h and xlogrecord.h on little-endian 64-bit hosts. With any other layout, it finds nothing.

/** The first page of a segment has a longer header, which also has the sizes of the segment and its pages. */
export const FIRST_HEADER_BYTES = 40;
const HEADER_BYTES = 24;
const FIELD = { address: 8, restOfRecord: 16, segmentBytes: 32, pageBytes: 36 } as const;

/** A switch record has no data. Its last eight bytes are its kind and its checksum. */
const SWITCH = { bytes: 24, kind: 0x40, kindBeforeEnd: 8 } as const;

function aligned(bytes: number): number {
  return Math.ceil(bytes / 8) * 8;
}

/** Returns the page size from a file's first bytes, or undefined unless the file is a whole segment. */
export function pageBytesIn(header: DataView, fileBytes: number): number | undefined {
  if (header.byteLength < FIRST_HEADER_BYTES) return undefined;
  const bytes = header.getUint32(FIELD.pageBytes, true);
  const isWhole = header.getUint32(FIELD.segmentBytes, true) === fileBytes;
  return isWhole && bytes >= 1024 && fileBytes % bytes === 0 ? bytes : undefined;
}

/** Whether a page was written for this position in the WAL. A recycled file has pages of earlier positions. */
export function isPageAt(page: DataView, position: bigint): boolean {
  return page.getBigUint64(FIELD.address, true) === position;
}

/** Reads the pages of one segment in their order, from any page on. */
export class SwitchSearch {
  /** The length of the last record that has begun. Undefined if it has begun before the first page that was read. */
  #length: number | undefined;

  /** Returns where a switch record ends in this page, or undefined. */
  endIn(page: DataView, isFirstOfSegment: boolean): number | undefined {
    const word = (at: number) => page.getUint32(at, true);
    const isSwitchBefore = (end: number) =>
      this.#length === SWITCH.bytes && word(end - SWITCH.kindBeforeEnd) === SWITCH.kind;
    const rest = word(FIELD.restOfRecord);
    let end = (isFirstOfSegment ? FIRST_HEADER_BYTES : HEADER_BYTES) + aligned(rest);
    // A switch record may begin in the segment before. In a complete segment, any other record has a successor.
    if (isFirstOfSegment && rest < SWITCH.bytes && word(end) === 0) this.#length = SWITCH.bytes;
    if (rest > 0 && rest < SWITCH.bytes && isSwitchBefore(end)) return end;
    while (end < page.byteLength) {
      this.#length = word(end);
      if (this.#length < SWITCH.bytes) return undefined;
      end += aligned(this.#length);
      if (end <= page.byteLength && isSwitchBefore(end)) return end;
    }
    return undefined;
  }
}
