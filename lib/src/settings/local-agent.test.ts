// Tests how services name local agents, what such an agent needs, and how hosts compare it.
import { chmodSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { makeAgents, PROXY } from './agent.fixture.ts';
import { findAgents, localAgentsOf } from './agent-folders.ts';
import { parseServiceFile } from './service-file.ts';

/** koi ships `proxy`. There are the local agents `proxy` and `cache`. */
function agentsFor(t: ExecutionContext) {
  const local = makeAgents(t, { proxy: PROXY, cache: PROXY });
  const folders = { shipped: makeAgents(t), local };
  const write = (path: string, text = '#!/bin/sh\n') => {
    mkdirSync(dirname(join(local, path)), { recursive: true });
    writeFileSync(join(local, path), text, { mode: 0o755 });
  };
  for (const path of ['proxy/demote', 'proxy/stop']) write(path);
  const read = (agent: string) => parseServiceFile(`agent: ${agent}\nunit: a\n`, 's', folders);
  return { ...folders, write, read };
}

test('local agents are next to the services directory, for its groups too', (t) => {
  t.is(localAgentsOf('/etc/koi/services'), '/etc/koi/agents');
  t.is(localAgentsOf('/etc/koi/services/web.group'), '/etc/koi/agents');
});

test('a local agent and one of koi with the same name never replace each other', async (t) => {
  const { shipped, local, read } = agentsFor(t);
  const [ofKoi, own] = [await read('proxy'), await read('local/proxy')];
  t.like(ofKoi, { agent: join(shipped, 'proxy'), isLocalAgent: undefined });
  t.like(own, { agent: join(local, 'proxy'), isLocalAgent: true });
  t.not(ofKoi.digests?.split(' ')[0], own.digests?.split(' ')[0]);
});

test('a wrong name of a local agent is refused with the right one, or the directory', async (t) => {
  const { local, read } = agentsFor(t);
  await t.throwsAsync(read('cache'), {
    message: `s:1:8: agent: is not one of koi's built-in agents: write local/cache to use the one in ${local}`,
  });
  for (const name of ['local/mail', 'local/../proxy'])
    await t.throwsAsync(read(name), { message: /\(local agents are directories in \/.*\)$/ });
});

test('backups and plain files among the local agents are no agents', async (t) => {
  const agents = agentsFor(t);
  for (const path of ['proxy.bak/agent.yaml', 'README']) agents.write(path);
  const names = (await findAgents(agents)).map(({ name }) => name);
  t.deepEqual(names, ['proxy', 'local/cache', 'local/proxy']);
});

test('a local agent is refused if it could not take its service down', async (t) => {
  const { local, read, write } = agentsFor(t);
  await t.throwsAsync(read('local/cache'), { message: /demote: is missing.*\n.*stop: is missing/ });
  write('proxy/resident');
  await t.throwsAsync(read('local/proxy'), { message: /fallback: is missing: write a script/ });
  write('proxy/fallback');
  await t.notThrowsAsync(read('local/proxy'));
  chmodSync(join(local, 'proxy/fallback'), 0o644);
  await t.throwsAsync(read('local/proxy'), { message: /fallback: is not executable: chmod/ });
  rmSync(join(local, 'proxy/agent.yaml'));
  await t.throwsAsync(read('local/proxy'), { message: /agent\.yaml: cannot be read: there is no/ });
});

test('a resident agent is refused if one of its programs cannot start', async (t) => {
  const { read, write } = agentsFor(t);
  const files = ['resident', 'fallback', 'root-step'];
  for (const file of files) write(`proxy/${file}`);
  for (const file of files) {
    write(`proxy/${file}`, '#!/bin/sh\r\n');
    await t.throwsAsync(read('local/proxy'), { message: new RegExp(`${file}: has Windows line`) });
    write(`proxy/${file}`);
  }
  write('proxy/resident', '#!/no/python3\n');
  await t.throwsAsync(read('local/proxy'), { message: /the interpreter of .* does not exist/ });
});

test("hosts compare the contents of a local agent's files, without caches", async (t) => {
  const [one, other] = [agentsFor(t), agentsFor(t)];
  const { digests } = await one.read('local/proxy');
  for (const path of ['__pycache__/a.pyc', '.demote.swp', 'demote~']) other.write(`proxy/${path}`);
  t.is((await other.read('local/proxy')).digests, digests);
  other.write('proxy/stop', '#!/bin/dash\n');
  t.not((await other.read('local/proxy')).digests, digests);
});
