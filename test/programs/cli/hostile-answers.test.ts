// Tests that koi-admin never prints control characters from elsewhere, which could control the terminal: from
// electors and daemons, files and command lines.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  ExplainResponseSchema,
  GetClusterResponseSchema,
  GetNodeResponseSchema,
  ListEventsResponseSchema,
  ListFailuresResponseSchema,
  WatchClusterResponseSchema,
  WatchEventsResponseSchema,
} from '@koi/gen/koi/admin/v1/admin_service_pb';
import { RestartStep } from '@koi/gen/koi/cluster/v1/cluster_pb';
import {
  GetLocalResponseSchema,
  ReloadResponseSchema,
} from '@koi/gen/koi/local/v1/local_service_pb';
import { isSafeToPrint } from '@koi/lib/base/escape-control-characters';
import { until } from '@koi/lib/base/until.fixture';
import { koiError } from '@koi/lib/rpc/errors';
import type { KoiCommand } from '@koi/lib/terminal/koi-command';
import type { Screen } from '@koi/lib/terminal/terminal';
import anyTest, { type ExecutionContext } from 'ava';
import { type Answers, type FakeElector, startFake } from './fake-elector.ts';
import { type Filling, HARM, hostile } from './hostile-message.ts';
import { argumentsFor, COMMANDS, koiAdmin, startKoiAdmin, writeConfig } from './koi-admin.ts';
import { ESCAPE } from './screen-reader.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

const FILLINGS: readonly Filling[] = [
  { enums: 'known', times: 'sane' },
  { enums: 'unknown', times: 'sane' },
  { enums: 'known', times: 'extreme' },
];

const FORMS = ['text', 'wide', 'json'] as const;

// The sequences for colours and cursor moves that koi-admin itself prints. HARM contains none of them.
const OWN = new RegExp(
  [
    `${ESCAPE}(?:1|22|3[1239]|39|90)m`,
    `${ESCAPE}\\d+;1H`,
    `${ESCAPE}2?[JK](?=.|$)`,
    `${ESCAPE}\\?(?:1049|25|7)[hl]`,
    `\\r(?=${ESCAPE}K)`,
  ].join('|'),
  'g',
);

function answersOf(filling: Filling): Answers {
  const { events, failovers } = hostile(ListEventsResponseSchema, filling);
  return {
    cluster: hostile(GetClusterResponseSchema, filling),
    node: hostile(GetNodeResponseSchema, filling),
    events,
    failovers,
    failures: hostile(ListFailuresResponseSchema, filling).failures,
    explanation: hostile(ExplainResponseSchema, filling),
    local: hostile(GetLocalResponseSchema, filling),
    reload: hostile(ReloadResponseSchema, filling),
  };
}

/** The options without which a command would wait for a person, or for the cluster. */
const WITHOUT_WAITING: Readonly<Record<string, readonly string[]>> = {
  'confirm-down': ['--yes'],
  restart: ['--no-wait'],
  'restart-service': ['--no-wait'],
};

/** Every command that calls a daemon, with its arguments. */
function lineOf(command: KoiCommand): readonly string[] {
  const name = command.name();
  const words = argumentsFor(command, 'a');
  return [name, ...words, ...(WITHOUT_WAITING[name] ?? [])];
}

const STREAMING = ['watch', 'check-config', 'completion'];
const ASKING = COMMANDS.filter(
  (command) =>
    command.options.some(({ long, required }) => long === '--elector' && required) &&
    !STREAMING.includes(command.name()),
);

function assertHarmless(t: ExecutionContext, printed: string, what: string): void {
  const foreign = printed.replace(OWN, '').split('\n');
  const bad = foreign.find((line) => !isSafeToPrint(line));
  t.is(bad, undefined, `${what}: ${JSON.stringify(bad)}`);
}

for (const filling of FILLINGS) {
  const title = `${filling.enums} enums, ${filling.times} times`;

  test(`no command prints control characters: ${title}`, async (t) => {
    const fake = await startFake(t, answersOf(filling), 'socket');
    t.true(ASKING.length > 12, ASKING.map((command) => command.name()).join());
    const config = writeConfig(t, socketConfig(fake));
    const shown: string[] = [];
    for (const entry of ASKING) {
      for (const form of FORMS) {
        const where = entry.name() === 'local' ? ['--config', config] : ['--elector', fake.address];
        const line = [...lineOf(entry), '-o', form, ...where];
        const { out, err, exit } = await koiAdmin(line, { colour: true });
        assertHarmless(t, out + err, line.join(' '));
        t.true(exit <= 3, `${line.join(' ')}: ${exit}`);
        shown.push(out + err);
      }
    }
    const looks = shown.filter((text) => /(?:x1b|u001b)\]0;owned/.test(text));
    t.true(looks.length > 9, `harm was shown, spelled out, ${looks.length} times`);
  });

  test(`no live view shows control characters: ${title}`, async (t) => {
    const fake = await startFake(t, answersOf(filling));
    fake.views.write(hostile(WatchClusterResponseSchema, filling));
    for (const form of FORMS) {
      const line = ['watch', '-o', form, '--elector', fake.address];
      const run = startKoiAdmin(line, { colour: true });
      const first = form === 'json' ? '"cluster"' : 'leader: ';
      if (form === 'json' && filling.times === 'extreme') await run.result.catch(() => {});
      else await run.until(first);
      run.interrupt();
      const { out, err } = await run.result.catch(() => ({ out: '', err: '' }));
      assertHarmless(t, out + err, line.join(' '));
    }
    const screen = new Recorder();
    const run = startKoiAdmin(['watch', '--elector', fake.address], { colour: true, screen });
    await screen.until('latest changes');
    screen.type('q');
    await run.result;
    assertHarmless(t, screen.written, 'the window');
  });
}

test('a restart that is followed prints no control characters', async (t) => {
  const view = (step: RestartStep, failure = '') => {
    const restart = { number: 1n, step, left: [HARM], done: [HARM], group: HARM, failure };
    const runners = [{ name: `idle${HARM}` }];
    return { cluster: { revision: 12n, leader: 'a', master: HARM, runners, restart } };
  };
  const fake = await startFake(t, { cluster: view(RestartStep.STOP) });
  fake.views.write(view(RestartStep.STOP));
  const run = startKoiAdmin(['restart', '--elector', fake.address], { colour: true });
  await run.until('stopping');
  fake.views.write(view(RestartStep.OVER, HARM));
  const { exit, out, err } = await run.result;
  t.is(exit, 1);
  assertHarmless(t, out + err, 'restart');
});

test('events --follow and --wait print no control characters', async (t) => {
  const filling = FILLINGS[0] ?? { enums: 'known', times: 'sane' };
  const fake = await startFake(t, answersOf(filling));
  const told = hostile(WatchEventsResponseSchema, filling);
  const line = ['events', '--follow', '--after', '1', '--elector', fake.address];
  const run = startKoiAdmin(line, { colour: true });
  await fake.happenings.players(1);
  fake.happenings.write({ ...told, events: told.events.map((one) => ({ ...one, number: 99n })) });
  await run.until('99');
  fake.happenings.cut();
  await run.until('trying another elector');
  run.interrupt();
  const followed = await run.result;
  assertHarmless(t, followed.out + followed.err, line.join(' '));
  fake.views.write(hostile(WatchClusterResponseSchema, filling));
  const promotion = startKoiAdmin(['promote', 'a', '--wait', '--elector', fake.address], {
    colour: true,
    watched: true,
  });
  await fake.received(1);
  await fake.views.players(1);
  promotion.interrupt();
  const { out, err } = await promotion.result;
  assertHarmless(t, out + err, 'promote --wait');
});

test('the JSON output contains the original text', async (t) => {
  const fake = await startFake(t, answersOf({ enums: 'known', times: 'sane' }));
  const { out } = await koiAdmin(['get-cluster', '-o', 'json', '--elector', fake.address]);
  t.is(JSON.parse(out).cluster.name, `name ${HARM}`);
});

test('an error message prints no control characters', async (t) => {
  for (const reason of ['REQUEST_INVALID', 'NO_LEADER', 'CONFIGURATION_INVALID'] as const) {
    const fake = await startFake(t, { refusal: koiError(reason, `no ${HARM}\n${HARM}`) }, 'socket');
    for (const entry of ASKING) {
      const line = [...lineOf(entry), '--elector', fake.address];
      const { out, err } = await koiAdmin(line, { colour: true });
      assertHarmless(t, out + err, line.join(' '));
    }
  }
});

test('completion omits names with control characters', async (t) => {
  const cluster = hostile(GetClusterResponseSchema, { enums: 'known', times: 'sane' });
  const [runner] = cluster.cluster?.runners ?? [];
  if (runner === undefined) throw new Error('there is no runner');
  runner.name = 'good-1';
  const fake = await startFake(t, { cluster });
  for (const kind of ['runners', 'nodes', 'electors']) {
    const line = ['completion', 'bash', '--names', kind, '--elector', fake.address];
    let { out, err } = await koiAdmin(line);
    // Completion does not wait long, so on a busy machine the first attempt may give no names.
    for (let tries = 0; kind === 'runners' && out === '' && tries < 9; tries += 1) {
      ({ out, err } = await koiAdmin(line));
    }
    t.is(err, '');
    for (const name of out.split('\n')) t.regex(name, /^(?:[A-Za-z0-9[][A-Za-z0-9._:[\]-]*)?$/);
    if (kind === 'runners') t.is(out, 'good-1\n');
  }
});

test('errors quote a file without control characters', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'koi-cli-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const json = JSON.stringify(HARM);
  const files = [
    `cluster: ${json}\nname: ${json}\nelectors: [{ name: ${json}, address: ${json}, priority: ${json} }]\n` +
      `${json}: 1\ntiming: { heartbeat: ${json}, ${json}: 2 }\n` +
      `runner: { fence: ${json}, mode: ${json} }\ntls: ${json}\n`,
    `cluster: [${HARM}`,
    `${HARM}: ${HARM}: ${HARM}\n`,
    `"${'k'.repeat(100_000)}": 1\n`,
    Array.from({ length: 5_000 }, (_, index) => `k${index}\u009b: 1\n`).join(''),
  ];
  for (const [index, text] of files.entries()) {
    const file = join(folder, `a\u001b[2J\u009b${index}.yaml`);
    writeFileSync(file, text);
    for (const form of FORMS) {
      const { out, err, exit } = await koiAdmin(['check-config', file, '-o', form]);
      t.is(exit, 1);
      assertHarmless(t, out + err, `check-config of file ${index}`);
      t.true(out.length + err.length < 100_000, `${out.length + err.length} characters`);
      if (form === 'json') t.true(JSON.parse(out).problems.length > 0);
    }
    for (const command of ['get-cluster', 'local']) {
      const { out, err } = await koiAdmin([command, '--config', file]);
      assertHarmless(t, out + err, `${command} with file ${index}`);
    }
  }
});

test('errors quote the command line without control characters', async (t) => {
  const config = writeConfig(t, 'cluster: shop\n');
  for (const line of [
    [HARM],
    ['--elector', HARM, 'get-cluster'],
    ['--timeout', HARM, 'get-cluster'],
    ['get-cluster', '-o', HARM],
    ['get-cluster', `--${HARM}`],
    ['events', '--since', HARM],
    ['maintenance', HARM],
    ['confirm-down', HARM],
    ['promote', HARM, '--config', config],
    ['get-cluster', '--config', `/nonexistent/${HARM.replaceAll('\0', '')}`],
    ['completion', HARM],
    ['why', '--epoch', HARM],
  ]) {
    const { out, err, exit } = await koiAdmin(line, { env: {} });
    t.true(exit > 0, JSON.stringify(line));
    assertHarmless(t, out + err, JSON.stringify(line));
  }
});

/** Writes a configuration with the fake elector's socket as that of this host. */
function socketConfig({ address }: FakeElector): string {
  return [
    'cluster: shop',
    'name: a',
    'electors: [{ name: a, address: "127.0.0.1:9" }]',
    `elector: { socket: ${address.replace(/^unix:/, '')} }`,
    'runner: { socket: /nonexistent/r.sock }',
    '',
  ].join('\n');
}

/** A screen that records its output. */
class Recorder implements Screen {
  written = '';
  #key: (key: string) => void = () => {};

  size(): { columns: number; rows: number } {
    return { columns: 300, rows: 100 };
  }

  write(text: string): void {
    this.written += text;
  }

  listen({ key }: { key(key: string): void; resized(): void }): () => void {
    this.#key = key;
    return () => {};
  }

  type(key: string): void {
    this.#key(key);
  }

  async until(text: string): Promise<void> {
    await until(() => this.written.includes(text), { what: `it writes ${text}` });
  }
}
