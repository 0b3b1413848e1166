// Tests koi-deadman with real processes: it demotes services if koi-runner is dead, stopped or stuck, and does
// nothing otherwise.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import test, { type ExecutionContext } from 'ava';
import { findDeadmanProgram } from '../process/deadman-program.ts';
import { readProcess } from '../process/living-process.ts';
import { DeadmanStage } from './deadman-stage.fixture.ts';

function open(t: ExecutionContext): DeadmanStage {
  const stage = new DeadmanStage();
  t.teardown(() => stage.close());
  return stage;
}

for (const how of ['stopped', 'stuck'] as const) {
  test.serial(
    `a ${how} runner: the deadman demotes, and the runner finds the lock and the result`,
    async (t) => {
      const stage = open(t);
      const demoteGrace = 1_000;
      const host = await stage.host({ heartbeat: 50, demoteGrace });
      await host.ask({ kind: 'watch', services: [stage.service('web'), stage.service('db')] });
      const { leaseEnd = 0 } = await host.ask({ kind: 'lease', epoch: 7, length: 300 });
      if (how === 'stopped') host.signal('SIGSTOP');
      const hung = how === 'stuck' ? host.ask({ kind: 'hang', length: 1_200 }) : undefined;
      await until(() => stage.result);
      const late = (stage.noteAt('web demote begin') ?? 0) - leaseEnd;
      t.log(`the first demote began ${Math.round(late)} ms after the lease end`);
      t.true(late >= 0 && late < demoteGrace, `${late}`);
      const claimed = host.ask({ kind: 'claim', epoch: 7 });
      host.signal('SIGCONT');
      await hung;
      // The result arrives before or after the claim, but it arrives.
      t.true(!(await claimed).value || host.acted.length === 1);
      const { result } = await until(() => host.acted[0]);
      t.is(result.epoch, 7);
      t.deepEqual(result.services.map(({ name, outcome }) => `${name} ${outcome}`).toSorted(), [
        'db demoted',
        'web demoted',
      ]);
      // From now on the runner is responsible.
      t.true((await host.ask({ kind: 'claim', epoch: 7 })).value);
      await sleep(300);
      t.is(host.acted.length, 1);
      t.is(stage.notes.filter(({ what }) => what === 'begin').length, 2);
      // The next epoch starts normally.
      await host.ask({ kind: 'watch', services: [] });
      t.true((await host.ask({ kind: 'lease', epoch: 8, length: 200, every: 50 })).value);
      t.true((await host.ask({ kind: 'watch', services: [stage.service('web')] })).value);
      await sleep(400);
      t.is(stage.notes.filter(({ what }) => what === 'begin').length, 2);
      host.signal('SIGKILL');
      await until(() => stage.notes.filter(({ what }) => what === 'begin')[2]);
    },
  );
}

test.serial(
  'nothing happens while the lease is renewed, in maintenance, and while nothing is promoted',
  async (t) => {
    const stage = open(t);
    const host = await stage.host({ heartbeat: 50 });
    const services = [stage.service('web')];
    await host.ask({ kind: 'watch', services });
    await host.ask({ kind: 'lease', epoch: 7, length: 1_000, every: 50 });
    await sleep(2_000);
    await host.ask({ kind: 'lease', epoch: 7, length: 100, maintenance: true });
    await sleep(500);
    await host.ask({ kind: 'watch', services: [] });
    await host.ask({ kind: 'lease', epoch: 7, length: 100 });
    await sleep(500);
    t.deepEqual(stage.story, []);
    t.deepEqual(host.acted, []);
    // A promoted service in maintenance again; then maintenance ends with the lease over and the runner dead.
    await host.ask({ kind: 'lease', epoch: 7, length: 100, maintenance: true });
    await host.ask({ kind: 'watch', services });
    await sleep(300);
    t.deepEqual(stage.story, []);
    await host.ask({ kind: 'lease', epoch: 7, length: 0 });
    host.signal('SIGKILL');
    t.deepEqual(await stage.outcomes(), { web: 'demoted' });
  },
);

test.serial('names and values may contain any character', async (t) => {
  const stage = open(t);
  const host = await stage.host();
  const names = [
    "it's",
    'two words',
    '$HOME `id` $(id)',
    'a"b\\c',
    'line\nbreak',
    'ünï=*?[x]',
    '-n',
    ';&|<>',
  ];
  const services = names.map((name) => {
    const service = stage.service(name, { demote: 'note begin; note "$ODD"' });
    const environment = {
      ...service.demote.environment,
      ODD: `x${encodeURIComponent(name)}`,
      RAW: name,
    };
    return { ...service, demote: { ...service.demote, environment } };
  });
  await host.ask({ kind: 'watch', services });
  await host.ask({ kind: 'lease', epoch: 7, length: 200 });
  host.signal('SIGKILL');
  t.deepEqual(await stage.outcomes(), Object.fromEntries(names.map((name) => [name, 'demoted'])));
  for (const name of names) {
    t.true(
      stage.notes.some(({ what }) => what === `x${encodeURIComponent(name)}`),
      name,
    );
  }
});

test.serial('a script gets its own environment and nothing else', async (t) => {
  const stage = open(t);
  const host = await stage.host();
  const service = stage.service('web', {
    demote: 'note "$(env | tr "\\n" ",")"; note "$PWD"',
  });
  const file = `${service.demote.directory}/demote`;
  await host.ask({ kind: 'watch', services: [service] });
  await host.ask({ kind: 'lease', epoch: 7, length: 200 });
  host.signal('SIGKILL');
  await stage.outcomes();
  const [environment, directory] = stage.notes.map(({ what }) => what);
  const names = (environment ?? '').split(',').map((word) => word.split('=')[0]);
  t.deepEqual(
    names.filter((name) => name !== '').toSorted(),
    ['_', ...Object.keys(service.demote.environment), 'PWD', 'SHLVL'].toSorted(),
  );
  t.is(directory, service.demote.directory, file);
});

test.serial('output without a reader does not block a script', async (t) => {
  const stage = open(t);
  const host = await stage.host();
  const flood = 'head -c 20000000 /dev/zero; note done';
  const output = stage.fifo('web.demote');
  const services = [stage.service('web', { output, demote: flood })];
  // A daemon that a promote script has left behind writes to another FIFO.
  const other = stage.fifo('web.promote');
  const writer = spawn(
    'bash',
    [
      '-c',
      `exec 1<>"$0"; for i in {1..200}; do head -c 10000 /dev/zero; sleep 0.005; done; echo over >>"$0.over"`,
      other,
    ],
    { stdio: 'ignore' },
  );
  t.teardown(() => writer.kill('SIGKILL'));
  await host.ask({ kind: 'watch', services });
  await host.ask({ kind: 'lease', epoch: 7, length: 400 });
  host.signal('SIGKILL');
  t.deepEqual(await stage.outcomes(), { web: 'demoted' });
  t.not(stage.noteAt('web demote done'), undefined);
  await until(() => existsSync(`${other}.over`));
});

test('started by hand it explains that koi-runner starts it', (t) => {
  const program = findDeadmanProgram();
  const bare = spawnSync(program, [], { encoding: 'utf8' });
  t.is(bare.status, 2);
  t.regex(bare.stdout, /koi-runner starts, monitors and replaces it automatically/);
  const help = spawnSync(program, ['--help'], { encoding: 'utf8' });
  t.is(help.status, 0);
  t.is(help.stdout, bare.stdout);
});

test.serial(
  'M4: a resident agent is killed, even if the demote script is not its own',
  async (t) => {
    const stage = open(t);
    const directory = mkdtempSync(join(tmpdir(), 'koi-tell-'));
    t.teardown(() => rmSync(directory, { recursive: true }));
    const agent = spawn('sleep', ['60'], { detached: true, stdio: 'ignore' });
    const ended = once(agent, 'exit');
    const { pid, start } = readProcess(agent.pid ?? 0) ?? {};
    mkdirSync(join(directory, 'agent'));
    writeFileSync(join(directory, 'agent/process'), `${pid} ${start}\n`);
    const host = await stage.host({ heartbeat: 50 });
    const services = [{ ...stage.service('web'), named: join(directory, 'cgroups') }];
    await host.ask({ kind: 'watch', services });
    await host.ask({ kind: 'lease', epoch: 7, length: 300 });
    host.signal('SIGSTOP');
    await until(() => stage.result);
    agent.kill('SIGTERM');
    t.deepEqual(await ended, [null, 'SIGKILL']);
  },
);

test.serial('M4: a running before-demote is ended, too', async (t) => {
  const stage = open(t);
  const host = await stage.host({ heartbeat: 50 });
  const script = spawn('sleep', ['60'], { detached: true, stdio: 'ignore' });
  const ended = once(script, 'exit');
  const { pid, start } = readProcess(script.pid ?? 0) ?? {};
  const run = join(stage.state, 'runs/run-1');
  mkdirSync(run, { recursive: true });
  writeFileSync(join(run, 'order'), JSON.stringify({ service: 'web', action: 'before-demote' }));
  writeFileSync(join(run, 'pid'), `${pid} ${start}\n`);
  await host.ask({ kind: 'watch', services: [stage.service('web')] });
  await host.ask({ kind: 'lease', epoch: 7, length: 300 });
  host.signal('SIGSTOP');
  await until(() => stage.result);
  script.kill('SIGINT');
  t.not((await ended)[1], 'SIGINT');
});
