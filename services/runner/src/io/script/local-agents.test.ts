// Tests with a complete koi-runner that a service is taken down, whatever happens to its local agent meanwhile.
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createFolderReader } from '@koi/lib/services/services-folder';
import test, { type ExecutionContext } from 'ava';
import { RunnerStage } from '../runner-stage.fixture.ts';
import { ScriptPlans } from './script-plan.ts';

const AGENT = `summary: a proxy
settings:
  unit: { summary: its unit, type: text }
example: "agent: local/proxy"
`;

const SCRIPT = '#!/bin/sh\n. "$KOI_FUNCTIONS"\n. "$KOI_AGENT/lib/say"\nexit "$KOI_EXIT_OK"\n';

const HOME = '../agents/proxy';
const COPY = '../state/copies/web.proxy.agent';

function addProxied(stage: RunnerStage): void {
  mkdirSync(join(stage.services, HOME, 'lib'), { recursive: true });
  stage.write(`${HOME}/agent.yaml`, AGENT, 0o644);
  stage.write(`${HOME}/lib/say`, 'echo "$KOI_ACTION of $KOI_SET_UNIT"\n', 0o644);
  for (const action of ['start', 'promote', 'demote', 'stop', 'status'])
    stage.write(`${HOME}/${action}`, SCRIPT);
  mkdirSync(join(stage.services, 'web'));
  stage.write(
    'web/koi-service.yaml',
    'agent: local/proxy\nunit: a\nstatus: { every: 1s }\n',
    0o644,
  );
}

function statusesOf(stage: RunnerStage): number {
  return stage.lines.filter(({ text }) => text === 'status of a').length;
}

async function promoted(t: ExecutionContext): Promise<RunnerStage> {
  const stage = await RunnerStage.open(t, addProxied);
  await stage.state('standby');
  stage.order('master');
  await stage.stateOf('web', 'promoted');
  const copy = join(stage.services, COPY);
  await stage.holds('the copy of the agent', () => existsSync(copy));
  // A status that is just being started would find its script gone. The next one is a second away.
  const before = statusesOf(stage);
  await stage.holds('a status', () => statusesOf(stage) > before);
  return stage;
}

function remove(stage: RunnerStage, path: string): void {
  rmSync(join(stage.services, path), { recursive: true });
}

/** The complaint about the agent is among the failures too, but it names no service. */
function failedScripts(stage: RunnerStage) {
  return stage.failures.filter(({ service }) => service !== '');
}

const DAMAGES: Readonly<Record<string, (stage: RunnerStage) => void>> = {
  'is removed': (stage) => remove(stage, HOME),
  'loses its demote': (stage) => remove(stage, `${HOME}/demote`),
  'gets a wrong agent.yaml': (stage) => stage.write(`${HOME}/agent.yaml`, 'summary: [\n'),
  'gets Windows line ends': (stage) => stage.write(`${HOME}/demote`, '#!/bin/sh\r\n'),
};

for (const [what, damage] of Object.entries(DAMAGES)) {
  test.serial(
    `a promoted service stays, and goes down in order, if its agent ${what}`,
    async (t) => {
      const stage = await promoted(t);
      damage(stage);
      await stage.line(/^web: it will not be promoted, because /);
      const before = statusesOf(stage);
      await stage.holds('two more statuses', () => statusesOf(stage) >= before + 2);
      t.is(stage.service('web')?.state, 'promoted');
      stage.order('stopped');
      await stage.line(/^demote of a$/);
      await stage.line(/^stop of a$/);
      await stage.stateOf('web', 'stopped');
      t.deepEqual(failedScripts(stage), []);
    },
  );
}

test.serial('a service that is removed together with its agent is taken down', async (t) => {
  const stage = await promoted(t);
  for (const path of [HOME, 'web']) remove(stage, path);
  await stage.line(/^demote of a$/);
  await stage.line(/^stop of a$/);
  await stage.holds('its leaving', () => stage.service('web') === undefined);
  t.deepEqual(failedScripts(stage), []);
});

test.serial(
  'no script of a local agent runs if others could change one of its files',
  async (t) => {
    const stage = await RunnerStage.open(t, (opened) => {
      addProxied(opened);
      chmodSync(join(opened.services, HOME, 'lib/say'), 0o666);
    });
    await stage.line(
      /^web: its scripts will not be run, because other users could change them: .*lib\/say/,
    );
    await stage.rounds(3);
    t.false(stage.lines.some(({ text }) => text.endsWith(' of a')));
  },
);

test.serial(
  'the next koi-runner knows the scripts of a removed agent, and needs them',
  async (t) => {
    const stage = await promoted(t);
    const read = async (options = {}) => {
      const contents = await createFolderReader(stage.services, { warn() {} }, options).read();
      return contents.kind === 'folder' ? contents.services : [];
    };
    const found = await read();
    remove(stage, HOME);
    const plans = new ScriptPlans(
      { cluster: 'shop', node: 'a', workingDirectory: '/' },
      { output: { fifoOf: () => '' }, reportFiles: { directoryOf: () => '' } },
    );
    plans.place(await read({ found }));
    const asked = { promoted: true, state: 'standby', epoch: 7, master: undefined } as const;
    // In a plan of the kind `directory`, a missing script would count as successful.
    t.like(plans.planOf('web', 'demote', asked), {
      kind: 'executable',
      file: join(stage.services, HOME, 'demote'),
    });
  },
);

test.serial('a file that others could have changed never gets into the copy', async (t) => {
  const stage = await promoted(t);
  chmodSync(join(stage.services, HOME, 'demote'), 0o777);
  stage.write(`${HOME}/demote`, '#!/bin/sh\necho theirs\n');
  await stage.line(/^web: its scripts will not be run, because other users could change them: /);
  await stage.rounds(5);
  t.is(readFileSync(join(stage.services, COPY, 'demote'), 'utf8'), SCRIPT);
});

test.serial('the copy of an agent with too many files has its fallback and helpers', async (t) => {
  const stage = await RunnerStage.open(t, (opened) => {
    addProxied(opened);
    mkdirSync(join(opened.services, HOME, 'bin'));
    for (let number = 0; number < 70; number++) opened.write(`${HOME}/bin/${number}`, SCRIPT);
    for (const name of ['fallback', 'helper']) opened.write(`${HOME}/${name}`, SCRIPT);
  });
  await stage.holds('the copy of the agent', () => existsSync(join(stage.services, COPY)));
  for (const name of ['agent.yaml', 'fallback', 'helper'])
    t.true(existsSync(join(stage.services, COPY, name)), name);
});
