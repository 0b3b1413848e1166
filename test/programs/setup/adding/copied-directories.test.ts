// What `add-service files` does and refuses.
import { symlinkSync } from 'node:fs';
import { loadConfig } from '@koi/lib/config/config-file';
import test from 'ava';
import { filesInventory } from '../../../../services/setup/src/adding/files-inventory.ts';
import {
  type GroupMember,
  usualPriority,
} from '../../../../services/setup/src/adding/start-order.ts';
import { HostDirectory } from '../host-directory.ts';
import type { HostSketch } from './adding-world.ts';
import { tryAdding } from './memory-adding.ts';

const having = (files: number, ...missing: string[]) => ({
  directories: { missing, files, bytes: files },
});
const WEB = { services: { '70-web': 'agent: command' } };
const FILES = { services: { '55-files': 'agent: files\ndirectory: /srv/old' } };

function add(a: HostSketch, b: HostSketch, words = 'directory=/srv/up') {
  return tryAdding({ hosts: { a, b } }, `files ${words}`);
}

test('add-service files installs rsync, tries the port, and waits for the copy', async (t) => {
  const { said, failure } = await add({ ...having(2), packages: ['rsync'] }, having(90));
  t.is(failure, '');
  t.regex(
    said,
    /a has 2 files .* set aside.*installs rsync on a\n.*port 42013\n.*55-files.*first-host: b\n/s,
  );
  t.regex(
    said,
    /makes b master.*a copies .*READY: files runs on b.*restore-files files --all --dry-run/s,
  );
});

test('add-service files starts where the live files are', async (t) => {
  for (const [trial, first] of [
    [add({ ...WEB, ...having(2) }, { ...WEB, ...having(90) }), 'a'],
    [add(having(2), having(2)), 'a'],
    [add(having(0, '/srv/up'), having(0)), 'b'],
    [add(having(90), having(80), 'directory=/srv/up first-host=b'), 'b'],
  ] as const)
    t.is((await trial).world.firstMasters.get('files'), first);
});

test('a second files service gets a name and a port, and a repeated command continues', async (t) => {
  t.regex((await add(FILES, { ...FILES, ports: [42014] })).said, /55-files-up.*port: 42015\n/s);
  t.regex((await add(FILES, {}, 'directory=/srv/old')).said, /adds 55-files on b/);
});

test('add-service files refuses before any change', async (t) => {
  for (const [trial, message] of [
    [add(having(90), having(80)), /a has 90 files .* b has 80 files .*first-host=HOST/s],
    [add({ ...WEB, ...having(0) }, having(80)), /cannot tell which host/],
    [add(having(0, '/srv/up'), having(0, '/srv/up')), /\/srv\/up does not exist on any host/],
    [add(having(9, '/srv/up'), having(0)), /exists only on b/],
    [add(FILES, FILES, 'directory=/srv/old/x'), /overlaps with a directory of the service files/],
    [add(FILES, FILES, 'directory=/srv/up port=42013'), /is already in use/],
    [add({}, {}, 'directory=/etc'), /is specific to each host/],
    [add({}, {}, 'directory=/srv/up exclude=*'), /every file/],
    [add({}, {}, 'exclude=x'), /needs the setting directory/],
  ] as const) {
    const { failure, world } = await trial;
    t.regex(failure, message);
    t.deepEqual(world.moments.trace, []);
  }
});

test('R3: files start before the application, in whichever order they are added', (t) => {
  const agents = ['mariadb', 'files', 'command'];
  for (const order of ['012', '021', '102', '120', '210', '201']) {
    const group: GroupMember[] = [];
    for (const agent of [...order].map((index) => agents[Number(index)] ?? ''))
      group.push({ name: agent, priority: usualPriority(agent, group), written: { agent } });
    const [database = 0, files = 0, application = 0] = agents.map(
      (one) => group.find(({ name }) => name === one)?.priority,
    );
    t.true(files < application && (database < files || database === application), order);
  }
});

test('a host counts its files, and names the directories that cannot be copied', async (t) => {
  const [host, data] = [new HostDirectory(t), new HostDirectory(t)];
  data.write('up', { one: '1', 'sub/two': '22' });
  symlinkSync('up', `${data.folder}/link`);
  const plain = await loadConfig(host.config);
  const config = { ...plain, tls: { ca: '/tls/ca', certificate: '/tls/host', key: '/tls/key' } };
  const look = (...names: string[]) =>
    filesInventory({ directory: names.map((name) => `${data.folder}/${name}`) }, config);
  t.deepEqual(look('up/', 'new').directories, {
    lacksRsync: false,
    missing: [`${data.folder}/new`],
    files: 2,
    bytes: 3,
  });
  t.regex(look('link/new').obstacle ?? '', /use .*\/up\/new instead/);
  t.regex(look('no/new').obstacle ?? '', /does not exist, and neither does/);
  t.regex(look('up/one').obstacle ?? '', /is not a directory/);
  t.regex(filesInventory({}, plain).obstacle ?? '', /certificates/);
});
