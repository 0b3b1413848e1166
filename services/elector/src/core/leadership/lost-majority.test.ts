// P12: tests which records are changed when an administrator gives up electors.
import test from 'ava';
import { charterOf, EMPTY } from '../elector-core.fixture.ts';
import { recordForSurvivors, SKIPPED_EPOCHS, SKIPPED_TERMS } from './lost-majority.ts';

test('P12: an elector without a charter gets no record with which it could lead alone', (t) => {
  t.is(recordForSurvivors(['a'], EMPTY, 0), undefined);
});

test('P12: giving up the same electors again skips no further terms or epochs', (t) => {
  const record = { grantedTerm: 5, grantedTo: 'b', charter: charterOf(5, { epoch: 4 }) };
  const once = recordForSurvivors(['a'], record, 0);
  t.like(once, { grantedTerm: 5 + SKIPPED_TERMS, charter: { groupEpoch: 4 + SKIPPED_EPOCHS } });
  t.deepEqual(once && recordForSurvivors(['a'], once, 1), once);
});
