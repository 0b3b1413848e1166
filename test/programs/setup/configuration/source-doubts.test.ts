// When a master's files may be copied to another host, by the leader's view.
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult, type ServiceSchema, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import test from 'ava';
import { viewAfterSurveys } from '../../../../services/setup/src/configuration/proven-sources.ts';
import type { Executor } from '../../../../services/setup/src/hosts/host-work.ts';
import { overSsh } from '../../../../services/setup/src/hosts/shell-host.ts';
import { doubtAbout, type Source } from '../../../../services/setup/src/hosts/source-doubts.ts';
import { Moments } from '../memory/interruptions.ts';

type Changes = Omit<MessageInitShape<typeof ServiceSchema>, '$typeName'>;

const { FAILED, PASSED, WARNING } = CheckResult;
const WEB: Source = { master: 'a', service: 'web', kind: 'application' };
const FAILS = { checks: [{ name: 'status-master', result: FAILED, text: 'answers 500' }] };

function viewOf(web: Changes, php: Changes = {}, target = '') {
  const services = Object.entries({ web, php, db: {} }).map(([name, changes]) => ({
    name,
    state: ServiceState.PROMOTED,
    ...changes,
  }));
  const runners = [{ name: 'a', state: RunnerState.MASTER, services }];
  return create(ClusterSchema, { leader: 'c', master: 'a', target, runners });
}

test('files are copied from a master whose checks have passed', (t) => {
  const checks = ['status-master', 'same-files'].map((name) => ({ name, result: PASSED }));
  t.is(doubtAbout(WEB, viewOf({ checks })), undefined);
  t.is(doubtAbout(WEB, viewOf({}, { ...FAILS, onProbation: true })), undefined);
});

test('no result yet is no pass, for any service of the group', (t) => {
  for (const changes of [
    { checks: [{ name: 'status-master', result: FAILED, untried: true }] },
    { state: ServiceState.STARTED },
    { state: ServiceState.DEMOTING },
    { state: ServiceState.PROMOTING },
    { restarting: true },
  ])
    for (const view of [viewOf(changes), viewOf({}, changes)])
      t.like(doubtAbout(WEB, view), { kind: 'pending' });
  t.like(doubtAbout(WEB, viewOf({}, {}, 'b')), { kind: 'pending' });
  t.like(doubtAbout(WEB, undefined), { kind: 'pending' });
});

test('an application that rests between two attempts has failed', (t) => {
  const checks = [{ name: 'keeps-running', result: FAILED, text: 'answers 500' }];
  for (const changes of [FAILS, { state: ServiceState.STOPPED, checks }])
    t.regex(doubtAbout(WEB, viewOf({}, changes))?.cause ?? '', /php is not working.*answers 500/);
});

test("a database's new settings may be the cure for its application", (t) => {
  t.is(doubtAbout({ master: 'a', service: 'db', kind: 'server' }, viewOf(FAILS)), undefined);
});

test('K6: a master that took over with other files is in doubt, although it works', (t) => {
  // A host with 0.4.0 reports only the warning.
  const checks = [{ name: 'same-files', result: WARNING, text: 'any words' }];
  for (const changes of [{ unlikeHost: 'b' }, { checks }])
    t.like(doubtAbout(WEB, viewOf(changes)), { kind: 'inherited' });
});

test('K6: a correction on the master counts at once', async (t) => {
  const clock = new Moments();
  let surveyedAt = Number.POSITIVE_INFINITY;
  const executor = {
    clock,
    cluster: async () => viewOf(clock.now() < surveyedAt ? { unlikeHost: 'b' } : {}),
    order: async () => {
      surveyedAt = clock.now() + 2_000;
    },
  } as unknown as Executor;
  const view = await viewAfterSurveys(executor, overSsh('c', 'c', 'root'), [WEB]);
  t.is(doubtAbout(WEB, view), undefined);
});
