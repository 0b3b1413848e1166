// Tests the limit on the number of fields in a message, which applies before the message is decoded.
import { create, toBinary } from '@bufbuild/protobuf';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { AttachRequestSchema } from '@koi/gen/koi/runner/v1/runner_service_pb';
import { checkFields } from '@koi/lib/rpc/field-count';
import { FIELDS_MAX } from '@koi/lib/rpc/limits';
import test from 'ava';

/** A report with so many copies of a field, given in hexadecimal. */
function stuffed(field: string, count: number): Uint8Array {
  const inside = Buffer.from(field.repeat(count), 'hex');
  const length: number[] = [];
  for (let rest = inside.length; ; rest = Math.floor(rest / 128)) {
    length.push((rest % 128) + (rest >= 128 ? 128 : 0));
    if (rest < 128) break;
  }
  return Buffer.concat([Buffer.of(0x12), Buffer.from(length), inside]);
}

test('a report with the maximum number of services is accepted', (t) => {
  const services = Array.from({ length: 256 }, (_, n) => ({
    name: `service ${n}`,
    priority: n,
    state: ServiceState.PROMOTED,
    promotable: true,
    action: 'status',
    processId: 4_000_000,
    failure: 'x'.repeat(200),
  }));
  const value = { number: 1n, uptime: { seconds: 1n }, services };
  const message = create(AttachRequestSchema, { message: { case: 'report', value } });
  const bytes = toBinary(AttachRequestSchema, message);
  t.true(bytes.length > 2 * FIELDS_MAX);
  t.notThrows(() => checkFields(AttachRequestSchema, bytes));
});

for (const [what, field] of Object.entries({
  'empty messages': '7200',
  'numbers that overwrite each other': '0801',
  'unknown fields': 'f80700',
})) {
  test(`a message with too many fields is refused: ${what}`, (t) => {
    t.throws(() => checkFields(AttachRequestSchema, stuffed(field, 2 * FIELDS_MAX)), {
      message: `it has more than ${FIELDS_MAX} fields`,
    });
    t.notThrows(() => checkFields(AttachRequestSchema, stuffed(field, FIELDS_MAX - 10)));
  });
}

test('invalid bytes are refused', (t) => {
  const bytes = Buffer.alloc(100_000, 0xff);
  t.throws(() => checkFields(AttachRequestSchema, bytes));
});
