// Tests the notification after a lost lease that has ended without a successor.
import test from 'ava';
import type { Decision } from '../../core/facts/charter.ts';
import { emptyView } from '../admin/admin-stage.fixture.ts';
import { noticeForPeople, noticeOf } from './notice.ts';

const told = { term: 1, text: '', rejected: [], subject: 'a' };
const PROMOTED: Decision = {
  ...told,
  number: 4,
  at: 900,
  epoch: 2,
  kind: 'change',
  rule: 'promoted',
};
const EVENTS: readonly Decision[] = [
  { ...told, number: 1, at: 0, epoch: 1, kind: 'decision', rule: 'only-one' },
  { ...told, number: 2, at: 400, epoch: 1, kind: 'change', rule: 'not-heard' },
  { ...told, number: 3, at: 800, epoch: 2, kind: 'decision', rule: 'resumed' },
  PROMOTED,
];

test('a resumed primary is called an interruption', (t) => {
  for (const notice of [noticeOf, noticeForPeople]) {
    t.like(
      notice(PROMOTED, EVENTS, 'shop', () => emptyView),
      {
        text: 'shop: interruption: a lost its lease, but has now resumed its suspended primary',
        resumed: true,
      },
    );
  }
});
