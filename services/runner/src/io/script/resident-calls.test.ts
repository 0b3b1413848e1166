// Tests how koi-runner and scripts call a resident agent, with a fake one on a real socket.
import {
  constants,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ACTIONS, type Action } from '@koi/lib/base/service-action';
import test, { type ExecutionContext } from 'ava';
import type { ScriptEnvironment } from '../../core/facts/effect.ts';
import { isRunning, Stage } from './script-stage.fixture.ts';

const FAKE = fileURLToPath(new URL('fake-agent.fixture.ts', import.meta.url));
const ACTION = fileURLToPath(new URL('../../../../../agents/resident/action', import.meta.url));

/** With this name, the path of the socket is longer than the kernel allows. */
const SERVICE = 'a-service-with-a-long-name-that-takes-much-room-in-a-path-of-koi';

const OK = { kind: 'exited', code: 0 };
const REPLACED = /^the connection to the agent was lost, so koi is replacing the agent: ./;

const FILES = {
  resident: `exec '${process.execPath}' '${FAKE}'`,
  fallback: 'echo "fallback $1"; [ "$1" != status ] || exit 93',
  'root-step': 'echo "root $# $*, process $$"; [ "$1" = step ] || sleep 600',
  ...Object.fromEntries(ACTIONS.map((name) => [name, `echo "script ${name}"; . '${ACTION}'`])),
};

const AGENT_YAML = `summary: tests
example: "agent: fake"
settings:
  name: { summary: a text, type: text }
  port: { summary: a number, type: number, default: 80 }
  delay: { summary: a duration, type: duration }
  fast: { summary: a boolean, type: boolean }
  sizes: { summary: a list, type: number, many: true }
  unset: { summary: without a value, type: text }
`;

const STANDBY = { promoted: false, state: 'standby', epoch: 7, master: undefined } as const;
const MASTER = { promoted: true, state: 'master', master: 'a' } as const;

/** A service whose agent listens. `own`: the actions for which the service has a script that passes them on. */
async function open(t: ExecutionContext, own: readonly Action[] = []) {
  const stage = await Stage.open(t);
  const top = dirname(stage.stateDirectory);
  const [agent, directory] = [join(top, 'fake'), join(top, 'service')];
  const write = (folder: string, name: string, text: string) => {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, name), `#!/bin/bash\n${text}\n`, { mode: 0o755 });
  };
  for (const [name, text] of Object.entries(FILES)) write(agent, name, text);
  for (const name of ['unused', ...own])
    write(directory, name, `echo "check own passed 0" >>"$KOI_TELL/health"; "$KOI_AGENT/${name}"`);
  writeFileSync(join(agent, 'agent.yaml'), AGENT_YAML);
  writeFileSync(join(top, 'password'), 'secret\nsecond line\n');
  const variables = {
    KOI_SET_NAME: 'one two',
    KOI_SET_DELAY: '1500',
    KOI_SET_FAST: 'no',
    KOI_SET_SIZES: '1\n2.5',
    KOI_SET_UNSET: '',
    KOI_SET_PASSWORD_FILE: join(top, 'password'),
  };
  const settings = { agent, variables, shared: ACTIONS.filter((one) => !own.includes(one)) };
  const entry = { name: SERVICE, priority: undefined, disabled: false, fingerprint: '' };
  const place = () =>
    stage.scripts.place([{ ...entry, place: { kind: 'directory', directory, settings } }]);
  const said = (pattern: RegExp) =>
    stage.lines.map(({ text }) => text).filter((text) => pattern.test(text));
  const begin = (
    action: Action,
    value = '',
    more: Partial<ScriptEnvironment> = {},
    timeout = 60_000,
  ) => stage.run(SERVICE, action, { timeout, environment: { ...STANDBY, value, ...more } });
  const resultOf = async (run: number) => {
    const end = await stage.ended(run);
    const news = stage.news.find((one) => one.kind === 'script-ended' && one.run === run);
    return { end, reported: news?.kind === 'script-ended' ? news.reported : undefined };
  };
  const run = (...given: Parameters<typeof begin>) => resultOf(begin(...given));
  const agentId = () =>
    Number.parseInt(
      readFileSync(join(stage.stateDirectory, 'tell', SERVICE, 'agent/process'), 'utf8'),
      10,
    );
  const untilAsked = () =>
    stage.until('a request for a status', () =>
      stage.news.find(({ kind }) => kind === 'status-wanted'),
    );
  place();
  t.deepEqual((await run('start')).end, OK);
  await stage.line(/^is watched$/);
  const release = () => writeFileSync(join(top, 'go'), '');
  return { stage, top, agent, variables, place, said, begin, run, agentId, untilAsked, release };
}

test.serial(
  'an agent that listens gets typed settings without a script, and its reports are those of a script',
  async (t) => {
    const { run, said } = await open(t, ['master-changed']);
    const inSync = {
      service: SERVICE,
      number: 4,
      members: ['a'],
      next: [],
      commits: 'strict',
    } as const;
    const more = { inSync: { ...inSync, needed: { data: '3.5', host: 'b' }, end: undefined } };
    const direct = await run('status', 'show valid', more);
    t.like(JSON.parse(said(/^\{/).join()), {
      action: 'ACTION_STATUS',
      epoch: '7',
      password: { text: 'secret' },
      inSync: { number: '4', commits: 'COMMIT_POLICY_STRICT' },
      needed: { data: '3.5', host: 'b' },
      settings: {
        name: { text: 'one two' },
        port: { number: 80 },
        delay: { duration: '1.500s' },
        fast: { boolean: false },
        sizes: { list: { values: [{ number: 1 }, { number: 2.5 }] } },
        unset: undefined,
      },
    });
    t.deepEqual(said(/^script /), ['script start']);
    const check = { name: 'disk', result: 'warning', age: 2_000, text: 'it is slow' };
    const health = {
      checks: [check],
      lags: [{ host: 'b', bytes: 16, replayBytes: undefined }],
      progress: { text: 'copies', doneBytes: 7, totalBytes: undefined },
      takeover: { backlog: 1_000, promotion: 0, text: 'it replays' },
    };
    const replication = { durable: '3.6', commits: 'strict', replicas: ['b'], inForce: 4 };
    const others = { data: '3.7', value: 'kept\ntext', pendingRestart: 'port, log', rest: 10_000 };
    const reported = { ...others, rule: 'follows', health, replication };
    t.deepEqual(direct, { end: OK, reported });
    const checks = [{ name: 'own', result: 'passed', age: 0, text: '' }, check];
    t.deepEqual(await run('master-changed', 'valid', more), {
      end: OK,
      reported: { ...reported, health: { ...health, checks } },
    });
    t.is(new Set(said(/ by \d+$/).map((line) => line.split(' ').at(-1))).size, 1, 'one process');
  },
);

test.serial('an invalid report fails a check, and the valid ones count', async (t) => {
  const { run, said } = await open(t);
  const { end, reported } = await run('status', 'invalid');
  t.deepEqual(
    [end, reported?.data, reported?.value, reported?.replication],
    [OK, '3.7', undefined, undefined],
  );
  t.like(reported?.health?.checks, [{ name: 'valid-reports', result: 'failed' }]);
  t.is(said(/^koi is ignoring a check with the invalid name "No name", and other/).length, 1);
  t.like((await run('status', 'huge')).reported?.health?.checks, [
    { name: 'agent', result: 'failed' },
  ]);
});

test.serial(
  'M4, A5: a promotion needs the lease at its start and when it asks, and keeps its last lines',
  async (t) => {
    const { stage, run, begin, said, release } = await open(t);
    t.like(await run('promote', 'lease fail', MASTER), { end: { code: 1 } });
    t.regex(
      (await run('promote', 'lease fail', MASTER)).reported?.output ?? '',
      /^PROMOTE by \d+\nlease: true$/,
    );
    const late = begin('promote', 'time wait lease', MASTER);
    await stage.line(/^time: true$/);
    writeFileSync(join(stage.stateDirectory, 'deadman/lock.7'), '');
    release();
    await stage.ended(late);
    t.is(said(/^lease: /).at(-1), 'lease: false');
    t.deepEqual((await run('promote', '', MASTER)).end, { kind: 'cut-short' });
    t.is(said(/^PROMOTE /).length, 3);
  },
);

test.serial('a call ends at its time limit, unless it may ask for more', async (t) => {
  const { stage, run, begin, said, release } = await open(t);
  t.like(await run('demote', 'wait', {}, 100), { end: { kind: 'timed-out' } });
  await run('demote', 'time', { isTimeSet: true });
  t.deepEqual(said(/^time: /), ['time: false']);
  const long = begin('demote', 'time wait');
  await stage.line(/^time: true$/);
  t.true(stage.scripts.state.reportFiles.untilOf(SERVICE) > 0);
  release();
  t.deepEqual(await stage.ended(long), OK);
  t.is(stage.scripts.state.reportFiles.untilOf(SERVICE), 0);
});

test.serial(
  'an agent that answers pings and ends no call is replaced, but not for one status or a pause',
  async (t) => {
    const { run, agentId } = await open(t);
    const overrun = async (timeout = 1) =>
      t.like(await run('status', 'wait', {}, timeout), { end: { kind: 'timed-out' } });
    const isReplacedFor = async (action: Action) => {
      const before = agentId();
      t.deepEqual((await run(action)).end, OK);
      return agentId() !== before;
    };
    await overrun();
    t.false(await isReplacedFor('status'));
    // The limit has ended long ago, as after a pause of koi-runner.
    await overrun(-10_000);
    t.false(await isReplacedFor('demote'));
    await overrun();
    t.true(await isReplacedFor('demote'));
    await overrun();
    await overrun();
    t.true(await isReplacedFor('status'));
  },
);

test.serial('A6: three ends fail a check and no status, unless koi has caused them', async (t) => {
  const { stage, agent, run, agentId } = await open(t);
  const crash = async () => {
    const id = agentId();
    process.kill(id, 'SIGKILL');
    await stage.until('its end', () => !isRunning(id) || undefined);
    return await run('status');
  };
  const well = { end: OK, reported: {} };
  for (const _ of [1, 2]) t.deepEqual(await crash(), well);
  for (const end of [
    () => run('stop'),
    () => run('demote', '', { ...MASTER, reason: 'lost-lease' }),
    () => stage.killed(SERVICE),
  ]) {
    await end();
    await run('start');
    t.deepEqual(await run('status'), well);
  }
  const failed = {
    end: OK,
    reported: { health: { checks: [{ name: 'agent', result: 'failed' }] } },
  };
  t.like(await crash(), failed);
  t.like(await run('status'), failed);
  utimesSync(join(agent, 'resident'), 0, 0);
  t.deepEqual(await run('status'), well);
});

test.serial('an agent stays if its new program cannot start', async (t) => {
  const { agent, run, agentId } = await open(t);
  const before = agentId();
  writeFileSync(join(agent, 'resident'), '#!/bin/bash\r\n');
  utimesSync(join(agent, 'resident'), 0, 0);
  t.deepEqual(await run('status'), { end: OK, reported: {} });
  t.is(agentId(), before);
});

test.serial("a wrapper's child finds the socket, and its output blocks", async (t) => {
  const { stage, agent, run, release } = await open(t);
  const wrapper = `#!/bin/bash
exec 3>&1 4>&1
directory=\${KOI_SOCKET%/socket}
(eval "exec \${directory##*/}<&-"; ${FILES.resident} &>/dev/null) &
until [ -S "$KOI_SOCKET" ]; do sleep 0.01; done
grep flags /proc/$$/fdinfo/1
wait
`;
  writeFileSync(join(agent, 'resident'), wrapper);
  utimesSync(join(agent, 'resident'), 0, 0);
  // The script's client runs for as long as the call.
  const status = run('status', 'wait');
  const flags = await stage.until('the flags', () =>
    stage.lines.map(({ text }) => /^flags:\s+(\d+)$/.exec(text)?.[1]).find(Boolean),
  );
  t.is(Number.parseInt(flags, 8) & constants.O_NONBLOCK, 0);
  release();
  t.deepEqual(await status, { end: OK, reported: {} });
});

test.serial('an action in another shell is told to use bash', async (t) => {
  const { agent, run } = await open(t);
  writeFileSync(join(agent, 'stop'), `#!/bin/sh\nunset BASH_VERSION\n. '${ACTION}'\n`);
  const { reported } = await run('stop', '', { reason: 'lost-lease' });
  t.regex(reported?.output ?? '', /stop needs bash: make #!\/bin\/bash its first line$/);
});

test.serial('a step of root gets checked arguments, and ends with its call', async (t) => {
  const { stage, run, begin, said } = await open(t, ['master-changed']);
  for (const action of ['status', 'master-changed'] as const) await run(action, 'root bad-root');
  await stage.until('all answers', () => said(/root: /)[3]);
  t.deepEqual(said(/root: /), ['root: true', 'bad-root: false', 'root: true', 'bad-root: false']);
  t.is(said(/^root 3 step a b \$\(id\),/).length, 2);
  const slow = begin('demote', 'slow-root');
  const step = await stage.left(/^root 1 slow, process (\d+)$/);
  stage.scripts.cutShort(slow);
  t.deepEqual(await stage.ended(slow), { kind: 'cut-short' });
  t.false(isRunning(step));
});

test.serial(
  'an agent that dies, hangs, is outdated or has lost its directory is replaced during the action',
  async (t) => {
    const { stage, agent, run, agentId } = await open(t);
    for (const [value, prepare] of [
      ['die-once', () => {}],
      ['hang-once', () => {}],
      ['', () => utimesSync(join(agent, 'resident'), 0, 0)],
      ['', () => rmSync(join(stage.stateDirectory, 'tell', SERVICE, 'agent'), { recursive: true })],
    ] as const) {
      const before = agentId();
      prepare();
      t.deepEqual(await run('status', value), { end: OK, reported: {} });
      t.not(agentId(), before);
      await stage.until('the end of the old agent', () => !isRunning(before) || undefined);
    }
  },
);

test.serial(
  'A6: without an answer a status fails a check, a promotion fails, and a demotion falls back',
  async (t) => {
    const { stage, run } = await open(t);
    const { end, reported } = await run('status', 'fault');
    t.like(end, { code: 93 });
    const text = 'the agent fake cannot check the server: no access';
    t.like(reported?.health?.checks, [{ name: 'agent', result: 'failed', text }]);
    t.like((await run('promote', 'fault', MASTER)).end, { code: 1 });
    t.deepEqual((await run('demote', 'die', MASTER)).end, OK);
    await stage.line(/^fallback demote$/);
  },
);

test.serial('an agent asks for a status, and so does its end', async (t) => {
  const { stage, run, said, agentId, untilAsked } = await open(t);
  await run('status', 'ask');
  await untilAsked();
  stage.news.length = 0;
  // The file is empty while a script writes it, and stays so if /run is full.
  writeFileSync(join(stage.stateDirectory, 'tell', SERVICE, 'agent/needed'), '');
  process.kill(agentId(), 'SIGKILL');
  await untilAsked();
  await stage.line(REPLACED);
  await run('status');
  await run('status', 'die-once');
  await stage.until('the second report', () => said(REPLACED)[1]);
  t.is(said(REPLACED).length, 2);
});

test.serial(
  'the end of an agent that a slow script has killed on purpose is no news',
  async (t) => {
    const { agent, run, said } = await open(t);
    const slowKill = 'kill() { builtin kill "$@"; sleep 1; }';
    writeFileSync(join(agent, 'demote'), `#!/bin/bash\n${slowKill}; . '${ACTION}'\n`);
    t.deepEqual((await run('demote', '', { ...MASTER, reason: 'lost-lease' })).end, OK);
    t.deepEqual(said(REPLACED), []);
  },
);

test.serial('koi cancels no call that has its result, unless the agent goes on', async (t) => {
  const { stage, run, said, agentId } = await open(t);
  const agent = agentId();
  t.deepEqual((await run('status', 'end-late')).end, OK);
  await stage.line(/^has ended late/);
  t.deepEqual((await run('status', 'linger')).end, OK);
  await stage.line(/^is cancelled$/);
  t.deepEqual(said(/^has ended late/), ['has ended late, cancelled: false']);
  t.is(agentId(), agent);
});

test.serial(
  'after a stop no process is left, and none starts until the service runs again',
  async (t) => {
    const { top, run, said, agentId } = await open(t);
    const agent = agentId();
    t.deepEqual((await run('stop')).end, OK);
    t.false(isRunning(agent));
    t.like((await run('status')).end, { code: 92 });
    t.deepEqual(said(/^STATUS /), []);
    writeFileSync(join(top, 'running'), '');
    t.deepEqual((await run('status')).end, OK);
  },
);

test.serial(
  'M4: after a lost lease the agent is killed, and the call that it had starts no other',
  async (t) => {
    const { stage, run, begin, said, agentId } = await open(t);
    const agent = agentId();
    const promotion = begin('promote', 'wait', MASTER);
    await stage.line(/^PROMOTE /);
    // As koi-deadman would, while this process stands still.
    writeFileSync(join(stage.stateDirectory, 'deadman/lock.7'), '');
    t.deepEqual((await run('demote', '', { ...MASTER, reason: 'lost-lease' })).end, OK);
    t.false(isRunning(agent));
    t.like(await stage.ended(promotion), { kind: 'unknown' });
    await stage.line(/^fallback demote$/);
    t.deepEqual(said(/^(script promote|DEMOTE)/), []);
  },
);

test.serial(
  'the next koi-runner repeats a call with the same agent, and a further one finds that script',
  async (t) => {
    const { stage, place, begin, said, agentId, release } = await open(t);
    const agent = agentId();
    const run = begin('promote', 'wait lease', MASTER);
    for (const count of [1, 2]) {
      await stage.until(`call ${count}`, () => said(/^PROMOTE /)[count - 1]);
      stage.succeed([{ run, service: SERVICE, action: 'promote' }]);
      place();
    }
    release();
    t.deepEqual(await stage.ended(run), OK);
    t.deepEqual(said(/^PROMOTE /), [`PROMOTE by ${agent}`, `PROMOTE by ${agent}`]);
    await stage.line(/^lease: true$/);
  },
);

test.serial('a kill of the service ends its call, and no script repeats that', async (t) => {
  const { stage, begin, said } = await open(t);
  const run = begin('demote', 'wait');
  await stage.line(/^DEMOTE /);
  await stage.killed(SERVICE);
  t.deepEqual(await stage.ended(run), { kind: 'signalled', signal: 'SIGKILL' });
  t.deepEqual(said(/^script demote$/), []);
  t.false(existsSync(join(stage.stateDirectory, 'tell', SERVICE, 'agent/process')));
});

test.serial('a call is not repeated after the lease, in maintenance, or much later', async (t) => {
  const { stage, place, begin, said } = await open(t);
  const inState = (path: string) => join(stage.stateDirectory, path);
  const age = () => {
    const [{ path = '', order = undefined } = {}] = stage.scripts.state.runs.found();
    writeFileSync(join(path, 'order'), JSON.stringify({ ...order, deadline: 0 }));
  };
  const changes = [
    () => stage.lease(7, -1),
    () => writeFileSync(inState('deadman/lease'), '7 0 1\n'),
    age,
  ];
  for (const [index, change] of changes.entries()) {
    stage.lease(7, 600_000);
    const run = begin('demote', 'wait', MASTER);
    await stage.until('the call', () => said(/^DEMOTE /)[index]);
    change();
    stage.succeed([{ run, service: SERVICE, action: 'demote' }]);
    place();
    t.like(await stage.ended(run), { kind: 'unknown' });
  }
});

test.serial(
  'while agent.yaml is invalid, a script still has the types of the settings',
  async (t) => {
    const { agent, variables, run, stage } = await open(t);
    variables.KOI_SET_NAME = 'for a script';
    writeFileSync(join(agent, 'agent.yaml'), 'mistake');
    t.deepEqual((await run('start', 'show')).end, OK);
    await stage.line(/"port":\{"number":80\}/);
  },
);

test.serial('the agent is not called for a service whose directory is gone', async (t) => {
  const { top, run, said } = await open(t);
  rmSync(join(top, 'service'), { recursive: true });
  for (const action of ['status', 'start'] as const)
    t.like(await run(action), { end: { kind: 'gone' } });
  t.is(said(/^(STATUS|START) /).length, 1, 'only the first start');
});

test.serial('a start needs its script only if the settings are new', async (t) => {
  const { variables, run, said } = await open(t);
  await run('start');
  t.is(said(/^script start$/).length, 1);
  variables.KOI_SET_NAME = 'one';
  await run('start');
  t.is(said(/^script start$/).length, 2);
});
