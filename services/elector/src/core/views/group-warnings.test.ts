// Tests the warnings about a service in two groups, and about electors whose version does not know groups.
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { ClusterView, RunnerView } from '../facts/view.ts';
import { groupWarnings } from './cluster-view.ts';

type Given = Pick<ClusterView, 'runners' | 'groups' | 'groupsAwait'>;

const warningsOf = (given: Given) => groupWarnings(given as ClusterView);

function runner(name: string, ...services: readonly string[]): RunnerView {
  const report = { ...reportOf(1), services: services.map((one) => ({ name: one })) };
  return { name, report } as unknown as RunnerView;
}

function group(name: string, runners: readonly RunnerView[], epoch = 1) {
  return { name, epoch, master: undefined, runners } as unknown as NonNullable<Given['groups']>[0];
}

test('a service in two places gets one warning that names both', (t) => {
  const warnings = warningsOf({
    runners: [runner('a', 'site', 'store'), runner('b', 'site')],
    groups: [group('web', [runner('a', 'site'), runner('b', 'mail')]), group('post', [])],
  });
  t.deepEqual(warnings, [
    'service site is in no group and in group web: put it in the same group on all hosts, or it may be promoted twice',
  ]);
});

test('electors that do not know groups are reported only until a group has had a master', (t) => {
  const given = { runners: [], groupsAwait: ['b'] };
  t.is(warningsOf({ ...given, groups: [group('web', [], 0)] }).length, 1);
  t.deepEqual(warningsOf({ ...given, groups: [group('web', [], 3)] }), []);
  t.deepEqual(warningsOf({ ...given, groups: [] }), []);
});
