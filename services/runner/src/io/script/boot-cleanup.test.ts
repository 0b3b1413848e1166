// Tests that koi-runner removes only its own files from the state directory.
import { randomUUID } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { FolderEntry } from '@koi/lib/services/service-place';
import test, { type ExecutionContext } from 'ava';
import { removeEarlierBoot } from './boot-cleanup.ts';
import { ScriptCopies } from './script-copies.ts';
import { makeFifos } from './script-output.ts';
import { ScriptReportFiles } from './script-report-files.ts';

const OWN = {
  boot: `${randomUUID()}\n`,
  cgroup: '/sys/fs/cgroup/koi-services-0123456789ab\n',
  'copies/web/stop': 'exit',
  'copies/web/stop.koi-starter': 'exec',
  'deadman/lease': '7 1 0\n',
  'deadman/lock.7': 'runner',
  'groups/web': '12 3456\n',
  [`runs/${randomUUID()}-3/order`]: '{}',
  'tell/ask/web': '',
  'tell/web/health': '',
  'tell/earlier/data': '5',
};

const FOREIGN = [
  'copies/db/dump',
  'deadman/notes',
  'fifos',
  'groups/admins',
  'output/web.start',
  'runs/2024-1/order',
  'tell/story/one',
];

function stateWith(t: ExecutionContext, files: Readonly<Record<string, string>>) {
  const state = mkdtempSync(join(tmpdir(), 'koi-state-'));
  t.teardown(() => rmSync(state, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(state, name)), { recursive: true });
    writeFileSync(join(state, name), text);
  }
  const warnings: string[] = [];
  return { state, warnings, log: { warn: (text: string) => void warnings.push(text) } };
}

test("koi's files of an earlier boot go without a warning", (t) => {
  const { state, warnings, log } = stateWith(t, OWN);
  mkdirSync(join(state, 'output'));
  makeFifos([join(state, 'output/web.stop')]);
  removeEarlierBoot(state, log);
  t.deepEqual(readdirSync(state), ['boot']);
  t.deepEqual(warnings, []);
});

test('other files in directories of the same names stay, and are named', (t) => {
  const foreign = Object.fromEntries(FOREIGN.map((name) => [name, 'my text']));
  const { state, warnings, log } = stateWith(t, { ...OWN, ...foreign });
  removeEarlierBoot(state, log);
  const isThere = (name: string) => existsSync(join(state, name));
  t.deepEqual([...Object.keys(OWN), ...FOREIGN].filter(isThere), ['boot', ...FOREIGN]);
  for (const name of FOREIGN) t.true(warnings.join().includes(name.split('/', 2).join('/')), name);
});

for (const name of ['boot', 'cgroup', 'cgroup/notes']) {
  test(`somebody's file ${name} is not replaced`, (t) => {
    const { state, log } = stateWith(t, { [name]: 'my text' });
    t.throws(() => removeEarlierBoot(state, log), { message: /koi needs that name: move it/ });
    t.is(readFileSync(join(state, name), 'utf8'), 'my text');
  });
}

test("the copy of a service's scripts does not replace somebody's directory", async (t) => {
  const { state, warnings, log } = stateWith(t, { 'copies/db/dump': 'rows', 'db/stop': 'exit' });
  const entry = { name: 'db', place: { kind: 'directory', directory: join(state, 'db') } };
  await new ScriptCopies(join(state, 'copies'), log).refresh([entry as FolderEntry]);
  t.deepEqual(readdirSync(join(state, 'copies/db')), ['dump']);
  t.regex(warnings.join(), /copies\/db does not look like one of koi's directories/);
});

test("a request for a status does not remove somebody's file next to it", async (t) => {
  const { state } = stateWith(t, { 'tell/ask/notes': 'my text' });
  const reportFiles = new ScriptReportFiles(state);
  t.teardown(() => reportFiles.close());
  reportFiles.directoryOf('web');
  const asked = new Promise((resolve) => reportFiles.listen(resolve));
  writeFileSync(join(state, 'tell/ask/web'), '');
  t.is(await asked, 'web');
  t.deepEqual(readdirSync(join(state, 'tell/ask')), ['notes']);
});
