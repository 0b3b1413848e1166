// Edits the one field of pg_control that no program of PostgreSQL can set: the counter from which GiST indexes of
// unlogged tables number their page splits. A recovery resets it. With a lower number than its pages have, such an
// index would return rows twice, and an insert might never end.

/** The fields that follow the counter, up to the end of a backup, are zero after a primary's shutdown. */
const ZEROS_AFTER = 32;

/** The checksum follows the last field, and covers all of them. They fit into one sector. */
const FIELDS_MAX = 512;

/** The reversed polynomial of CRC-32C. */
const CASTAGNOLI = 0x82f6_3b78;

function checksumOf(bytes: Uint8Array): number {
  let sum = ~0;
  for (const byte of bytes) {
    sum ^= byte;
    for (let bit = 0; bit < 8; bit += 1) sum = (sum >>> 1) ^ (sum & 1 ? CASTAGNOLI : 0);
  }
  return ~sum >>> 0;
}

/**
 * Returns the bytes of a cleanly stopped primary's pg_control with the counter `wanted` instead of `present`, or
 * undefined unless they show both the counter and the checksum in exactly one place. Those places differ by version.
 */
export function withUnloggedCounter(
  file: Uint8Array,
  present: bigint,
  wanted: bigint,
  isLittleEndian: boolean,
): Uint8Array | undefined {
  const bytes = Uint8Array.from(file);
  const view = new DataView(bytes.buffer);
  if (bytes.length < FIELDS_MAX + ZEROS_AFTER) return undefined;
  const onlyOffset = (step: number, fits: (offset: number) => boolean) => {
    const found = Array.from({ length: FIELDS_MAX / step }, (_, at) => at * step).filter(fits);
    return found.length === 1 ? found[0] : undefined;
  };
  const counter = onlyOffset(
    8,
    (at) =>
      view.getBigUint64(at, isLittleEndian) === present &&
      bytes.subarray(at + 8, at + 8 + ZEROS_AFTER).every((byte) => byte === 0),
  );
  if (counter === undefined) return undefined;
  const checksum = onlyOffset(
    4,
    (at) =>
      at > counter && view.getUint32(at, isLittleEndian) === checksumOf(bytes.subarray(0, at)),
  );
  if (checksum === undefined) return undefined;
  view.setBigUint64(counter, wanted, isLittleEndian);
  view.setUint32(checksum, checksumOf(bytes.subarray(0, checksum)), isLittleEndian);
  return bytes;
}
