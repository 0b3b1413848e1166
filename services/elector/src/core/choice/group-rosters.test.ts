// Tests what an elector remembers of each group, and that it forgets no runner to make room for another one.
import { GROUPS_MAX } from '@koi/lib/base/group-name';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { TIMES } from '../elector-core.fixture.ts';
import { MAIN } from './group-charter.ts';
import { GroupRosters } from './group-rosters.ts';

test('D9: a position is passed on with its group', (t) => {
  const rosters = new GroupRosters(TIMES);
  const own = { service: 'db', host: 'r', epoch: 4, position: '4.9' };
  const told = [own, { ...own, service: 'shop', group: 'web' }];
  rosters.learn(told, undefined);
  t.deepEqual(rosters.durable, told);
});

test('M13: only a named group without runners is forgotten to make room for a new one', (t) => {
  const rosters = new GroupRosters(TIMES);
  const main = rosters.of(MAIN);
  const sessionIn = (group: string) => ({ runner: 'r', session: group, group });
  for (let index = 0; index < GROUPS_MAX; index += 1)
    t.is(rosters.connect(sessionIn(`g${index}`), 'times', 0), undefined);
  const relayed = { ...sessionIn('new'), digest: 'times', report: reportOf(1) };
  t.truthy(rosters.connect(sessionIn('new'), 'times', 0));
  t.is(rosters.relayed(relayed, 'b', 0), undefined);
  rosters.disconnect(sessionIn('g1'), 0);
  rosters.of('g1').forget('r');
  t.is(rosters.connect(sessionIn('new'), 'times', 0), undefined);
  t.is(rosters.reported.length, GROUPS_MAX);
  t.is(rosters.of(MAIN), main);
});
