// Tests what the track record gives the koi-runner of the next boot (K7).
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Config } from '@koi/lib/config/config';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import { createFolderReader } from '@koi/lib/services/services-folder';
import test, { type ExecutionContext } from 'ava';
import { definition, Trial } from '../core/runner-core.fixture.ts';
import { TrackRecordKeeper } from './track-record.ts';

/** Lets `use` work with a new track record, and returns that record as the next process reads it. */
async function afterBoot(t: ExecutionContext, use: (keeper: TrackRecordKeeper) => void) {
  const stateDirectory = await mkdtemp(join(tmpdir(), 'koi-track-record-'));
  t.teardown(() => rm(stateDirectory, { recursive: true }));
  const config = { cluster: 'shop', name: 'a', runner: { stateDirectory } } as Config;
  const open = () => new TrackRecordKeeper(config, undefined, { warn: (text) => t.fail(text) });
  const keeper = open();
  use(keeper);
  keeper.note(reportOf(1, { services: Trial.standby(definition('web')).runner.services }), []);
  await keeper.flush();
  return open();
}

function noteRecords({ effects }: Trial, keeper: TrackRecordKeeper): void {
  for (const effect of effects) if (effect.kind === 'record') keeper.noteRecord(effect.record);
}

test('K7: the times of a promotion and of a slow demotion outlast a boot', async (t) => {
  const before = Trial.standby(definition('web'));
  before.promote(1, 60_000);
  before.pass(4_000);
  before.finish();
  before.assign({ target: 'standby', release: 1 });
  before.pass(3_000);
  before.finish();
  const keeper = await afterBoot(t, (first) => noteRecords(before, first));
  t.deepEqual(keeper.note(reportOf(1), []).promotionTimes, [{ service: 'web', longest: 4_000 }]);
  const booted = new Trial({ pastTimes: keeper.times });
  booted.folder(definition('web'));
  booted.pass(1_000);
  t.like(booted.report?.slowTakedown, { service: 'web', demotion: 3_000 });
});

test('K7, M17: after a boot, a copy with a lower priority does not replace the original', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'koi-services-'));
  t.teardown(() => rm(directory, { recursive: true }));
  const read = async (knownPaths: readonly string[]) => {
    const contents = await createFolderReader(directory, { warn: t.log }, { knownPaths }).read();
    return contents.kind === 'folder' ? contents.services : [];
  };
  await mkdir(join(directory, '50-web'));
  const before = Trial.standby(...(await read([])));
  const { services } = await afterBoot(t, (first) => noteRecords(before, first));
  await mkdir(join(directory, '40-web'));
  t.like(await read(services.map(({ path }) => path)), [{ name: 'web', priority: 50 }]);
});
