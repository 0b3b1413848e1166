// PgBouncer reads bytes, and a password or a query in its files may be in any encoding. koi's copy has the same bytes.
import { isUtf8 } from 'node:buffer';

/** Halves of surrogate pairs stand for the bytes of a line that is not UTF-8. No text has them alone. */
const STAND_IN = 0xdc00;

/**
 * Splits a file's bytes into lines of text. In a line that is not UTF-8, each byte above 127 becomes a lone surrogate,
 * which `bytesOfLine` turns back into that byte.
 */
export function linesInBytes(bytes: Buffer): readonly string[] {
  return bytes
    .toString('latin1')
    .split('\n')
    .map((line) => {
      const own = Buffer.from(line, 'latin1');
      if (isUtf8(own)) return own.toString();
      return [...own]
        .map((byte) => String.fromCharCode(byte < 0x80 ? byte : STAND_IN + byte))
        .join('');
    });
}

/** Encodes a line as UTF-8, and restores the original bytes that `linesInBytes` has replaced with lone surrogates. */
export function bytesOfLine(line: string): Buffer {
  const parts = line.split(/([\udc80-\udcff])/u);
  return Buffer.concat(
    parts.map((part, index) =>
      index % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - STAND_IN),
    ),
  );
}
