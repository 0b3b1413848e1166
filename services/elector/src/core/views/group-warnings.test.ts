// Tests the warning about a service in two groups.
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { ClusterView, RunnerView } from '../facts/view.ts';
import { groupWarnings } from './cluster-view.ts';

type Given = Pick<ClusterView, 'runners' | 'groups'>;

const warningsOf = (given: Given) => groupWarnings(given as ClusterView);

function runner(name: string, ...services: readonly string[]): RunnerView {
  const report = { ...reportOf(1), services: services.map((one) => ({ name: one })) };
  return { name, report } as unknown as RunnerView;
}

function group(name: string, runners: readonly RunnerView[]) {
  return { name, epoch: 1, master: undefined, runners } as unknown as NonNullable<
    Given['groups']
  >[0];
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
