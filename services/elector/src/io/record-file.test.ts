// C3: tests the elector's record on disk: a crash never damages it, damage is detected, and if several records
// wait, the newest is written.
import { createHash } from 'node:crypto';
import { appendFile, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { lockDirectory } from '@koi/lib/daemon/directory-lock';
import test, { type ExecutionContext } from 'ava';
import { foundingCharter, foundingRole } from '../core/facts/charter.ts';
import type { ElectorRecord } from '../core/facts/effect.ts';
import {
  DamagedRecordError,
  decodeRecord,
  encodeRecord,
  RECORD_FILE,
  RecordFile,
  readRecord,
} from './record-file.ts';

async function folder(t: ExecutionContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'koi-store-'));
  t.teardown(() => rm(path, { recursive: true, force: true }));
  return path;
}

function record(grantedTerm: number): ElectorRecord {
  const reach = { binding: 824, mastership: 2_678 };
  return { grantedTerm, grantedTo: 'b', charter: undefined, reach };
}

/** Opens a record file. A test can wait for its events. */
function open(directory: string) {
  const events: string[] = [];
  let told = () => {};
  const store = new RecordFile(directory, (input) => {
    if (input.kind === 'persisted') events.push(`persisted ${input.number}`);
    if (input.kind === 'persist-failed') events.push(`failed ${input.number}: ${input.reason}`);
    told();
  });
  const next = () =>
    new Promise<void>((resolve) => {
      told = resolve;
    });
  return { store, events, next };
}

test('C3: without a file the record is empty', async (t) => {
  t.deepEqual(await readRecord(await folder(t)), {
    grantedTerm: 0,
    grantedTo: undefined,
    charter: undefined,
  });
});

test('C3: a written record can be read again, and only its owner can read the file', async (t) => {
  const directory = await folder(t);
  const { store, events, next } = open(directory);
  const written = next();
  store.persist(1, record(7));
  await written;
  t.deepEqual(events, ['persisted 1']);
  t.deepEqual(await readRecord(directory), record(7));
  t.is((await stat(join(directory, RECORD_FILE))).mode & 0o777, 0o600);
});

test('C3: if several records wait, only the newest is written, and it acknowledges the others', async (t) => {
  const directory = await folder(t);
  const { store, events, next } = open(directory);
  store.persist(1, record(1));
  store.persist(2, record(2));
  store.persist(3, record(3));
  while (events.length < 2) await next();
  t.deepEqual(events, ['persisted 1', 'persisted 3']);
  t.deepEqual(await readRecord(directory), record(3));
});

test('C3: a failed write is reported with its reason, and a later one succeeds', async (t) => {
  const directory = await folder(t);
  const missing = join(directory, 'missing');
  const { store, events, next } = open(missing);
  let told = next();
  store.persist(1, record(1));
  await told;
  t.regex(events[0] ?? '', /^failed 1: ENOENT/);
  const lock = await lockDirectory(missing);
  told = next();
  store.persist(2, record(2));
  await told;
  t.is(events[1], 'persisted 2');
  await lock.release();
});

test('C3: a file that a crash left half-written is ignored', async (t) => {
  const directory = await folder(t);
  const { store, next } = open(directory);
  const written = next();
  store.persist(1, record(1));
  await written;
  await writeFile(join(directory, `${RECORD_FILE}.new`), 'koi-elector-record 1 sha');
  t.deepEqual(await readRecord(directory), record(1));
  t.deepEqual(await readdir(directory), [RECORD_FILE]);
});

test('C3: a damaged file is refused with its name and what to do', async (t) => {
  const directory = await folder(t);
  const file = join(directory, RECORD_FILE);
  const { store, next } = open(directory);
  const written = next();
  store.persist(1, record(12));
  await written;
  const whole = await readFile(file, 'utf8');

  const refusal = async () => {
    const error = await t.throwsAsync(readRecord(directory), { instanceOf: DamagedRecordError });
    t.true(error.message.includes(file));
    return error.message;
  };
  await writeFile(file, whole.replace('12', '13'));
  t.regex(await refusal(), /checksum/);
  await writeFile(file, whole.slice(0, -5));
  t.regex(await refusal(), /checksum/);
  await writeFile(file, '');
  t.regex(await refusal(), /first line/);
  await writeFile(file, whole.replace('record 1', 'record 2'));
  t.regex(await refusal(), /says format 2/);
  await writeFile(file, whole);
  await appendFile(file, 'x');
  t.regex(await refusal(), /checksum/);
  await rm(file);
  t.is((await readRecord(directory)).grantedTerm, 0);
});

test('a record with service groups has the second format', (t) => {
  const { charter: _, ...rest } = record(7);
  const charter = { ...foundingCharter(), groups: { web: foundingRole() }, groupEpoch: 3 };
  const text = encodeRecord({ ...rest, charter });
  t.regex(text, /^koi-elector-record 2 /);
  t.deepEqual(decodeRecord(text, 'file').charter, charter);
  t.regex(encodeRecord({ ...rest, charter: foundingCharter() }), /^koi-elector-record 1 /);
});

test('C3: fields that a later version has added are ignored', async (t) => {
  const directory = await folder(t);
  const body = '{"grantedTerm":"7","grantedTo":"b","laterField":{"x":1}}\n';
  const checksum = createHash('sha256').update(body).digest('hex');
  const text = `koi-elector-record 1 sha256 ${checksum}\n${body}`;
  await writeFile(join(directory, RECORD_FILE), text);
  t.deepEqual(await readRecord(directory), record(7));
});

test('only one process can use a state directory', async (t) => {
  const directory = join(await folder(t), 'state');
  const first = await lockDirectory(directory);
  t.is((await stat(directory)).mode & 0o777, 0o700);
  await t.throwsAsync(lockDirectory(directory), { message: /another process is using/ });
  await first.release();
  const second = await lockDirectory(directory);
  await second.release();
  t.deepEqual(await readdir(directory), []);
});

test('if two processes start at the same time, at most one gets the state directory', async (t) => {
  const directory = join(await folder(t), 'state');
  for (let round = 0; round < 20; round += 1) {
    const claims = await Promise.allSettled([lockDirectory(directory), lockDirectory(directory)]);
    const held = claims.filter((claim) => claim.status === 'fulfilled');
    t.true(held.length <= 1);
    for (const claim of held) await claim.value.release();
  }
});

test('the lock of a dead process is ignored', async (t) => {
  const directory = await folder(t);
  const first = await lockDirectory(directory);
  const [name] = await readdir(directory);
  await first.release();
  await writeFile(join(directory, name ?? ''), '');
  const second = await lockDirectory(directory);
  t.is((await readdir(directory)).length, 1);
  await second.release();
});
