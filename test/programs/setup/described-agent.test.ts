// Tests what a local agent gets by describing itself in its traits.yaml, with the example of the manual.
import { join } from 'node:path';
import { missingNamespaces, missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { HandBackAnswer } from '@koi/lib/services/hand-back';
import { Catalog, Inventory } from '@koi/lib/services/host-inventory';
import { objectionByOthers } from '@koi/lib/services/service-clashes';
import { resourcesOf } from '@koi/lib/services/service-resources';
import { readLoneService } from '@koi/lib/services/services-folder';
import { agentFoldersOf } from '@koi/lib/settings/agent-folders';
import { readTraits } from '@koi/lib/settings/agent-traits';
import test, { type ExecutionContext } from 'ava';
import * as v from 'valibot';
import { MarkedPage } from '../../static/man/marked-page.ts';
import { HostDirectory } from './host-directory.ts';
import { LeavingHost } from './leaving/leaving-host.ts';

const asRoot = skipIfMissing(test, missingRoot(), missingNamespaces('mount'));

const PAGE = new MarkedPage('guides/writing-an-agent.md');
const TRAITS = `${PAGE.block('traits')}\n${PAGE.block('further-traits')}`;
const SERVICE = 'agent: local/flag\n';

function withFlag<Host extends HostDirectory>(host: Host, traits = TRAITS): Host {
  host.write('agents/flag', {
    'agent.yaml': PAGE.block('description'),
    'traits.yaml': traits,
    demote: '#!/bin/sh\n',
    stop: '#!/bin/sh\n',
  });
  return host;
}

async function secondService(host: HostDirectory, text: string) {
  host.write('.', {
    'services/first/koi-service.yaml': SERVICE,
    'new/second/koi-service.yaml': text,
  });
  const services = join(host.folder, 'services');
  const entry = await readLoneService(
    join(host.folder, 'new/second'),
    agentFoldersOf(services),
    [],
  );
  if (entry === undefined || entry.objection !== undefined) throw new Error(entry?.objection);
  return { entry, objection: () => objectionByOthers(entry, services) };
}

test('M17: two services clash only by what their agent owns', async (t) => {
  const objectionTo = async (text: string, traits?: string) =>
    (await secondService(withFlag(new HostDirectory(t), traits), text)).objection();
  t.regex(
    (await objectionTo(SERVICE)) ?? '',
    /same data file \(\/run\/master\).*change its `file`/,
  );
  t.is(await objectionTo(`${SERVICE}file: /run/other`), undefined);
  t.is(await objectionTo(SERVICE, PAGE.block('traits')), undefined);
});

test('M17: a mistake in traits.yaml does not take away what a service owns', async (t) => {
  const host = withFlag(new HostDirectory(t));
  const { entry } = await secondService(host, SERVICE);
  const before = await resourcesOf(entry);
  t.is(before.length, 2);
  withFlag(host, 'owns: [');
  t.deepEqual(await resourcesOf(entry), before);
});

test('S1: a local agent cannot claim a part in a suspension', async (t) => {
  const host = withFlag(new HostDirectory(t), 'suspension: frozen');
  t.is((await secondService(host, SERVICE)).entry.inSuspension, undefined);
});

test('wrong traits are refused with their cause', async (t) => {
  for (const [traits, message] of [
    ['owns: { file: lock }', /must be one of data directory/],
    ['owns: { path: port }', /is not a setting/],
    ['needs: { sh: { apt: --purge, dnf: a } }', /must be a plain name/],
    ['needs: { /bin/sh: { apt: a, dnf: a } }', /must be a plain name/],
    ['hand-back: { master: [] }', /must not be empty/],
    ['hand-back: { master: [reboot] }', /is not a setting/],
  ] as const) {
    const { folder } = withFlag(new HostDirectory(t), traits);
    await t.throwsAsync(readTraits(join(folder, 'agents/flag')), { message }, traits);
  }
});

test('add-service learns of the missing packages, also on a host that lacks the agent', (t) => {
  const traits =
    'needs: { sh: { apt: dash, dnf: dash }, no-such-tool: { apt: tools, dnf: tools } }';
  const [host, bare] = [withFlag(new HostDirectory(t), traits), new HostDirectory(t)];
  const ask = (one: HostDirectory, request: object) => {
    one.write('bin', { 'koi-admin': '#!/bin/sh\n' });
    const body = JSON.stringify({ agent: 'local/flag', ...request });
    return JSON.parse(one.setup(['add-service-step', body]).out);
  };
  const needs = v.parse(Catalog, ask(host, { kind: 'catalog' })).agent?.needs;
  const question = { kind: 'inventory', settings: {}, passwords: [] };
  for (const answer of [ask(host, question), ask(bare, { ...question, needs })])
    t.deepEqual(v.parse(Inventory, answer).packages, ['tools']);
});

function leavingHost(t: ExecutionContext, settings = {}, traits = TRAITS): LeavingHost {
  return withFlag(new LeavingHost(t, { settings: { agent: 'local/flag', ...settings } }), traits);
}

asRoot('a hand-back enables and starts the unit on the master', (t) => {
  const host = leavingHost(t);
  const listed = host.setup(['hand-back-step', '{"step":"list"}']).out;
  t.like(v.parse(HandBackAnswer, JSON.parse(listed)).services[0], { declaresUnits: true });
  t.deepEqual(host.take('check').notes, ['trial: its systemd unit is flag.service']);
  host.withdraw();
  host.take('release');
  t.is(host.textOf('enabled'), 'flag.service\n');
  t.regex(host.textOf('pid'), /^\d+/);
});

asRoot('a hand-back starts nothing on a standby, and refuses a unit that is enabled there', (t) => {
  const host = leavingHost(t);
  host.write('.', { 'koi.yaml': host.textOf('koi.yaml').replaceAll('name: a', 'name: b') });
  const systemctl = host.textOf('bin/systemctl');
  host.write('bin', { systemctl: `${systemctl}case $* in *=UnitFileState*) echo enabled; esac\n` });
  t.throws(() => host.take('check'), { message: /flag\.service would start at every boot/ });
  host.write('bin', { systemctl });
  host.withdraw();
  host.take('release');
  t.throws(() => host.textOf('enabled'), { code: 'ENOENT' });
});

asRoot('a hand-back is refused without the trait, or without a single unit', (t) => {
  for (const [host, message] of [
    [leavingHost(t, {}, PAGE.block('traits')), /cannot be handed back/],
    [leavingHost(t, { unit: 'flag*' }), /not the name of a single systemd unit/],
  ] as const)
    t.throws(() => host.take('check'), { message });
});
