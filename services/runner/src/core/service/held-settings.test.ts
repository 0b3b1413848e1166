// Tests which settings the scripts of a running service get after its koi-service.yaml has changed.
import test from 'ava';
import type { ScriptSettings, ServiceDefinition } from '../facts/service-definition.ts';
import { definition, Trial } from '../runner-core.fixture.ts';

/** A service whose port needs a restart, and whose limit does not. */
function web(port: string, limit: string, part: Partial<ScriptSettings> = {}): ServiceDefinition {
  const settings: ScriptSettings = {
    agent: '/agents/proxy',
    shared: [],
    variables: { KOI_SET_PORT: port, KOI_SET_LIMIT: limit },
    restart: { port: 'KOI_SET_PORT' },
    ...part,
  };
  const place = { kind: 'directory', directory: '/services/web', settings } as const;
  return { ...definition('web'), fingerprint: JSON.stringify(settings), place };
}

/** Undefined: the running script has the settings of the file. */
function heldOf(trial: Trial): ScriptSettings | undefined {
  return trial.script('web').environment.held;
}

function pendingOf(trial: Trial): string | undefined {
  return trial.runner.services[0]?.pendingRestart;
}

test('a setting that needs a restart keeps its value until then, and others change at once', (t) => {
  const trial = Trial.standby(web('80', '1'));
  trial.folder(web('81', '2'));
  t.deepEqual(heldOf(trial)?.variables, { KOI_SET_PORT: '80', KOI_SET_LIMIT: '2' });
  trial.finish();
  t.is(pendingOf(trial), 'port');
  trial.assign({ target: 'stopped' });
  t.deepEqual(trial.scripts, ['web stop']);
  t.is(heldOf(trial)?.variables['KOI_SET_PORT'], '80');
  trial.finish();
  trial.assign();
  trial.finish(0, ['start']);
  t.is(heldOf(trial), undefined);
  trial.finish();
  t.is(pendingOf(trial), undefined);
});

test('the first value stays through further changes, and nothing is pending if it comes back', (t) => {
  const trial = Trial.standby(web('80', '1'));
  for (const port of ['81', '82']) {
    trial.folder(web(port, '1'));
    t.is(heldOf(trial)?.variables['KOI_SET_PORT'], '80');
    trial.finish();
  }
  trial.folder(web('80', '1'));
  t.is(heldOf(trial), undefined);
  t.is(pendingOf(trial), undefined);
});

test('held settings survive a restart of koi-runner', (t) => {
  const trial = Trial.standby(web('80', '1'));
  trial.folder(web('81', '1'));
  trial.finish();
  trial.restart();
  trial.folder(web('81', '1'));
  trial.assign();
  t.is(heldOf(trial)?.variables['KOI_SET_PORT'], '80');
});

test('another agent waits for a restart, but the same one in another place does not', (t) => {
  const trial = Trial.standby(web('80', '1'));
  trial.folder(web('80', '1', { agent: '/moved/proxy' }));
  t.is(pendingOf(trial), undefined);
  trial.finish();
  trial.folder(web('80', '1', { agent: '/moved/cache' }));
  t.is(pendingOf(trial), 'agent');
  t.is(heldOf(trial)?.agent, '/moved/proxy');
});

test('a service that runs only on the master holds its settings only until its demotion', (t) => {
  const idle = { isIdleStandby: true };
  const trial = Trial.master(web('80', '1', idle));
  trial.folder(web('81', '1', idle));
  trial.finish();
  t.is(pendingOf(trial), 'port');
  trial.assign({ release: 1 });
  t.is(heldOf(trial)?.variables['KOI_SET_PORT'], '80');
  trial.finish();
  t.is(pendingOf(trial), undefined);
  trial.promote(2);
  t.deepEqual(trial.scripts, ['web promote']);
  t.is(heldOf(trial), undefined);
});

test('after an upgrade nothing is pending, although the record names no such settings', (t) => {
  const trial = Trial.master(web('80', '1', { restart: undefined }));
  trial.restart();
  trial.folder(web('80', '1'));
  t.is(pendingOf(trial), undefined);
  t.is(trial.stateOf('web'), 'promoted');
});

test("a local agent replaces koi's agent of the same name only at a restart", (t) => {
  const trial = Trial.standby(web('80', '1'));
  trial.folder(web('80', '1', { agent: '/etc/koi/agents/proxy', isLocalAgent: true }));
  t.is(heldOf(trial)?.agent, '/agents/proxy');
  trial.finish();
  t.is(pendingOf(trial), 'agent');
});

test('a service that has lost its koi-service.yaml is demoted by the agent that it had, if any', (t) => {
  const demotedBy = (agent: string) => {
    const trial = Trial.master(web('80', '1', { agent }));
    trial.folder(definition('web'));
    trial.finish();
    trial.assign({ release: 1 });
    t.deepEqual(trial.scripts, ['web demote']);
    return heldOf(trial)?.agent;
  };
  t.deepEqual([demotedBy('/agents/proxy'), demotedBy('')], ['/agents/proxy', undefined]);
});

test('a promoted service that gets its first agent is demoted by that one, without a restart', (t) => {
  const trial = Trial.master(web('80', '1', { agent: '', variables: {}, restart: undefined }));
  trial.folder(web('80', '1'));
  trial.finish();
  trial.assign({ release: 1 });
  t.deepEqual(trial.scripts, ['web demote']);
  t.deepEqual([heldOf(trial), pendingOf(trial)], [undefined, undefined]);
});
