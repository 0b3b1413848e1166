// Tests that a lost lease is read from the sentence of an earlier release, and only if the report has no fields for it.
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { ReportSchema } from '@koi/gen/koi/runner/v1/runner_service_pb';
import test from 'ava';
import { withInferredFields } from './earlier-sentences.ts';
import { reportOf } from './report.fixture.ts';
import type { LostLease } from './report.ts';
import { reportFromWire, reportToWire } from './wire-report.ts';

/** The lost lease that an elector finds in a report with this failure. */
function received(text: string, lostLease?: LostLease): LostLease | undefined {
  const failure = { at: 5, service: '', action: 'lease', text, ...(lostLease && { lostLease }) };
  const wire = create(ReportSchema, reportToWire(reportOf(1, { failures: [failure] }), 'r'));
  const report = reportFromWire(fromBinary(ReportSchema, toBinary(ReportSchema, wire)));
  return report.failures[0]?.lostLease;
}

for (const [left, margin, late] of [
  ['0 ms before anybody else could be promoted', 0, false],
  ['963 ms before anybody else could be promoted; whether web is down is not known', 963, false],
  ['40 ms after somebody else could be promoted', 40, true],
  ['16.1 s after somebody else could be promoted', 16_100, true],
  ['3 min after somebody else could be promoted', 180_000, true],
  ['2.5 h after somebody else could be promoted', 9_000_000, true],
  ['for ever after somebody else could be promoted', undefined, false],
] as const) {
  test(`from an earlier release: ${left}`, (t) => {
    const summary = `down 37 ms after the lease ended, ${left}`;
    t.deepEqual(received(`epoch 12: ${summary}`), { epoch: 12, margin, late, summary });
  });
}

test('an epoch that is missing or too high is not known', (t) => {
  const unknown = { epoch: 0, margin: undefined, late: false, summary: 'down' };
  t.deepEqual(received('down'), unknown);
  t.deepEqual(received(`epoch ${2 ** 52 + 1}: down`), unknown);
});

test('the fields count, whatever the sentence says', (t) => {
  const lostLease = { epoch: 3, margin: 1_234, late: true, summary: 'too late' };
  t.deepEqual(
    received('epoch 9: 1 ms before anybody else could be promoted', lostLease),
    lostLease,
  );
});

test('the name and the text of a check stand in for its fields', (t) => {
  const check = {
    name: 'disk-takes-writes',
    result: 'failed',
    text: 'has not been tried yet',
  } as const;
  t.deepEqual(withInferredFields(check), { ...check, untried: true, prevents: 'serving' });
  t.is(withInferredFields({ ...check, prevents: 'move' }).prevents, 'move');
  const other = { ...check, name: 'disk', text: 'it is full' };
  t.deepEqual(withInferredFields(other), other);
});

test("a check named upgrade holds data only if it is that of koi's own upgrade", (t) => {
  const text = 'When all is well: koi-setup upgrade-postgresql 18 --finish';
  const check = { name: 'upgrade', result: 'warning', text } as const;
  t.is(withInferredFields(check).prevents, 'use');
  t.is(withInferredFields({ ...check, text: 'a newer MediaWiki is out' }).prevents, undefined);
});
