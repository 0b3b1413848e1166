// M6: tests that the next process can read the record of a koi-runner with its own clock, and that a record
// that cannot be trusted is reported and ignored.
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { RunnerRecord } from '../core/facts/record.ts';
import type { ServiceDefinition } from '../core/facts/service-definition.ts';
import { definition, Trial } from '../core/runner-core.fixture.ts';
import { RecordStore } from './record-store.ts';

const NEVER = Number.POSITIVE_INFINITY;

async function directoryOf(t: ExecutionContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'koi-record-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  const directory = join(folder, 'state');
  await mkdir(directory);
  return directory;
}

/** The record of a master whose second service is being promoted. */
function someRecord(): RunnerRecord {
  const trial = Trial.standby(definition('disk', 10), definition('web', 20));
  trial.promote(1);
  trial.end('disk');
  const last = trial.effects.findLast((effect) => effect.kind === 'record');
  if (last === undefined) throw new Error('nothing was kept');
  return last.record;
}

test('a record is translated to the clock of the next process', async (t) => {
  const directory = await directoryOf(t);
  const record = someRecord();
  const before = { now: () => 3_000, uptime: () => 1_000_000, boot: 'b' };
  new RecordStore(directory, before).keep(record);
  // 500 ms later, by the clock of a process that has just started.
  const after = { now: () => 20, uptime: () => 1_000_500, boot: 'b' };
  const found = new RecordStore(directory, after).read();
  t.is(found.objection, '');
  const left = record.lease.leaseEnd - 3_000;
  t.is(found.record?.lease.leaseEnd, 20 + left - 500 - 10);
  t.is(found.record?.lease.killAt, NEVER);
  t.is(found.record?.lease.told?.target, 'master');
  t.deepEqual(
    found.record?.services.map(({ state }) => state),
    ['promoted', 'promoting'],
  );
  t.is(found.record?.services[0]?.running, undefined);
  t.is(found.record?.services[1]?.running?.action, 'promote');
});

test('the settings in a koi-service.yaml are part of the record', async (t) => {
  const own: Partial<ServiceDefinition> = {
    extra: ['before-demote'],
    status: { every: 1_000, fall: 3 },
    timeouts: { demote: 10_000, 'before-demote': 5_000 },
  };
  const variables = { KOI_SET_UNIT: 'two\nlines' };
  const settings = { agent: '/agents/proxy', shared: ['stop'], variables } as const;
  const place = { kind: 'directory', directory: '/etc/koi/services/disk', settings } as const;
  const clocks = { now: () => 0, uptime: () => 0, boot: 'b' };
  const store = new RecordStore(await directoryOf(t), clocks);
  const record = someRecord();
  const services = record.services.map((service) => ({
    ...service,
    definition: { ...service.definition, ...own, place },
  }));
  store.keep({ ...record, services });
  const found = store.read();
  t.like(found.record?.services[0]?.definition, own);
  t.like(found.places[0], { ...own, place });
});

test('without a record there is no objection', async (t) => {
  const clocks = { now: () => 0, uptime: () => 0, boot: 'b' };
  const found = new RecordStore(await directoryOf(t), clocks).read();
  t.deepEqual(found, { record: undefined, places: [], objection: '' });
});

test('a record of an earlier boot is recognised', async (t) => {
  const directory = await directoryOf(t);
  const clocks = { now: () => 0, uptime: () => 0 };
  new RecordStore(directory, { ...clocks, boot: 'b' }).keep(someRecord());
  const found = new RecordStore(directory, { ...clocks, boot: 'c' }).read();
  t.is(found.record, undefined);
  t.regex(found.objection, /earlier boot/);
});

test('a damaged record is reported, and ignored completely', async (t) => {
  const directory = await directoryOf(t);
  const clocks = { now: () => 0, uptime: () => 0, boot: 'b' };
  const store = new RecordStore(directory, clocks);
  store.keep(someRecord());
  const path = join(directory, 'record.json');
  const whole = await readFile(path, 'utf8');
  for (const text of [whole.slice(0, -20), '[]', '']) {
    await writeFile(path, text);
    const found = store.read();
    t.true(found.record?.lost);
    t.regex(found.objection, /record\.json is damaged/);
  }
});

test('scripts that this process refuses to run are refused by the next one too', async (t) => {
  const directory = await directoryOf(t);
  const clocks = { now: () => 0, uptime: () => 0, boot: 'b' };
  const record = someRecord();
  const place = { kind: 'directory', directory: '/etc/koi/services/10-disk' } as const;
  const objection = 'others could change them';
  const services = record.services.map((service, index) =>
    index > 0 ? service : { ...service, definition: { ...service.definition, place, objection } },
  );
  new RecordStore(directory, clocks).keep({ ...record, services });
  const found = new RecordStore(directory, clocks).read();
  t.is(found.places.length, 1);
  t.like(found.places[0], { name: 'disk', place, objection, fingerprint: '1' });
  t.is(found.record?.services[0]?.definition.objection, objection);
});

test('an emptied directory is distinguished from one without a record since the boot', async (t) => {
  const directory = await directoryOf(t);
  const clocks = { now: () => 0, uptime: () => 0, boot: 'b' };
  new RecordStore(directory, clocks).keep(someRecord());
  await rm(directory, { recursive: true });
  await mkdir(directory);
  t.true(new RecordStore(directory, clocks).read().record?.lost);
  // After a boot, no service that koi has promoted still runs.
  t.is(new RecordStore(directory, { ...clocks, boot: 'c' }).read().record, undefined);
});

test('a damaged record of an earlier boot does not matter', async (t) => {
  const directory = await directoryOf(t);
  const clocks = { now: () => 0, uptime: () => 0 };
  new RecordStore(directory, { ...clocks, boot: 'b' }).keep(someRecord());
  await writeFile(join(directory, 'record.json'), '');
  t.is(new RecordStore(directory, { ...clocks, boot: 'c' }).read().record, undefined);
});

test('the file has the lease under the key that every release reads and writes', async (t) => {
  const directory = await directoryOf(t);
  new RecordStore(directory, { now: () => 0, uptime: () => 0, boot: 'b' }).keep(someRecord());
  const { record } = JSON.parse(await readFile(join(directory, 'record.json'), 'utf8'));
  t.deepEqual(Object.keys(record), ['mandate', 'recovery', 'goingDown', 'run', 'services']);
  t.is(record.mandate.epoch, 1);
});

test('a field that version 0.3.0 has stored as null is read as empty', async (t) => {
  const directory = await directoryOf(t);
  const store = new RecordStore(directory, { now: () => 0, uptime: () => 0, boot: 'b' });
  store.keep(someRecord());
  const path = join(directory, 'record.json');
  const stored = JSON.parse(await readFile(path, 'utf8'));
  stored.record.mandate.told = null;
  stored.record.services[0].running = null;
  await writeFile(path, JSON.stringify(stored));
  t.like(store.read().record, { lease: { told: undefined }, services: [{ running: undefined }] });
});

test('M4: a record of the first version has no demoteGrace, and gets the lowest one', async (t) => {
  const directory = await directoryOf(t);
  const clocks = { now: () => 0, uptime: () => 0, boot: 'b' };
  const graceFound = () => new RecordStore(directory, clocks).read().record?.lease.demoteGrace;
  new RecordStore(directory, clocks).keep(someRecord());
  t.is(graceFound(), 1_000);
  const path = join(directory, 'record.json');
  const old = (await readFile(path, 'utf8')).replace(',"demoteGrace":1000', '');
  await writeFile(path, old);
  t.is(graceFound(), 100);
});

test('doubts about a service are part of the record', async (t) => {
  const directory = await directoryOf(t);
  const clocks = { now: () => 0, uptime: () => 0, boot: 'b' };
  const trial = Trial.master({ ...definition('web'), missing: ['demote'] });
  const kept = () => {
    const last = trial.effects.findLast((effect) => effect.kind === 'record');
    if (last !== undefined) new RecordStore(directory, clocks).keep(last.record);
    return new RecordStore(directory, clocks).read().record;
  };
  trial.restart(10, false);
  t.true(kept()?.lost);
  trial.folder({ ...definition('web'), missing: ['demote'] });
  const found = kept();
  t.is(found?.lost, undefined);
  t.is(found?.services[0]?.doubt, 'status');
  t.deepEqual(found?.services[0]?.definition.missing, ['demote']);
});
