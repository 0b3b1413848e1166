// Tests when a new leader may elect without waiting for a master that it does not know (M2).
import type { Report } from '@koi/lib/protocol/report';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { TIMES } from '../elector-core.fixture.ts';
import { type Charter, foundingCharter } from '../facts/charter.ts';
import { Roster } from './roster.ts';
import { isVacant } from './vacant-role.ts';

const TERM = 7;

const CASES: readonly (readonly [string, boolean, Partial<Charter>, Partial<Report>])[] = [
  ['the last master has released its epoch', true, {}, {}],
  [
    'it was counted out, and is back without its lease',
    true,
    {},
    { released: 3, leaseEnded: true },
  ],
  ['another group has a later epoch', true, { groupEpoch: 9 }, {}],
  ['the charter names a master', false, { master: 'r' }, {}],
  ['the charter has never had a master', false, { epoch: 0 }, {}],
  ['electors were given up since the last election', false, { groupEpoch: 1_004 }, {}],
  ['a runner has not reported', false, { runners: ['r', 's'] }, {}],
  ['a report is older than this leader', false, {}, { highestTerm: TERM - 1 }],
  ['a runner has something promoted', false, {}, { promoted: true }],
  ['a runner has a lease, and may promote', false, {}, { epoch: 5 }],
];

for (const [title, expected, change, told] of CASES) {
  test(`${expected ? 'no wait' : 'it waits'}: ${title}`, (t) => {
    const roster = new Roster(TIMES);
    roster.connect('r', 'session', '', 0);
    const idle = { highestTerm: TERM, epoch: 4, released: 4, promoted: false };
    roster.report('r', 'session', reportOf(1, { ...idle, ...told }), 0);
    const charter = { ...foundingCharter(), epoch: 4, runners: ['r'], ...change };
    t.is(isVacant({ charter, roster }, TERM), expected);
  });
}
