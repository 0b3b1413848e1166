// Tables for data that have changed since the last status, so that only the action itself can notice it.
import test from 'ava';
import { AT, ends, moveAfter, ON_A, primary, sealed } from './snapshots.fixture.ts';

test('a host whose repair has just begun declines its promotion', (t) => {
  const repair = { activity: 'copies the data of a', trouble: undefined };
  const move = moveAfter({ ...sealed(), repair }, { ...ON_A, host: 'b', action: 'promote' });
  t.like(move, { ...ends('declined'), say: 'its data is being repaired' });
});

test('D5: a demotion reports the last record only of data that koi has made writable', (t) => {
  const demote = { ...ON_A, action: 'demote', reason: 'planned' } as const;
  const reportsWith = (role: 'primary' | 'by-hand') => {
    const snapshot = primary({}, { end: AT, mark: { state: 'good', role } });
    const move = moveAfter(snapshot, demote, { outcomes: [{}] });
    return move.kind === 'end' ? move.reports : move;
  };
  t.deepEqual(
    [reportsWith('primary'), reportsWith('by-hand')],
    [{ position: '3.5000.1' }, undefined],
  );
});
