// Tests the rules for databases that also apply to a service of the agent `files`.
import test from 'ava';
import { definition } from '../runner-core.fixture.ts';
import { HeldFailures } from './held-failures.ts';
import { Replicas } from './replicas.ts';
import { Service } from './service.ts';
import { ServiceList } from './service-list.ts';
import { takedownReason } from './takedown-reason.ts';

const say = () => {};

function filesService(): Service {
  const service = new Service({ ...definition('files'), inSuspension: 'needless' });
  return Object.assign(service, { hasData: true, promoted: true, knownMaster: 'a' });
}

test('S6: files follow a resumed master at once', (t) => {
  const files = filesService();
  new Replicas().followAnew([files]);
  t.is(files.knownMaster, undefined);
});

test('F5: a new master with files fails only when a standby follows', (t) => {
  const list = new ServiceList(say, [filesService().record, new Service(definition('web')).record]);
  const held = new HeldFailures(list, new Replicas(), say);
  const needed = { host: 'a', data: '1.1' };
  const set = {
    service: 'files',
    number: 1,
    commits: 'off',
    members: ['a', 'b'],
    next: [],
    needed,
    end: undefined,
  } as const;
  const role = { host: 'b', epoch: 2, inSync: [set] };
  held.release(role, 0);
  t.true(held.hold({ service: 'web', action: 'promote', text: 'it has failed' }, role, 0));
});

test("R3: files are handed over in order after an application's failure, but not after a database's", (t) => {
  const files = filesService();
  const failed = Object.assign(new Service(definition('other')), { failure: 'it has ended' });
  const step = { action: 'demote', during: 'demoting', reason: '' } as const;
  t.is(takedownReason(step, files, [files, failed], { reason: 'failure' }), 'shutdown');
  failed.hasData = true;
  t.is(takedownReason(step, files, [files, failed], { reason: 'failure' }), 'failure');
});
