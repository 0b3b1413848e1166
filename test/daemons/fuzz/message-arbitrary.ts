// Generates messages of any type from its descriptor, so new message types are fuzzed automatically. Fields may
// be absent, lists empty or very long, enum values unknown, and oneofs not set.
import {
  create,
  type DescEnum,
  type DescField,
  type DescMessage,
  type DescOneof,
  type Message,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf';
import * as fc from 'fast-check';
import {
  countArbitrary,
  int32Arbitrary,
  secondsArbitrary,
  textArbitrary,
  uint32Arbitrary,
  type Vocabulary,
} from './hostile-values.ts';

/** The length of lists that are only meant to flood. */
const FLOOD_ELEMENTS = 2_000;

/** How often each case of a oneof is generated, if not equally often. Keyed by `message.field`. */
export type Emphasis = Readonly<Record<string, number>>;

export interface GrammarOptions {
  readonly vocabulary: Vocabulary;
  readonly emphasis?: Emphasis;
  /** Fields with a constant value, by their JavaScript names. They keep a message plausible. */
  readonly fixed?: Readonly<Record<string, unknown>>;
}

type Init = Record<string, unknown>;

/** The generators for all message types. Each is created once. */
export class Grammar {
  readonly #options: GrammarOptions;
  readonly #made = new Map<DescMessage, fc.Arbitrary<Init>>();

  constructor(options: GrammarOptions) {
    this.#options = options;
  }

  /** The encoded messages of a type. */
  bytes(desc: DescMessage): fc.Arbitrary<Uint8Array> {
    return this.message(desc).map((message) => toBinary(desc, message));
  }

  message(desc: DescMessage): fc.Arbitrary<Message> {
    return this.#init(desc).map((init) => create(desc, init));
  }

  #init(desc: DescMessage): fc.Arbitrary<Init> {
    const known = this.#made.get(desc);
    if (known !== undefined) return known;
    const members: Record<string, fc.Arbitrary<unknown>> = {};
    for (const member of desc.members) {
      members[member.localName] =
        member.kind === 'oneof' ? this.#oneof(desc, member) : this.#field(desc, member);
    }
    const made = fc.record(members).map(withoutAbsent);
    this.#made.set(desc, made);
    return made;
  }

  #oneof(desc: DescMessage, oneof: DescOneof): fc.Arbitrary<unknown> {
    const { emphasis = {} } = this.#options;
    const cases = oneof.fields.map((field) => ({
      weight: emphasis[`${desc.name}.${field.localName}`] ?? 2,
      arbitrary: this.#present(field).map((value) => ({ case: field.localName, value })),
    }));
    return fc.oneof({ weight: 1, arbitrary: fc.constant(undefined) }, ...cases);
  }

  #field(desc: DescMessage, field: DescField): fc.Arbitrary<unknown> {
    const { fixed = {} } = this.#options;
    const held = fixed[`${desc.name}.${field.localName}`];
    if (held !== undefined) {
      return fc.oneof(
        { weight: 19, arbitrary: fc.constant(held) },
        { weight: 1, arbitrary: this.#present(field) },
      );
    }
    return fc.oneof(
      { weight: 1, arbitrary: fc.constant(undefined) },
      { weight: 6, arbitrary: this.#present(field) },
    );
  }

  #present(field: DescField): fc.Arbitrary<unknown> {
    switch (field.fieldKind) {
      case 'scalar':
        return this.#scalar(field.scalar, field.localName, field.parent.typeName);
      case 'enum':
        return enumArbitrary(field.enum);
      case 'message':
        return this.#init(field.message);
      case 'list':
        return this.#list(field);
      case 'map':
        throw new Error(`${field.toString()}: no message has had a map so far`);
    }
  }

  #list(field: DescField & { readonly fieldKind: 'list' }): fc.Arbitrary<unknown> {
    const element =
      field.listKind === 'message'
        ? this.#init(field.message)
        : field.listKind === 'enum'
          ? enumArbitrary(field.enum)
          : this.#scalar(field.scalar, field.localName, field.parent.typeName);
    return fc.oneof(
      { weight: 3_000, arbitrary: fc.array(element, { maxLength: 4 }) },
      {
        weight: 1,
        arbitrary: element.map((one) => Array.from({ length: FLOOD_ELEMENTS }, () => one)),
      },
    );
  }

  #scalar(type: ScalarType, name: string, message: string): fc.Arbitrary<unknown> {
    const { vocabulary } = this.#options;
    switch (type) {
      case ScalarType.STRING:
        return textArbitrary(vocabulary, name);
      case ScalarType.BOOL:
        return fc.boolean();
      case ScalarType.UINT64:
        return countArbitrary(vocabulary);
      case ScalarType.INT64:
        return secondsArbitrary;
      case ScalarType.INT32:
        return int32Arbitrary;
      case ScalarType.UINT32:
        return name === 'protocol'
          ? fc.constantFrom(1, 1, 1, 1, 0, 2, 2 ** 32 - 1)
          : uint32Arbitrary;
      default:
        throw new Error(`${message}.${name}: no message has had such a scalar so far`);
    }
  }
}

/** Any value of the enum, and some that only a later version of koi might know. */
function enumArbitrary(desc: DescEnum): fc.Arbitrary<number> {
  const known = desc.values.map(({ number }) => number);
  return fc.oneof(
    { weight: 9, arbitrary: fc.constantFrom(...known) },
    { weight: 1, arbitrary: fc.constantFrom(-1, known.length, 99, 2 ** 31 - 1, -(2 ** 31)) },
  );
}

function withoutAbsent(init: Init): Init {
  return Object.fromEntries(Object.entries(init).filter(([, value]) => value !== undefined));
}
