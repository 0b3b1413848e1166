// Tests the first log line of koi-runner: where it continues, or why it cannot.
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { definition, Trial } from '../core/runner-core.fixture.ts';
import { describeFoundRecord, RecordStore } from './record-store.ts';

/** A state directory with the record of a master that got a lease of 1.6 s for epoch 1 a moment ago. */
function stateOf(t: ExecutionContext) {
  const folder = mkdtempSync(join(tmpdir(), 'koi-account-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const directory = join(folder, 'state');
  mkdirSync(directory);
  const trial = Trial.master(definition('disk', 10), definition('web', 20));
  const records = () => trial.effects.filter((effect) => effect.kind === 'record');
  // The test's clock is also the host's uptime, so times need no translation.
  const storeOf = (boot = 'boot-1') =>
    new RecordStore(directory, { now: () => trial.now, uptime: () => trial.now, boot });
  const keep = () => {
    const record = records().at(-1)?.record;
    if (record !== undefined) storeOf().keep(record);
  };
  const account = (boot?: string) =>
    describeFoundRecord(storeOf(boot).read(), directory, trial.now);
  return { directory, trial, keep, account };
}

test('no record: the line names the directory', (t) => {
  const { directory, account } = stateOf(t);
  t.deepEqual(account(), {
    level: 'info',
    text:
      `there is no record of an earlier process in ${directory}: ` +
      'the status scripts will show which services are running',
  });
});

test('a record: the line has the services, the epoch and the remaining lease', (t) => {
  const { trial, keep, account } = stateOf(t);
  keep();
  const { level, text } = account();
  t.is(level, 'info');
  t.regex(
    text,
    /^resuming from .*: disk promoted, web promoted; the lease of epoch 1 is valid for .* 1\.6 s$/,
  );
  trial.now += 4_000;
  t.regex(account().text, /; the lease of epoch 1 ended 2\.4 s ago$/);
});

test('a service on its way, and an epoch that was released', (t) => {
  const { trial, keep, account } = stateOf(t);
  trial.assign({ target: 'standby', release: 1 });
  keep();
  t.regex(account().text, /web demoting; the lease of epoch 1 is valid/);
  trial.end('web');
  trial.end('disk');
  keep();
  t.regex(account().text, /disk started, web started.*; epoch 1 was released$/);
});

test('a record of an earlier boot, and a damaged one: the line has the path', (t) => {
  const { directory, keep, account } = stateOf(t);
  keep();
  const file = join(directory, 'record.json');
  t.deepEqual(account('boot-2'), {
    level: 'warn',
    text:
      `${file} is from an earlier boot, so nothing listed in it is still running: ` +
      'the status scripts will show which services are running',
  });
  writeFileSync(file, readFileSync(file, 'utf8').slice(0, 100));
  t.is(account().level, 'warn');
  t.true(account().text.startsWith(`${file} is damaged: `));
  const lost =
    /, but koi-runner may have run since this host booted: services without a clear status will be demoted before/;
  t.regex(account().text, lost);
  rmSync(file);
  t.regex(account().text, /^there is no record of an earlier process in /);
  t.regex(account().text, lost);
});
