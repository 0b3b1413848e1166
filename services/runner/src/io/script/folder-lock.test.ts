// Tests that only one koi-runner can use a services directory, with several real processes.
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, renameSync, symlinkSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import test, { type ExecutionContext } from 'ava';

const MODULE = fileURLToPath(new URL('./folder-lock.ts', import.meta.url));

/** Takes the directory at each line of input, and prints the result. */
const PROGRAM = `
import { createInterface } from 'node:readline';
const { FolderLock } = await import(process.argv[1]);
process.title = process.argv[3];
const lock = new FolderLock(process.argv[2], 'koi-lock-test\\n');
for await (const line of createInterface({ input: process.stdin })) {
  console.log('said ' + (line === 'release' ? await lock.release() : await lock.take()));
}
`;

class Runner {
  readonly child: ChildProcess;
  readonly #lines: AsyncIterator<string>;

  constructor(t: ExecutionContext, folder: string, name = 'koi-lock-test') {
    const words = ['--input-type=module', '-e', PROGRAM, MODULE, folder, name];
    const child = spawn(process.execPath, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    t.teardown(() => child.kill('SIGKILL'));
    this.child = child;
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  }

  /** Returns why this process may not use the directory. Empty if it may. */
  async take(line = ''): Promise<string> {
    this.child.stdin?.write(`${line}\n`);
    const { value } = await this.#lines.next();
    return String(value).slice('said '.length);
  }
}

async function folderOf(t: ExecutionContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'koi-folder-'));
  t.teardown(() => rm(directory, { recursive: true }));
  mkdirSync(join(directory, 'services'));
  return join(directory, 'services');
}

test('a process that releases the folder leaves it to others', async (t) => {
  const folder = await folderOf(t);
  const first = new Runner(t, folder);
  const second = new Runner(t, folder);
  t.is(await first.take(), '');
  await first.take('release');
  t.is(await second.take(), '');
});

test('the second process learns which one uses the folder, even by another path, and gets it afterwards', async (t) => {
  const folder = await folderOf(t);
  symlinkSync(folder, `${folder}.link`);
  const first = new Runner(t, folder);
  const second = new Runner(t, `${folder}.link`);
  t.is(await first.take(), '');
  t.is(await first.take(), '');
  const why = await second.take();
  t.true(
    why.startsWith(`another koi-runner, process ${first.child.pid}, is using ${folder}.link`),
    why,
  );
  first.child.kill('SIGKILL');
  await new Promise((resolve) => first.child.once('exit', resolve));
  t.is(await second.take(), '');
});

test('a process that is about to end is waited for', async (t) => {
  const folder = await folderOf(t);
  const old = new Runner(t, folder);
  const next = new Runner(t, folder);
  t.is(await old.take(), '');
  setTimeout(() => old.child.kill('SIGKILL'), 500);
  t.is(await next.take(), '');
});

test('other programs do not block the folder, and a new folder at the same path is another one', async (t) => {
  const folder = await folderOf(t);
  const stranger = new Runner(t, folder, 'stranger');
  t.is(await stranger.take(), '');
  const runner = new Runner(t, folder);
  t.is(await runner.take(), '');
  renameSync(folder, `${folder}.old`);
  mkdirSync(folder);
  const other = new Runner(t, folder);
  t.is(await other.take(), '');
  t.regex(await runner.take(), /another koi-runner/);
});
