// Tests that reports and assignments survive the translation to protobuf bytes and back.
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { AssignmentSchema, ReportSchema } from '@koi/gen/koi/runner/v1/runner_service_pb';
import test from 'ava';
import * as fc from 'fast-check';
import { anyAssignment, anyReport } from './any-report.fixture.ts';
import {
  assignmentFromWire,
  assignmentToWire,
  reportFromWire,
  reportToWire,
} from './wire-report.ts';

test('reports arrive unchanged', async (t) => {
  await fc.assert(
    fc.property(anyReport, (said) => {
      const wire = create(ReportSchema, reportToWire(said, 'r'));
      t.deepEqual(reportFromWire(fromBinary(ReportSchema, toBinary(ReportSchema, wire))), said);
    }),
  );
});

test('assignments arrive unchanged', async (t) => {
  await fc.assert(
    fc.property(anyAssignment, (said) => {
      const bytes = toBinary(AssignmentSchema, create(AssignmentSchema, assignmentToWire(said)));
      t.deepEqual(assignmentFromWire(fromBinary(AssignmentSchema, bytes)), said);
    }),
  );
});

test('an assignment without a target is ignored, a report without a state is refused', (t) => {
  t.is(assignmentFromWire(create(AssignmentSchema, { term: 1n, session: 's' })), undefined);
  const wire = create(ReportSchema, { number: 1n });
  t.throws(() => reportFromWire(wire), { message: /report\.state is 0/ });
});
