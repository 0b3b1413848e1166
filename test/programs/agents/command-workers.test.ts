// Tests that the agent `command` ends the workers of its program, however they have left its process group.

import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import test, { type ExecutionContext } from 'ava';
import { readPopulated, removeCgroup } from '../../../services/runner/src/io/process/cgroup.ts';
import { missingCgroups } from '../../../services/runner/src/io/process/cgroup-need.fixture.ts';
import { openCgroupPlace } from '../../../services/runner/src/io/process/cgroup-place.ts';
import { readText } from '../../../services/runner/src/io/process/text-file.ts';
import { TrialService } from './trial-service.ts';

const asRoot = skipIfMissing(test.serial, missingRoot());
const withCgroups = skipIfMissing(test.serial, missingRoot() ?? missingCgroups());

const WORKER = `sh -c 'trap "" TERM; echo worker $$; exec sleep 100'`;
const QUOTED = `'${WORKER.replaceAll("'", "'\\''")}'`;

/** These workers stay in the program's session, or their parents do. */
const ATTACHED = [
  `timeout 100 ${WORKER}`,
  `(timeout 100 ${WORKER} &)`,
  `su -s /bin/sh daemon -c ${QUOTED}`,
  `runuser -l -s /bin/sh daemon -c ${QUOTED}`,
  `setsid ${WORKER}`,
];
const ALL = [...ATTACHED, `env -i setsid --fork ${WORKER}`];

const isAlive = (id: number) => /\) [^ZX] /.test(readText(`/proc/${id}/stat`));

/** A service whose program starts workers. */
class Job {
  readonly service: TrialService;
  readonly variables: Record<string, string> = {};
  readonly #t: ExecutionContext;
  readonly #count: number;
  readonly #program: string;

  constructor(t: ExecutionContext, calls: readonly string[], first = ':') {
    this.#t = t;
    this.#count = calls.length;
    this.#program = `${first}; echo program $$; ${calls.join(' & ')} & wait`;
    const command = ['/bin/sh', '-c', this.#program];
    const settings = { when: 'master', 'stop-signal': 'TERM', command };
    this.service = new TrialService({ agent: 'command', settings });
    t.teardown(() => {
      this.run('stop', { KOI_TIME: '1000' });
      spawnSync('kill', [
        '-KILL',
        ...[...this.living('worker'), ...this.living('other')].map(String),
      ]);
      this.service.remove();
    });
  }

  /** Gives the service a cgroup, with the children of two koi-runners. */
  addCgroup(): void {
    const cgroup = openCgroupPlace(this.service.folder);
    for (const child of ['9', '10']) mkdirSync(join(cgroup, child), { recursive: true });
    this.variables['KOI_CGROUP'] = cgroup;
    this.#t.teardown(async () => {
      writeFileSync(join(cgroup, 'cgroup.kill'), '1');
      await until(() => !readPopulated(cgroup));
      removeCgroup(cgroup);
    });
  }

  run(action: string, changes: Readonly<Record<string, string>> = {}): number {
    return this.service.runPromoted(action, { ...this.variables, ...changes }).code;
  }

  /** Runs lines of sh in a child of the service's cgroup, if it has one. */
  runIn(child: string, lines: string): void {
    const enter = `[ -z "$KOI_CGROUP" ] || echo 0 >"$KOI_CGROUP/${child}/cgroup.procs"`;
    const variables = this.service.environment('promote', this.variables);
    this.service.runCommand(['setsid', 'sh', '-c', `${enter}; ${lines}`, this.#program], variables);
  }

  async promote(): Promise<void> {
    this.#t.is(this.run('promote'), 0);
    await this.#untilWorking();
  }

  async #untilWorking(): Promise<void> {
    const explain = () => this.service.log;
    await until(() => this.living('worker').length === this.#count, { explain });
  }

  async killWatcher(): Promise<void> {
    const watcher = Number.parseInt(readFileSync(this.service.memory, 'utf8'), 10);
    process.kill(watcher, 'SIGKILL');
    await until(() => !isAlive(watcher));
  }

  living(kind: 'program' | 'worker' | 'other'): readonly number[] {
    const lines = this.service.log.matchAll(new RegExp(`${kind} (\\d+)$`, 'gm'));
    return [...lines].map(([, id]) => Number(id)).filter(isAlive);
  }

  /** Asserts that an action succeeds, and that nothing of the program runs when it has ended. */
  assertEndedBy(action: string, changes: Readonly<Record<string, string>> = {}): void {
    this.#t.is(this.run(action, changes), 0, this.service.log);
    this.#t.deepEqual([...this.living('program'), ...this.living('worker')], []);
  }
}

for (const action of ['demote', 'stop']) {
  asRoot(`${action} ends all workers, even without cgroups`, async (t) => {
    const job = new Job(t, ALL);
    await job.promote();
    job.assertEndedBy(action);
  });
}

for (const hasWatcher of [true, false]) {
  const title = `without its record, the cgroup shows the program ${hasWatcher ? 'and' : 'without'} its watcher`;
  withCgroups(title, async (t) => {
    const job = new Job(t, ATTACHED);
    job.addCgroup();
    await job.promote();
    if (!hasWatcher) await job.killWatcher();
    rmSync(job.service.memory);
    t.is(job.run('status'), 90);
    rmSync(job.service.memory);
    job.assertEndedBy('demote');
  });
}

asRoot('the stop after its failure kills a hung program after 5 s', async (t) => {
  const job = new Job(t, ATTACHED, "trap '' TERM");
  await job.promote();
  const began = performance.now();
  job.assertEndedBy('stop', { KOI_TIME: '60000', KOI_REASON: 'failure' });
  t.true(performance.now() - began < 20_000);
});

asRoot('the workers of a program that ignores its signal are killed with it', async (t) => {
  const job = new Job(t, ALL, "trap '' TERM");
  await job.promote();
  job.assertEndedBy('demote', { KOI_TIME: '3000', KOI_REASON: 'lost-lease' });
});

asRoot('the workers end with a program that crashes, before any script runs', async (t) => {
  const job = new Job(t, ALL);
  await job.promote();
  for (const id of job.living('program')) process.kill(id, 'SIGKILL');
  await until(() => job.run('status') === 1);
  t.deepEqual(job.living('worker'), []);
});

asRoot('without its watcher and cgroups, the session leads to the workers', async (t) => {
  const job = new Job(t, ATTACHED);
  await job.promote();
  await job.killWatcher();
  job.assertEndedBy('demote');
});

asRoot('a promotion first ends the workers that a killed program has left', async (t) => {
  const job = new Job(t, [`timeout 100 ${WORKER}`]);
  await job.promote();
  const workers = job.living('worker');
  await job.killWatcher();
  for (const id of job.living('program')) process.kill(id, 'SIGKILL');
  await until(() => job.living('program').length === 0);
  t.is(job.run('promote'), 0);
  t.false(workers.some(isAlive));
});

asRoot("a process that has got the watcher's number is left alone", async (t) => {
  const job = new Job(t, []);
  job.runIn('', `setsid sh -c 'echo $$ 1 >${job.service.memory}; echo other $$; exec sleep 100' &`);
  await until(() => job.living('other').length === 1);
  t.is(job.run('demote'), 0);
  t.is(job.living('other').length, 1);
});

withCgroups('without its watcher, the cgroup has the workers, and nothing else', async (t) => {
  const job = new Job(t, ALL);
  job.addCgroup();
  await job.promote();
  job.runIn('9', 'sleep 100 & echo other $!');
  await job.killWatcher();
  job.assertEndedBy('demote');
  t.is(job.living('other').length, 1);
});
