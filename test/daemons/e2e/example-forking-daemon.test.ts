// Tests the example of a daemon that forks into the background, with a real koi-runner: its scripts identify
// the daemon by its process number and start time, so they never confuse it with another process.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { copyService } from '../cluster/copied-service.ts';
import { hostProcesses } from '../cluster/host-processes.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

const example = fileURLToPath(
  new URL('../../../examples/forking-daemon/30-scribe', import.meta.url),
);
const host = 'a';

/** The example keeps its state in /run. */
const asRoot = skipIfMissing(test.serial, missingRoot());

let cluster: TestCluster;
/** A process that has nothing to do with koi. */
let innocent: ChildProcess;

test.before('start', async () => {
  innocent = spawn('sleep', ['600'], { stdio: 'ignore' });
  cluster = await TestCluster.start({
    hosts: [host],
    web: false,
    // Long enough that a killed runner returns within its lease, even on a busy machine.
    times: { masterLease: 6_000, status: 1_000 },
    addServices: (_, services) => copyService(example, join(services, '30-scribe')),
  });
});

test.after.always('remove', async () => {
  innocent.kill();
  if (cluster === undefined) return;
  await cluster.close();
  rmSync(home(), { recursive: true, force: true });
});

/** The directory in which the example stores its data. */
function home(): string {
  return `/run/koi-${cluster.name}-${host}-scribe`;
}

/** The daemon as the example identifies it: boot, process number and start time. */
function who(): string {
  try {
    return readFileSync(join(home(), 'who'), 'utf8').trim();
  } catch {
    return '';
  }
}

function processId(): number {
  return Number(who().split(' ')[1]);
}

/** The role that the daemon reports. Empty if there is no answer. */
function role(): string {
  return spawnSync(join(example, 'scribed'), [home(), 'role'], { encoding: 'utf8' }).stdout.trim();
}

function wordsOf(id: number): readonly string[] {
  try {
    return readFileSync(`/proc/${id}/cmdline`, 'utf8').split('\0');
  } catch {
    // The process has just ended.
    return [];
  }
}

/** The daemons of this cluster. There must be exactly one. */
function scribes(): readonly number[] {
  return hostProcesses(cluster.name, host).filter((id) => {
    // Processes that only pass a command to the daemon have one more word.
    const words = wordsOf(id);
    return words.includes('./scribed') && words.length === 4;
  });
}

/** Waits until the daemon writes, with the leader's current epoch. */
async function untilMaster(): Promise<string> {
  const { epoch } = await cluster.untilSettled(host);
  await cluster.untilTrue(
    `the daemon is master in epoch ${epoch}`,
    () => role() === `master ${epoch}`,
  );
  return who();
}

asRoot('the daemon runs in the background, and writes as master', async (t) => {
  await untilMaster();
  t.deepEqual(scribes(), [processId()]);
  const { epoch } = await cluster.untilSettled(host);
  await cluster.untilTrue(
    'it has written',
    () => readFileSync(join(home(), 'journal'), 'utf8') !== '',
  );
  const [line = ''] = readFileSync(join(home(), 'journal'), 'utf8').split('\n');
  t.is(line, `epoch ${epoch} line 1 by ${processId()}`);
});

asRoot('koi-runner is killed and restarted: the daemon is the same process', async (t) => {
  const before = await untilMaster();
  const since = cluster.host(host).signal('runner', 'SIGKILL');
  cluster.host(host).startDaemon('runner');
  // The old koi-runner may have started the first one.
  await cluster.untilLog('the new koi-runner has asked for two statuses', (lines) => {
    return lines.filter((line) => line.kind === 'begin' && line.at > since).length > 2;
  });
  t.is(await untilMaster(), before);
  t.deepEqual(scribes(), [processId()]);
});

asRoot('the daemon stops writing when demoted, and continues in a new epoch', async (t) => {
  await untilMaster();
  await cluster.admin.of(host).demoteMaster({});
  await cluster.untilTrue('it is a backup', () => role() === 'backup');
  const journal = readFileSync(join(home(), 'journal'), 'utf8');
  await sleep(300);
  t.is(readFileSync(join(home(), 'journal'), 'utf8'), journal);
  await cluster.admin.of(host).electMaster({});
  await untilMaster();
  const { epoch } = await cluster.untilSettled(host);
  await cluster.untilTrue(
    'it writes again',
    () => readFileSync(join(home(), 'journal'), 'utf8') !== journal,
  );
  const added = readFileSync(join(home(), 'journal'), 'utf8').slice(journal.length);
  t.true(added.startsWith(`epoch ${epoch} `), added);
});

asRoot('a killed daemon is found by its status, and started and promoted again', async (t) => {
  const before = await untilMaster();
  process.kill(processId(), 'SIGKILL');
  await cluster.untilTrue(
    'there is another one',
    () => who() !== before && role().startsWith('master'),
  );
  t.deepEqual(scribes(), [processId()]);
});

asRoot('a hanging daemon has failed, and is replaced', async (t) => {
  const before = await untilMaster();
  const hanging = processId();
  process.kill(hanging, 'SIGSTOP');
  await cluster.untilTrue('there is another one', () => who() !== before && role() !== '');
  t.false(scribes().includes(hanging));
  await untilMaster();
});

asRoot('a stopped daemon leaves no process, and no file except its journal', async (t) => {
  await untilMaster();
  t.is(await cluster.host(host).stop('runner'), 0);
  t.deepEqual(scribes(), []);
  t.deepEqual(readdirSync(home()), ['journal']);
});

/** The identity that a living process would have with another boot or start time. */
function remembered(change: { readonly boot?: string; readonly start?: string }): string {
  const boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  const stat = readFileSync(`/proc/${innocent.pid}/stat`, 'utf8');
  const start = stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19];
  return `${change.boot ?? boot} ${innocent.pid} ${change.start ?? start}\n`;
}

for (const [what, change] of [
  ['of an earlier boot', { boot: '00000000-0000-4000-8000-000000000000' }],
  ['whose number is another process by now', { start: '1' }],
] as const) {
  asRoot(`a pid file ${what} is ignored`, async (t) => {
    writeFileSync(join(home(), 'who'), remembered(change));
    writeFileSync(join(home(), 'pid'), `${innocent.pid}\n`);
    cluster.host(host).startDaemon('runner');
    await untilMaster();
    t.not(processId(), innocent.pid);
    t.is(await cluster.host(host).stop('runner'), 0);
    t.deepEqual([innocent.exitCode, innocent.signalCode], [null, null]);
    t.deepEqual(scribes(), []);
  });
}
