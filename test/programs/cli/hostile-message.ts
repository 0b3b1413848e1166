// Creates messages with control characters in every text field. It uses the descriptors of the messages, so that new
// fields are included.
import {
  create,
  type DescField,
  type DescMessage,
  type Message,
  type MessageShape,
  ScalarType,
} from '@bufbuild/protobuf';
import { reflect } from '@bufbuild/protobuf/reflect';
import { DurationSchema, TimestampSchema } from '@bufbuild/protobuf/wkt';

/** A dangerous text: escape sequences, C1 characters, characters that reverse or hide text, and line breaks. */
export const HARM =
  '\u001b]0;owned\u0007\u001b[2J\u001b[41m\u009b31m\u0085\u0090q\u009c\u202eevil\u2066\u200b\u061c\n\r\t\u007f' +
  '\u0000\u2028\u{e0041}\ufeffend';

/** How deep nested messages are filled. */
const DEPTH_MAX = 6;

/** The values of the other fields. */
export interface Filling {
  /** A known value, or one from a future version. */
  readonly enums: 'known' | 'unknown';
  /** Normal times and durations, or the largest possible ones. */
  readonly times: 'sane' | 'extreme';
}

/** Creates a message with every field set. */
export function hostile<Schema extends DescMessage>(
  schema: Schema,
  filling: Filling,
): MessageShape<Schema> {
  // The type of create() is unknown for a schema in a variable.
  return fill(schema, filling, 0) as MessageShape<Schema>;
}

function fill(schema: DescMessage, filling: Filling, depth: number): Message {
  const extreme = filling.times === 'extreme';
  if (schema.typeName === TimestampSchema.typeName) {
    return create(TimestampSchema, { seconds: extreme ? 2n ** 62n : 1_800_000_000n });
  }
  if (schema.typeName === DurationSchema.typeName) {
    return create(DurationSchema, { seconds: extreme ? 2n ** 62n : 3n });
  }
  const message = reflect(schema);
  for (const field of schema.fields) {
    if (depth >= DEPTH_MAX && 'message' in field) continue;
    const value = (): unknown => valueFor(field, filling, depth + 1);
    if (field.fieldKind === 'list') {
      const list = message.get(field);
      for (let count = 0; count < 2; count += 1) list.add(value());
    } else if (field.fieldKind === 'map') {
      throw new Error(`${field} is a map: add its content here`);
    } else message.set(field, value());
  }
  return message.message;
}

function valueFor(field: DescField, filling: Filling, depth: number): unknown {
  if (field.message !== undefined)
    return reflect(field.message, fill(field.message, filling, depth));
  if (field.enum !== undefined) {
    const last = field.enum.values.at(-1)?.number ?? 0;
    return filling.enums === 'known' ? last : last + 90;
  }
  switch (field.scalar) {
    case ScalarType.STRING:
      return `${field.name} ${HARM}`;
    case ScalarType.BYTES:
      return new TextEncoder().encode(HARM);
    case ScalarType.BOOL:
      return true;
    case ScalarType.UINT64:
    case ScalarType.INT64:
      return 7n;
    default:
      return 7;
  }
}
