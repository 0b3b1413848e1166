// Tests services with a koi-service.yaml in a complete koi-runner: which scripts run, their environment, and
// the effect of changes, mistakes and unsafe permissions.
import { appendFileSync, chmodSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createFolderReader } from '@koi/lib/services/services-folder';
import test, { type ExecutionContext } from 'ava';
import { RunnerStage } from '../runner-stage.fixture.ts';
import { ScriptPlans } from './script-plan.ts';

const AGENT = `summary: a proxy
settings:
  unit: { summary: its unit, type: text, required: true, example: proxy.service }
example: "agent: proxy"
`;

/** Each script of the agent prints this and succeeds. */
const SAYS = '#!/bin/sh\necho "$KOI_ACTION by $0 for $KOI_SET_UNIT in $(pwd) of $KOI_AGENT"\n';

/** Adds an agent, and a service that uses it. */
function addProxied(stage: RunnerStage, settings = 'agent: proxy\nunit: "a b"\n'): void {
  mkdirSync(join(stage.services, '../agents/proxy'));
  stage.write('../agents/proxy/agent.yaml', AGENT, 0o644);
  for (const action of ['start', 'promote', 'demote', 'stop']) {
    stage.write(`../agents/proxy/${action}`, SAYS);
  }
  mkdirSync(join(stage.services, 'web'));
  stage.write('web/koi-service.yaml', settings, 0o644);
}

async function standby(t: ExecutionContext): Promise<RunnerStage> {
  const stage = await RunnerStage.open(t, (opened) => addProxied(opened));
  await stage.state('standby');
  return stage;
}

test.serial("an agent's scripts run in the service's folder, with its settings", async (t) => {
  const stage = await standby(t);
  const agent = join(stage.services, '../agents/proxy');
  const [line] = await stage.line(/^start by .*$/);
  const web = join(stage.services, 'web');
  t.is(line, `start by ${join(agent, 'start')} for a b in ${web} of ${agent}`);
});

test.serial("a script in the service's folder replaces the agent's", async (t) => {
  const stage = await RunnerStage.open(t, (opened) => {
    addProxied(opened);
    opened.write('web/promote', '#!/bin/sh\necho "my own, for $KOI_SET_UNIT"\n');
  });
  await stage.state('standby');
  stage.order('master');
  await stage.line(/^my own, for a b$/);
  await stage.stateOf('web', 'promoted');
  t.false(stage.lines.some(({ text }) => text.startsWith('promote by')));
});

test.serial('a changed script of the agent is used from the next run on, and logged', async (t) => {
  const stage = await standby(t);
  writeFileSync(join(stage.services, '../agents/proxy/promote'), '#!/bin/sh\necho upgraded\n');
  await stage.line(/^web: its scripts or settings have changed$/);
  stage.order('master');
  t.truthy(await stage.line(/^upgraded$/));
});

test.serial('a setting that needs a restart reaches the scripts only after one', async (t) => {
  const stage = await RunnerStage.open(t, (opened) => {
    addProxied(opened);
    opened.write('../agents/proxy/traits.yaml', 'restart: [unit]\n');
  });
  await stage.state('standby');
  stage.write('web/koi-service.yaml', 'agent: proxy\nunit: c\n');
  await stage.line(/^web needs a restart to apply unit$/);
  stage.order('stopped');
  await stage.line(/^stop by .* for a b in /);
  await stage.stateOf('web', 'stopped');
  stage.order('standby');
  t.truthy(await stage.line(/^start by .* for c in /));
});

test.serial(
  "a removed service is taken down by its agent's scripts, with its settings",
  async (t) => {
    const stage = await standby(t);
    stage.order('master');
    await stage.stateOf('web', 'promoted');
    renameSync(join(stage.services, 'web'), join(stage.services, '../web'));
    await stage.line(/^demote by .* for a b in \/ /);
    await stage.line(/^stop by .* for a b in \/ /);
    await stage.holds('its leaving', () => stage.service('web') === undefined);
    t.false(stage.lines.some(({ text }) => text.includes('is killed')));
  },
);

test.serial('changed settings are used from the next script on', async (t) => {
  const stage = await standby(t);
  stage.write('web/koi-service.yaml', 'agent: proxy\nunit: c\n');
  await stage.line(/^web: its scripts or settings have changed$/);
  stage.order('master');
  t.truthy(await stage.line(/^promote by .* for c in /));
});

test.serial('a new service with a wrong file waits until the file is correct', async (t) => {
  const stage = await RunnerStage.open(t, (opened) => {
    opened.add('mail');
    addProxied(opened, 'agent: proxy\nunti: a\n');
  });
  await stage.stateOf('mail', 'started');
  await stage.line(/^web: its scripts will not be run, because its koi-service.yaml is invalid: /);
  const file = join(stage.services, 'web/koi-service.yaml');
  const failure = stage.service('web')?.failure ?? '';
  t.true(failure.includes(`${file}:2:1: unti: is not a known key: did you mean "unit"?`), failure);
  t.is(stage.core.state, 'live');
  await stage.rounds(3);
  t.false(stage.lines.some(({ text }) => text.startsWith('start by')));
  writeFileSync(file, 'agent: proxy\nunit: a\n');
  await stage.state('standby');
  t.is(stage.service('web')?.failure, '');
});

test.serial('a promoted service keeps its earlier settings if its file is wrong', async (t) => {
  const stage = await standby(t);
  stage.write('web/status', '#!/bin/sh\necho "asked for $KOI_SET_UNIT"\n');
  stage.order('master');
  await stage.stateOf('web', 'promoted');
  stage.write('web/koi-service.yaml', 'agent: prxy\nunit: c\n');
  await stage.line(
    /^web: it will not be promoted, because its koi-service.yaml is invalid, and the previous /,
  );
  const asked = () => stage.lines.filter(({ text }) => text === 'asked for a b').length;
  const before = asked();
  await stage.holds('two more questions', () => asked() >= before + 2);
  t.is(stage.service('web')?.state, 'promoted');
  stage.order('standby');
  await stage.line(/^demote by .*\/proxy\/demote for a b in /);
  await stage.stateOf('web', 'started');
  t.not(stage.core.state, 'standby');
});

for (const [what, path] of [
  ['a file of the agent', '../agents/proxy/agent.yaml'],
  ['a script of the agent', '../agents/proxy/stop'],
  ['the service’s settings', 'web/koi-service.yaml'],
] as const) {
  test.serial(`if others could change ${what}, nothing of the service is run`, async (t) => {
    const stage = await RunnerStage.open(t, (opened) => {
      addProxied(opened);
      chmodSync(join(opened.services, path), 0o777);
    });
    const file = join(stage.services, path);
    await stage.line(/^web: its scripts will not be run, because other users could change them: /);
    t.true(stage.service('web')?.failure.endsWith(`chmod go-w ${file}`));
    await stage.rounds(3);
    t.false(stage.lines.some(({ text }) => text.startsWith('start by')));
  });
}

test('settings that others could have written are never used, not even after a later mistake', async (t) => {
  const stage = await standby(t);
  const file = join(stage.services, 'web/koi-service.yaml');
  const agents = { shipped: join(stage.services, '../agents') };
  const reader = createFolderReader(stage.services, { warn() {} }, { agents });
  const look = async () => {
    const found = await reader.read();
    return found.kind === 'folder' ? found.services[0] : undefined;
  };
  t.is((await look())?.objection, undefined);
  chmodSync(file, 0o666);
  writeFileSync(file, 'agent: proxy\nunit: theirs\n');
  t.regex((await look())?.objection ?? '', /other users could change them/);
  writeFileSync(file, 'agent: proxy\n');
  chmodSync(file, 0o644);
  const found = await look();
  t.regex(found?.noWayDown ?? '', /unit: is missing/);
  t.like(found?.place, { settings: { variables: { KOI_SET_UNIT: 'a b' } } });
});

test('earlier valid settings are also used by the next koi-runner and by koi-deadman', async (t) => {
  const stage = await standby(t);
  const agents = { shipped: join(stage.services, '../agents') };
  const read = async (reader: ReturnType<typeof createFolderReader>) => {
    const found = await reader.read();
    return found.kind === 'folder' ? found.services : [];
  };
  const settings =
    'agent: proxy\nunit: a\nstatus: { every: 1s, fall: 3 }\ndemote: { timeout: 9s }\n';
  stage.write('web/koi-service.yaml', settings);
  stage.write('web/master-changed', SAYS);
  const log = { warn() {} };
  const found = await read(createFolderReader(stage.services, log, { agents }));
  const own = {
    status: { every: 1_000, fall: 3 },
    timeouts: { demote: 9_000 },
    extra: ['master-changed'],
    missing: ['status', 'failed'],
  };
  t.like(found[0], own);
  appendFileSync(join(stage.services, 'web/koi-service.yaml'), 'wrong: 1\n');
  const [next] = await read(createFolderReader(stage.services, log, { agents, found }));
  t.like(next, own);
  t.regex(next?.noWayDown ?? '', /koi-service.yaml:5:1: wrong: is not a known key/);
  t.is(next?.objection, undefined);
  const plans = new ScriptPlans(
    { cluster: 'shop', node: 'a', workingDirectory: '/' },
    { output: { fifoOf: () => '' }, reportFiles: { directoryOf: () => '' } },
  );
  plans.place(next === undefined ? [] : [next]);
  const asked = { promoted: true, state: 'standby', epoch: 7, master: undefined } as const;
  t.like(plans.planOf('web', 'demote', asked), {
    file: join(agents.shipped, 'proxy/demote'),
    directory: join(stage.services, 'web'),
    environment: { KOI_AGENT: join(agents.shipped, 'proxy'), KOI_SET_UNIT: 'a' },
  });
});

test.serial('a failure has the last lines of its script', async (t) => {
  const stage = await RunnerStage.standby(t, ['web']);
  stage.answer('web', 'promote', 'echo one; echo two; echo; echo three >&2; exit 1');
  stage.order('master');
  await stage.holds('the failure', () => stage.failures.length > 0);
  t.is(stage.failures[0]?.output, 'one\ntwo\nthree');
});
