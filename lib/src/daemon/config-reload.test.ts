// Tests a reload: some keys take effect at once, others wait for a restart, and a wrong file changes nothing.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { type Config, type Daemon, scriptTimeouts } from '../config/config.ts';
import { ConfigError } from '../config/config-error.ts';
import { loadConfig } from '../config/config-file.ts';
import { ConfigReload } from './config-reload.ts';

const ELECTORS = 'electors: [{ name: a, address: "127.0.0.1:42012", priority: 1 }]';

async function stage(t: ExecutionContext, daemon: Daemon, ...lines: readonly string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'koi-reload-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const file = join(folder, 'koi.yaml');
  const write = (...content: readonly string[]) =>
    writeFileSync(file, ['cluster: shop', 'name: a', ...content].join('\n'));
  write(ELECTORS, ...lines);
  const said: string[] = [];
  const say = (text: string) => void said.push(text);
  // pino's log also accepts fields, but a reload only logs sentences.
  const log = { info: say, warn: say, error: say } as unknown as ConstructorParameters<
    typeof ConfigReload
  >[0]['log'];
  let wall = 1_000;
  const clock = { wall: () => wall++ };
  const reload = new ConfigReload({ config: await loadConfig(file), daemon, clock, log });
  const applied: Config[] = [];
  reload.onChange((config) => applied.push(config));
  return { file, write, said, reload, applied };
}

test('some changes are applied, others are reported as waiting for a restart, each time again', async (t) => {
  const { write, reload, applied, said } = await stage(t, 'runner');
  t.deepEqual(await reload.reload('SIGHUP'), { applied: [], restart: [] });
  t.regex(said.at(-1) ?? '', /^SIGHUP: reloaded .*koi\.yaml: nothing has changed$/);
  t.is(applied.length, 0);
  const change = ['services: { startTimeout: 1m }', 'runner: { mode: passive, socket: x.sock }'];
  write(ELECTORS, ...change, 'timing: { heartbeat: 100ms, status: 3s }');
  t.deepEqual(await reload.reload('SIGHUP'), {
    applied: ['runner.mode', 'timing.status', 'services.startTimeout'],
    restart: ['runner.socket', 'timing.heartbeat'],
  });
  t.is(applied[0] && scriptTimeouts(applied[0]).timeouts.start, 60_000);
  t.regex(
    said.at(-1) ?? '',
    /now in effect: runner\.mode, .*effect until a restart: runner\.socket/,
  );
  // The applied key has not changed again; the other one still waits for a restart.
  t.deepEqual(await reload.reload('SIGHUP'), {
    applied: [],
    restart: ['runner.socket', 'timing.heartbeat'],
  });
  t.is(applied.length, 1);
});

test('an elector reacts only to its own keys', async (t) => {
  const { write, reload } = await stage(t, 'elector');
  write(
    'electors: [{ name: a, address: "127.0.0.1:42013", priority: 1 }]',
    'services: { startTimeout: 1m }',
    'recovery: { delay: 1s, promotionHold: 5s }',
  );
  t.deepEqual(await reload.reload('SIGHUP'), {
    applied: ['recovery.promotionHold'],
    restart: ['electors', 'elector.listen'],
  });
});

test('a wrong file is refused with all its problems, and the previous one stays in force', async (t) => {
  const { write, reload, applied, said, file } = await stage(t, 'runner');
  const before = reload.readAt;
  write(ELECTORS, 'timing: { status: soon }', 'recovry: {}');
  const error = await t.throwsAsync(reload.reload('SIGHUP'), { instanceOf: ConfigError });
  t.regex(error?.message ?? '', /koi\.yaml:4:\d+: timing\.status.*\n.*koi\.yaml:5:1: recovry/);
  t.true(said.at(-1)?.includes('the previous one stays in effect'));
  t.is(applied.length, 0);
  t.is(reload.readAt, before);
  rmSync(file);
  await t.throwsAsync(reload.reload('SIGHUP'), { message: /there is no such file/ });
  write(ELECTORS, 'timing: { status: 3s }');
  t.deepEqual((await reload.reload('SIGHUP')).applied, ['timing.status']);
  t.true(reload.readAt > before);
});

test('two reloads at once run one after the other', async (t) => {
  const { write, reload, applied } = await stage(t, 'runner');
  write(ELECTORS, 'timing: { status: 3s }');
  const [first, second] = await Promise.all([reload.reload('one'), reload.reload('two')]);
  t.deepEqual([first.applied, second.applied], [['timing.status'], []]);
  t.is(applied.length, 1);
});

test('turning certificates on or off needs a restart', async (t) => {
  const { write, reload } = await stage(t, 'runner', 'tls: insecure');
  write(ELECTORS);
  t.deepEqual(await reload.reload('SIGHUP'), { applied: [], restart: ['tls'] });
});

test('a new address for HTTP waits for a restart of koi-runner only on a host without a vote', async (t) => {
  const restartsWith = async (name: string) => {
    const electors = ELECTORS.replace('name: a', `name: ${name}`);
    const { file, write } = await stage(t, 'runner');
    write(electors);
    const config = await loadConfig(file);
    const log = { info: () => {}, warn: () => {}, error: () => {} };
    const reload = new ConfigReload({ config, daemon: 'runner', clock: { wall: () => 0 }, log });
    write(electors, 'http: { listen: "127.0.0.1:1" }');
    return (await reload.reload('SIGHUP')).restart;
  };
  t.deepEqual(await restartsWith('a'), []);
  t.deepEqual(await restartsWith('b'), ['http']);
});
