// Tests which pages koi-pin keeps in memory, with a real process in the place of the daemon.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';

const PIN = join(import.meta.dirname, 'koi-pin');
const asRoot = skipIfMissing(test, missingRoot());

/** Starts koi-pin for this process. */
function startPin(t: ExecutionContext) {
  const child = spawn(PIN, [String(process.pid), '0']);
  t.teardown(() => child.kill('SIGKILL'));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return { child, nextLine: async () => String((await lines.next()).value) };
}

/** The kilobytes that a process has locked of each file whose path ends like this. */
function lockedOf({ pid }: ChildProcessWithoutNullStreams, ending: string): number {
  return readFileSync(`/proc/${pid}/smaps`, 'utf8')
    .split(/^(?=[0-9a-f]+-)/m)
    .filter((range) => range.split('\n')[0]?.endsWith(ending) && /^VmFlags:.* lo/m.test(range))
    .reduce((sum, range) => sum + Number(/^Rss: +(\d+)/m.exec(range)?.[1]), 0);
}

function directoryIn(t: ExecutionContext, parent: string): string {
  const directory = mkdtempSync(join(parent, 'koi pin-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  return directory;
}

asRoot('of Node, only the pages in use are locked, until the input ends', async (t) => {
  const { child, nextLine } = startPin(t);
  t.regex(await nextLine(), /^locked \d+$/);
  const locked = lockedOf(child, process.execPath);
  t.true(locked > 10_000 && locked < (0.8 * statSync(process.execPath).size) / 1024, `${locked}`);
  child.stdin.end();
  t.deepEqual(await once(child, 'exit'), [0, null]);
});

asRoot(
  'programs with their libraries and directories are locked, and follow changes',
  async (t) => {
    const directory = directoryIn(t, join(import.meta.dirname, '../dist'));
    const mounted = directoryIn(t, '/dev/shm');
    for (const one of [directory, mounted]) writeFileSync(join(one, 'stop'), 'x'.repeat(8_192));
    const { child, nextLine } = startPin(t);
    child.stdin.write(`bash\0${directory}\0${mounted}\0/no/such/file\0\0`);
    await nextLine();
    t.true(lockedOf(child, '/bash') > 500);
    t.regex(readFileSync(`/proc/${child.pid}/maps`, 'utf8'), /libtinfo/);
    t.true(lockedOf(child, `${directory}/stop`) >= 8);
    t.is(lockedOf(child, `${mounted}/stop`), 0, 'a service may have to unmount that');
    writeFileSync(join(directory, 'new'), 'y'.repeat(131_072));
    renameSync(join(directory, 'new'), join(directory, 'stop'));
    child.stdin.write(`${directory}\0\0`);
    await nextLine();
    t.is(lockedOf(child, `${directory}/stop`), 128);
    t.is(lockedOf(child, '(deleted)') + lockedOf(child, '/bash'), 0);
  },
);

asRoot('if the host allows too little, it says so and locks nothing', async (t) => {
  const limited = ['prlimit', '--memlock=1048576', 'setpriv', '--bounding-set=-ipc_lock'];
  // The daemon has the same capabilities, or its pages could not be read.
  const child = spawn('env', [...limited, 'sh', '-c', `exec 3<&0; '${PIN}' $$ 0 <&3; :`]);
  t.teardown(() => child.stdin.end());
  const [line] = await once(createInterface(child.stdout), 'line');
  t.regex(line, /^refused mlock: /);
  const pin = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8').trim();
  t.regex(readFileSync(`/proc/${pin}/status`, 'utf8'), /^VmLck:\s+0 kB/m);
});
