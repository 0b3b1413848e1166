// Tests that every message, charter and record is unchanged after its conversion to bytes and back.
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { ElectorRecordSchema } from '@koi/gen/koi/election/v1/charter_pb';
import {
  ConverseRequestSchema,
  ConverseResponseSchema,
} from '@koi/gen/koi/election/v1/election_service_pb';
import { anyAssignment, anyInSyncSet, anyReport } from '@koi/lib/protocol/any-report.fixture';
import { KoiError } from '@koi/lib/rpc/errors';
import { COUNT_MAX } from '@koi/lib/rpc/wire-value';
import test from 'ava';
import * as fc from 'fast-check';
import type { Charter, Decision, Restart, Version } from '../../core/facts/charter.ts';
import type { ElectorRecord } from '../../core/facts/effect.ts';
import type {
  Introduction,
  Prospect,
  RefusalReason,
  ReplyBody,
  RequestBody,
} from '../../core/facts/message.ts';
import { ruleNamed } from '../../core/facts/rule-names.ts';
import { messageToWire, requestFromWire, responseFromWire } from './wire.ts';
import { recordCodec } from './wire-charter.ts';

const self = { cluster: 'shop', name: 'a' };
const count = fc.nat().chain((small) => fc.constantFrom(small, COUNT_MAX - small));
const name = fc.oneof(
  fc.stringMatching(/^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/),
  // What every object has anyway.
  fc.constantFrom('constructor', 'toString', 'valueOf'),
);
const digest = fc.stringMatching(/^[a-z0-9]{0,40}$/);
const maybeName = fc.option(name, { nil: undefined });
// To the microsecond: what a double holds exactly after the way through seconds and nanoseconds.
const duration = fc.nat({ max: 2 ** 31 }).map((microseconds) => microseconds / 1_000);
const roundedDuration = fc.nat({ max: 10_000_000 });
const maybeAbsence = fc.option(fc.record({ longest: roundedDuration, since: roundedDuration }), {
  nil: undefined,
});
const version: fc.Arbitrary<Version> = fc.record({ term: count, index: count });
const counters = fc.dictionary(name, count, { noNullPrototype: true });

/** Events with the known rules that have details are tested in `event-details.test.ts`. */
const unknownRule = fc.string().map((text) => ruleNamed<never>(`x${text}`));

const decision: fc.Arbitrary<Decision> = fc.record({
  number: count,
  at: roundedDuration,
  term: count,
  epoch: count,
  subject: fc.string(),
  rule: unknownRule,
  text: fc.string({ unit: 'grapheme' }),
  kind: fc.constantFrom('decision', 'change'),
  rejected: fc.array(fc.record({ runner: fc.string(), rule: unknownRule, reason: fc.string() }), {
    maxLength: 3,
  }),
});

const values = fc.array(fc.record({ service: name, text: fc.string({ maxLength: 20 }) }), {
  maxLength: 3,
});
const plainCharter: fc.Arbitrary<Charter> = fc.record({
  version,
  revision: count,
  electors: fc.array(name),
  maintenance: fc.boolean(),
  maintenanceChange: count,
  maintenanceAcknowledged: count,
  manual: fc.boolean(),
  forced: fc.boolean(),
  returnTo: fc.constantFrom('a', undefined),
  target: maybeName,
  master: maybeName,
  masterSession: maybeName,
  masterBoot: fc.constantFrom(undefined, { machine: '4f2a', id: '9c01' }),
  epoch: count,
  promotedIn: fc.option(fc.integer({ min: 1 }), { nil: undefined }),
  stopped: fc.array(name),
  recovery: counters,
  reconfigure: counters,
  runners: fc.array(name),
  values,
  inSync: fc.array(anyInSyncSet, { maxLength: 2 }),
  notified: fc.option(count, { nil: undefined }),
  decisions: fc.array(decision, { maxLength: 5 }),
});
const restart: fc.Arbitrary<Restart> = fc.record({
  number: count,
  group: maybeName,
  step: fc.constantFrom('begin', 'switchover', 'stop', 'start', 'review', 'over'),
  left: fc.array(name),
  done: fc.array(name),
  failure: fc.constantFrom('', 'b has failed'),
  synced: fc.constantFrom([], ['database']),
  reviews: fc.boolean(),
});
const charter: fc.Arbitrary<Charter> = fc.oneof(
  plainCharter,
  fc.tuple(plainCharter, restart).map(([plain, running]) => ({ ...plain, restart: running })),
);
const maybeCharter = fc.option(charter, { nil: undefined });
const durable = fc.array(
  fc.record(
    {
      group: name,
      service: fc.constant('database'),
      host: name,
      epoch: count,
      position: fc.constant('3.7'),
    },
    { requiredKeys: ['service', 'host', 'epoch', 'position'], noNullPrototype: true },
  ),
  { minLength: 1, maxLength: 3 },
);
const introduction: fc.Arbitrary<Introduction> = fc.record(
  { digest, charter: maybeCharter, durable },
  { requiredKeys: ['digest', 'charter'] },
);
const reason = fc.constantFrom<RefusalReason>(
  'term',
  'bound',
  'abstaining',
  'digest',
  'list',
  'empty',
);

const prospect: fc.Arbitrary<Prospect> = fc
  .record({
    probe: count,
    reason: fc.option(reason, { nil: undefined }),
    boundTo: maybeName,
    boundFor: roundedDuration,
    highestTerm: count,
  })
  .map((rest) => ({ ...rest, wouldGrant: rest.reason === undefined }));

function kind<const Kind extends string>(word: Kind) {
  return fc.constant(word);
}

const requestBody: fc.Arbitrary<RequestBody> = fc.oneof(
  fc.tuple(kind('hello'), introduction).map(([k, rest]) => ({ kind: k, ...rest })),
  fc.record({
    kind: kind('heartbeat'),
    leading: fc.boolean(),
    term: count,
    round: count,
    standstill: maybeAbsence,
    condition: fc.constantFrom(undefined, {
      http: 'local',
      httpProblem: 'it is taken',
      diskProblem: 'it is full',
      stopping: true,
      slowWrite: 800,
      lacksReceiver: true,
      clockProblem: 'chrony has no limits',
      memoryProblem: 'it may be killed first',
      linkFaults: [{ elector: 'c', kind: 'stalled' }],
      deliveries: { sending: [7], sent: [6, 8] },
    } as const),
  }),
  fc.record({ kind: kind('election'), probe: count }),
  fc.record({ kind: kind('coordinator'), term: count, round: count }),
  fc.record({ kind: kind('resign'), term: count }),
  fc.record({ kind: kind('store'), charter }),
  fc.record({ kind: kind('stored'), version }),
  fc.record({ kind: kind('handover'), term: count }),
  fc.record({
    kind: kind('relayed-report'),
    runner: name,
    session: name,
    digest,
    report: anyReport,
  }),
);

const replyBody: fc.Arbitrary<ReplyBody> = fc.oneof(
  fc.tuple(kind('welcome'), introduction).map(([k, rest]) => ({ kind: k, ...rest })),
  fc.tuple(kind('answer'), prospect).map(([k, rest]) => ({ kind: k, ...rest })),
  fc.tuple(kind('prospect'), prospect).map(([k, rest]) => ({ kind: k, ...rest })),
  fc.record({ kind: kind('relayed-assignment'), runner: name, assignment: anyAssignment }),
  fc.record({
    kind: kind('grant'),
    term: count,
    round: count,
    residue: roundedDuration,
    carriesCharter: fc.boolean(),
    durable,
    charter: maybeCharter,
  }),
  fc.record({
    kind: kind('refusal'),
    term: count,
    round: count,
    reason,
    boundTo: maybeName,
    boundFor: roundedDuration,
  }),
  fc.record({ kind: kind('store'), charter }),
  fc.record({ kind: kind('stored'), version }),
  fc.record({ kind: kind('heard'), round: count, fewer: fc.boolean() }),
);

test('requests arrive as they were said', async (t) => {
  await fc.assert(
    fc.property(count, fc.boolean(), requestBody, (term, hasCharter, body) => {
      const message = { term, hasCharter, body };
      const wire = create(ConverseRequestSchema, messageToWire(message, self));
      const bytes = toBinary(ConverseRequestSchema, wire);
      t.deepEqual(requestFromWire(fromBinary(ConverseRequestSchema, bytes)), message);
    }),
  );
});

test('responses arrive as they were said', async (t) => {
  await fc.assert(
    fc.property(count, fc.boolean(), replyBody, (term, hasCharter, body) => {
      const message = { term, hasCharter, body };
      const wire = create(ConverseResponseSchema, messageToWire(message, self));
      const bytes = toBinary(ConverseResponseSchema, wire);
      t.deepEqual(responseFromWire(fromBinary(ConverseResponseSchema, bytes)), message);
    }),
  );
});

test('records come back as they were kept', async (t) => {
  const record: fc.Arbitrary<ElectorRecord> = fc.record({
    grantedTerm: count,
    grantedTo: maybeName,
    charter: maybeCharter,
    // One without is of the first release: record-without-reach.test.ts.
    reach: fc.record({ binding: roundedDuration, mastership: roundedDuration }),
  });
  await fc.assert(
    fc.property(record, (kept) => {
      const wire = create(ElectorRecordSchema, recordCodec.toWire(kept));
      const bytes = toBinary(ElectorRecordSchema, wire);
      t.deepEqual(recordCodec.fromWire(fromBinary(ElectorRecordSchema, bytes)), kept);
    }),
  );
});

test('an event that was stored without its kind is a decision', (t) => {
  const charter = {
    version: { term: 3n, index: 1n },
    decisions: [{ number: 7n, term: 3n, epoch: 2n, subject: 'b', rule: 'only-one', text: 'b' }],
  };
  const read = recordCodec.fromWire(create(ElectorRecordSchema, { charter }));
  t.like(read.charter?.decisions[0], { number: 7, kind: 'decision', rejected: [] });
});

test('durations keep their microseconds, and one without end is cut to a long one', async (t) => {
  const through = (residue: number) => {
    const body = {
      kind: 'grant',
      term: 1,
      round: 1,
      residue,
      carriesCharter: false,
      charter: undefined,
    } as const;
    const message = { term: 1, hasCharter: false, body };
    const wire = responseFromWire(create(ConverseResponseSchema, messageToWire(message, self)));
    return wire.body.kind === 'grant' ? wire.body.residue : undefined;
  };
  await fc.assert(
    fc.property(duration, (residue) => {
      t.true(Math.abs((through(residue) ?? Number.NaN) - residue) < 1e-5);
    }),
  );
  t.true((through(Number.POSITIVE_INFINITY) ?? 0) > 1e12);
});

test('a message that only a newer release understands still counts as heard', (t) => {
  const request = requestFromWire(create(ConverseRequestSchema, { term: 7n, hasCharter: true }));
  t.deepEqual(request, {
    term: 7,
    hasCharter: true,
    body: { kind: 'heartbeat', leading: false, term: 0, round: 0 },
  });
  const response = responseFromWire(create(ConverseResponseSchema, { term: 7n }));
  t.deepEqual(response.body, { kind: 'heard', round: 0, fewer: false });
});

test('what cannot be true is refused with the field’s name', (t) => {
  const refused = (init: Parameters<typeof create<typeof ConverseResponseSchema>>[1]) =>
    t.throws(() => responseFromWire(create(ConverseResponseSchema, init)), {
      instanceOf: KoiError,
    })?.message;
  t.is(refused({ message: { case: 'grant', value: { term: 1n } } }), 'grant.residue is missing');
  t.is(
    refused({ term: 2n ** 53n }),
    'term is 9007199254740992, which is too large for this daemon',
  );
  t.is(refused({ message: { case: 'store', value: {} } }), 'store.charter is missing');
  const residue = { seconds: -1n, nanos: 0 };
  t.is(refused({ message: { case: 'grant', value: { residue } } }), 'grant.residue is negative');
});

test('a refusal without a reason that we know is a refusal for now', (t) => {
  const wire = create(ConverseResponseSchema, {
    message: { case: 'refusal', value: { term: 1n } },
  });
  const { body } = responseFromWire(wire);
  t.is(body.kind === 'refusal' ? body.reason : undefined, 'bound');
});
