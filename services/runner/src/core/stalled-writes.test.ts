// D16: how koi-runner reports a primary whose writes have stalled, and when it lets a service write alone.
import { bulletinOf } from '@koi/lib/protocol/bulletin';
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import test from 'ava';
import type { Effect } from './facts/effect.ts';
import { definition, reports, Trial } from './runner-core.fixture.ts';

const DISK = definition('disk', 10);

function bulletinWith(number: number, members: readonly string[], next: readonly string[] = []) {
  const set: InSyncSet = {
    service: 'disk',
    number,
    members,
    next,
    commits: 'available',
    needed: undefined,
    end: undefined,
  };
  return { bulletin: bulletinOf([], [], [set]) };
}

function stall(trial: Trial): readonly Effect[] {
  return trial.feed({ kind: 'status-wanted', service: 'disk', isStalled: true });
}

function endStatus(trial: Trial, replicas: readonly string[]): void {
  const reported = { replication: { commits: 'available', replicas, inForce: 1 } } as const;
  const { run } = trial.script('disk');
  trial.feed({ kind: 'script-ended', run, end: { kind: 'exited', code: 90 }, reported });
}

/** A master whose last status has found the standby b, which is in sync. */
function mirrored(): Trial {
  const trial = Trial.master(DISK);
  trial.promote(1, 1_600, bulletinWith(1, ['a', 'b']));
  endStatus(trial, ['b']);
  return trial;
}

const replicationOf = (trial: Trial) => trial.report?.services[0]?.replication;

const aloneIn = (effects: readonly Effect[]) =>
  effects.flatMap((effect) => (effect.kind === 'alone' ? [effect.services] : []));

test('a stall is reported at once, also in maintenance, and ends when the host is alone', (t) => {
  const trial = mirrored();
  const maintenance = { on: true, change: 1 };
  trial.promote(1, 1_600, { maintenance });
  t.is(reports(stall(trial)).length, 1);
  t.like(replicationOf(trial), { stalled: true, inForce: 0 });
  t.deepEqual(replicationOf(trial)?.replicas, []);
  t.deepEqual(trial.scripts, []);
  trial.promote(1, 1_600, { maintenance, ...bulletinWith(2, ['a'], ['a', 'b']) });
  t.true(replicationOf(trial)?.stalled, 'there is a proposal');
  trial.promote(1, 1_600, { maintenance, ...bulletinWith(3, ['a']) });
  t.is(replicationOf(trial)?.stalled, undefined);
  t.deepEqual(replicationOf(trial)?.replicas, [], 'the old status does not count again');
  t.deepEqual(reports(stall(trial)), [], 'it may already write alone');
});

test('a stall counts from the start of promote until demote has succeeded', (t) => {
  const trial = Trial.standby(DISK);
  stall(trial);
  t.is(replicationOf(trial), undefined);
  trial.finish();
  trial.promote(1);
  t.deepEqual(trial.scripts, ['disk promote']);
  stall(trial);
  t.like(replicationOf(trial), { stalled: true, commits: undefined });
  trial.finish();
  trial.assign({ release: 1 });
  t.deepEqual(trial.scripts, ['disk demote']);
  t.true(replicationOf(trial)?.stalled);
  trial.end('disk');
  t.is(replicationOf(trial)?.stalled, undefined);
});

test('only a status that began after the stall ends it by reporting a standby', (t) => {
  const trial = mirrored();
  trial.feed({ kind: 'status-wanted', service: 'disk' });
  stall(trial);
  endStatus(trial, ['b']);
  t.like(replicationOf(trial), { stalled: true, inForce: 0 });
  t.deepEqual(replicationOf(trial)?.replicas, []);
  endStatus(trial, ['b']);
  t.like(replicationOf(trial), { stalled: undefined, replicas: ['b'], inForce: 1 });
});

test('the permission to write alone is withdrawn before a script gets a proposal', (t) => {
  const trial = mirrored();
  t.deepEqual(aloneIn(trial.promote(1, 1_600, bulletinWith(2, ['a']))), [['disk']]);
  endStatus(trial, ['b']);
  t.deepEqual(aloneIn(trial.promote(1, 1_600, bulletinWith(3, ['a']))), [], 'nothing has changed');
  endStatus(trial, ['b']);
  const effects = trial.promote(1, 1_600, bulletinWith(4, ['a'], ['a', 'b']));
  t.deepEqual(effects[0], { kind: 'alone', services: [] });
  t.true(effects.some(({ kind }) => kind === 'run'));
});

test('a new process corrects the files when it gets its first bulletin, and not before', (t) => {
  const trial = mirrored();
  t.deepEqual(aloneIn([...trial.restart(), ...trial.folder(DISK), ...trial.promote(1)]), []);
  const [first] = trial.promote(1, 1_600, bulletinWith(2, ['b']));
  t.deepEqual(first, { kind: 'alone', services: [] });
});
