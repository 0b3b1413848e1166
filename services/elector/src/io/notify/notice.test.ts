// Tests that the notification of a change of master fits what has happened since.
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { Decision } from '../../core/facts/charter.ts';
import type { ClusterView } from '../../core/facts/view.ts';
import { failoversOf } from '../../core/timeline/failovers.ts';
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

const runner = { name: 'a', state: 'master', reportAge: 0, stopped: false, rejected: '' } as const;
const HOLDING = { ...emptyView, leader: 'a', master: 'a', epoch: 2, decisions: EVENTS };
const SERVING = { ...HOLDING, runners: [{ ...runner, report: reportOf(1) }] };

function textWith(view: ClusterView): string | undefined {
  return noticeForPeople(PROMOTED, EVENTS, 'shop', () => view)?.text;
}

test('a resumed primary is no good news while its services are down', (t) => {
  t.regex(`${textWith(HOLDING)}`, /resumed its suspended primary, but the services are DOWN/);
});

test('a late message keeps its change of master apart from the present outage', (t) => {
  t.regex(
    `${textWith({ ...HOLDING, master: undefined })}`,
    /That is over, and now the services are DOWN: nobody is master$/,
  );
});

test('a switchover is no news for people, even if the timeline has forgotten its order', (t) => {
  const reports = failoversOf(SERVING).map((report) => ({ ...report, planned: true }));
  t.is(textWith({ ...SERVING, reports }), undefined);
});

test('a resumed primary is called an interruption', (t) => {
  for (const notice of [noticeOf, noticeForPeople]) {
    t.like(
      notice(PROMOTED, EVENTS, 'shop', () => SERVING),
      {
        text: 'shop: interruption: a lost its lease, but has now resumed its suspended primary',
        resumed: true,
      },
    );
  }
});
