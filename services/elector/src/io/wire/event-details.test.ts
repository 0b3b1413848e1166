// Tests that the details of an event travel as fields, and are read from its text only if it was stored without them.
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { EventSchema } from '@koi/gen/koi/cluster/v1/event_pb';
import test from 'ava';
import { describeChoice } from '../../core/choice/choice-text.ts';
import type { Decision } from '../../core/facts/charter.ts';
import { ruleNamed } from '../../core/facts/rule-names.ts';
import { decisionCodec } from './wire-charter.ts';

const COMMON = { number: 7, at: 1_000, term: 2, epoch: 5, subject: 'b', rejected: [] } as const;

const SUMMARY = 'down 310 ms after the lease ended, 690 ms before anybody else could be promoted';

const EVENTS: readonly Decision[] = [
  {
    ...COMMON,
    kind: 'change',
    rule: 'lease-lost',
    text: `b lost its lease: epoch 4: ${SUMMARY}`,
    lostLease: { epoch: 4, margin: 690, late: false, summary: SUMMARY },
  },
  { ...COMMON, kind: 'change', rule: 'in-sync', text: 'db: b keeps up with a', service: 'db' },
  {
    ...COMMON,
    kind: 'decision',
    rule: 'highest-priority',
    text: describeChoice('a has stepped down', 'b', 5, 'it has the highest priority (2)'),
    choiceReason: 'it has the highest priority (2)',
  },
];

function transmit(event: Decision): Decision {
  const bytes = toBinary(EventSchema, create(EventSchema, decisionCodec.toWire(event)));
  return decisionCodec.fromWire(fromBinary(EventSchema, bytes), 'event');
}

for (const event of EVENTS) {
  test(`${event.rule}: the fields count, whatever the text says`, (t) => {
    const reworded = { ...event, text: 'another sentence' };
    t.deepEqual(transmit(reworded), reworded);
  });

  test(`${event.rule}: an old record has only the text`, (t) => {
    const { lostLease: _lease, service: _service, choiceReason: _reason, ...earlier } = event;
    t.deepEqual(transmit(earlier), event);
  });
}

test('a rule that only another release knows passes through', (t) => {
  const rule = ruleNamed<never>('nearest-to-clients');
  const rejected = [{ runner: 'c', rule, reason: 'it is far away' }];
  const event: Decision = { ...COMMON, kind: 'decision', rule, text: 'b is near', rejected };
  t.deepEqual(transmit(event), event);
});
