// Limits the number of fields in a message before it is decoded. A few bytes can become an object each, so a large
// message full of them would block the loop for longer than a lease can spare.
import type { DescMessage } from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { FIELDS_MAX } from './limits.ts';

/** The message is valid, but too large. */
export class TooManyFields extends Error {}

/** Throws `TooManyFields` if an encoded protobuf message has more than `FIELDS_MAX` fields, nested ones included. */
export function checkFields(desc: DescMessage, bytes: Uint8Array): void {
  // Each field has at least two bytes.
  if (bytes.length <= 2 * FIELDS_MAX) return;
  const reader = new BinaryReader(bytes);
  let left = FIELDS_MAX;

  function count({ fields }: DescMessage, end: number): void {
    while (reader.pos < end) {
      const [number, type] = reader.tag();
      left -= 1;
      if (left < 0) throw new TooManyFields(`it has more than ${FIELDS_MAX} fields`);
      const inner = fields.find((field) => field.number === number)?.message;
      if (inner === undefined || type !== WireType.LengthDelimited) reader.skip(type, number);
      else {
        const length = reader.uint32();
        count(inner, reader.pos + length);
      }
    }
  }

  count(desc, bytes.length);
}
