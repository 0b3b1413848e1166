// Tests `koi-elector continue-with` as a process: the step of `koi-setup continue-without` that changes a record.
import { spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { lockDirectory } from '@koi/lib/daemon/directory-lock';
import test, { type ExecutionContext } from 'ava';
import { charterOf } from '../../../services/elector/src/core/elector-core.fixture.ts';
import { SKIPPED_TERMS } from '../../../services/elector/src/core/leadership/lost-majority.ts';
import {
  RECORD_FILE,
  readRecord,
  writeRecord,
} from '../../../services/elector/src/io/record-file.ts';
import { builtPrograms } from '../../daemons/cluster/built-programs.ts';
import { HostDirectory } from './host-directory.ts';

const CONFIG = `cluster: shop
name: a
electors:
  - { name: a, address: "127.0.0.1:1" }
  - { name: b, address: "127.0.0.1:2" }
  - { name: c, address: "127.0.0.1:3" }
tls: insecure
elector: { stateDirectory: state }
`;

/** The stopped elector a of three. */
async function survivor(t: ExecutionContext, hasCharter = true) {
  const host = new HostDirectory(t);
  host.write('.', { 'koi.yaml': CONFIG });
  const state = join(host.folder, 'state');
  mkdirSync(state, { mode: 0o700 });
  const charter = hasCharter ? charterOf(4, { electors: ['a', 'b', 'c'] }) : undefined;
  await writeRecord(state, { grantedTerm: 5, grantedTo: 'b', charter });
  const continueWith = (...names: readonly string[]) => {
    const words = [builtPrograms.elector, 'continue-with', '--config', host.config, ...names];
    return spawnSync(process.execPath, words, { encoding: 'utf8', timeout: 60_000 });
  };
  return { host, state, continueWith };
}

test('the survivors become the whole list, and a second run changes nothing', async (t) => {
  const { state, continueWith } = await survivor(t);
  t.like(continueWith('a'), { status: 0, stderr: '' });
  const record = await readRecord(state);
  t.like(record, { grantedTerm: 5 + SKIPPED_TERMS, grantedTo: undefined });
  t.deepEqual(record.charter?.electors, ['a']);
  t.is(continueWith('a').status, 0);
  t.deepEqual(await readRecord(state), record);
});

test('wrong names and a running elector leave the record alone', async (t) => {
  const { state, continueWith } = await survivor(t);
  const before = await readRecord(state);
  for (const names of [[], ['b'], ['a', 'z']]) {
    const { status, stderr } = continueWith(...names);
    t.is(status, 1);
    t.regex(stderr, /^koi-elector: list the remaining electors from .*, including a\n$/);
  }
  const lock = await lockDirectory(state);
  const { status, stderr } = continueWith('a');
  await lock.release();
  t.is(status, 1);
  t.regex(stderr, /stop koi-elector first/);
  t.deepEqual(await readRecord(state), before);
});

test('an elector without a charter cannot continue', async (t) => {
  const { status, stderr } = (await survivor(t, false)).continueWith('a');
  t.is(status, 1);
  t.regex(stderr, /a has no charter/);
});

skipIfMissing(test, missingRoot())(
  'root leaves the record to the user of the elector',
  async (t) => {
    const { host, state, continueWith } = await survivor(t);
    const [record, nobody] = [join(state, RECORD_FILE), 65_534];
    chmodSync(host.folder, 0o755);
    for (const path of [state, record]) chownSync(path, nobody, nobody);
    t.like(continueWith('a'), { status: 0, stderr: '' });
    t.like(statSync(record), { uid: nobody, gid: nobody });
  },
);
