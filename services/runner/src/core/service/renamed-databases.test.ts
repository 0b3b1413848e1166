// Tests that a database does not run under a new name while the cluster knows the old one (D12).
import { bulletinOf } from '@koi/lib/protocol/bulletin';
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import test from 'ava';
import type { ServiceDefinition } from '../facts/service-definition.ts';
import { begun, definition, Trial } from '../runner-core.fixture.ts';

const OLD: ServiceDefinition = { ...definition('old', 50), inSuspension: 'frozen' };
const NEW: ServiceDefinition = { ...OLD, name: 'new' };
const SET: InSyncSet = {
  service: 'old',
  number: 1,
  members: ['a', 'b'],
  commits: 'available',
  next: [],
  needed: undefined,
  end: undefined,
};
const KNOWN = { bulletin: bulletinOf([], [], [SET]) };

const scriptsOfNew = ({ effects }: Trial) => begun(effects).filter((one) => one.startsWith('new'));

function masterAfterChange(...directory: readonly ServiceDefinition[]): Trial {
  const trial = Trial.master(OLD);
  trial.promote(1, 1_600, KNOWN);
  trial.folder(...directory);
  trial.finish();
  return trial;
}

test('D12: a renamed database runs no script until its old name is forgotten', (t) => {
  const trial = masterAfterChange(NEW);
  t.deepEqual(scriptsOfNew(trial), []);
  const effects = trial.promote(1, 1_600, { bulletin: bulletinOf([], [], []) });
  t.true(effects.some(({ kind }) => kind === 'read-folder'));
  trial.folder(NEW);
  trial.finish();
  t.is(trial.stateOf('new'), 'promoted');
});

test('D12: nor does it if koi-runner reads the directory before it hears the leader', (t) => {
  const trial = masterAfterChange(NEW);
  trial.restart();
  trial.folder(NEW);
  trial.promote(1, 1_600, KNOWN);
  trial.finish();
  t.deepEqual(scriptsOfNew(trial), []);
});

test('D12: a further database, or another kind of service, does not wait', (t) => {
  t.is(masterAfterChange(OLD, NEW).stateOf('new'), 'promoted');
  t.is(masterAfterChange({ ...NEW, inSuspension: 'needless' }).stateOf('new'), 'promoted');
});

test("D12: a user's new service waits on the master, since its scripts may run that database", (t) => {
  t.deepEqual(scriptsOfNew(masterAfterChange(definition('new', 50))), []);
});

test('D12: it does not wait on a host that is not master, such as one with only a proxy', (t) => {
  const trial = Trial.standby(definition('proxy', 10));
  trial.assign(KNOWN);
  trial.folder(definition('proxy', 10), definition('new', 50));
  trial.finish();
  t.is(trial.stateOf('new'), 'started');
});

test('M17: a copy of a database waits while the file of the original cannot be read', (t) => {
  const trial = Trial.standby({ ...definition('old', 50), objection: 'its file is wrong' });
  trial.assign(KNOWN);
  trial.folder({ ...definition('old', 50), objection: 'its file is wrong' }, NEW);
  trial.finish();
  t.deepEqual(scriptsOfNew(trial), []);
});
