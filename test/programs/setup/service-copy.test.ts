// Tests the steps by which services and their password files get to a host.
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { type Files, HostDirectory } from './host-directory.ts';

const OLD = '#!/bin/sh\necho old\n';
const NEW = '#!/bin/sh\necho new\n';

function stage(host: HostDirectory, ...skipped: readonly string[]) {
  const archive = execFileSync('tar', ['-c', '-C', join(host.folder, 'source'), '.']);
  return host.setup(['stage-services', ...skipped], archive);
}

/** A host with some services, next to which others are staged. */
function staged(t: ExecutionContext, live: Files, source: Files, ...skipped: readonly string[]) {
  const host = new HostDirectory(t);
  host.write('services', live);
  host.write('source', source);
  t.like(stage(host, ...skipped), { exit: 0, err: '' });
  t.deepEqual(host.read('services'), live, 'staging changes no service');
  return host;
}

test('a service is added, and a changed one keeps the files of its host', (t) => {
  const own = { '20-web/local.conf': 'own', '30-same/start': OLD };
  const live = { ...own, '20-web/start': OLD, '20-web/promote': OLD };
  const source = { '20-web/start': NEW, '30-same/start': OLD, 'shop.group/10-cart': NEW };
  const host = staged(t, live, source);
  const inode = () => statSync(join(host.folder, 'services/20-web')).ino;
  const before = inode();
  t.like(host.setup(['take-services']), {
    exit: 0,
    out: `changes 20-web, and keeps the old files in ${host.folder}/services.old\nadds shop.group/10-cart\n`,
  });
  t.deepEqual(host.read('services'), { ...own, ...source });
  t.is(inode(), before, 'the directory of the service was never gone');
  t.is(host.read('services.old')['20-web/promote'], OLD);
  t.false(existsSync(join(host.folder, 'services.new')));
  stage(host);
  t.like(host.setup(['take-services']), { exit: 0, out: '' });
});

test("an administrator's own services.new and services.old are kept", (t) => {
  const host = new HostDirectory(t);
  const own = { 'services.new/20-web/start': 'draft', 'services.old/20-web/start': 'backup' };
  host.write('.', { ...own, 'services/20-web/start': OLD, 'source/20-web/start': NEW });
  const said = stage(host).out + stage(host).out + host.setup(['take-services']).out;
  const places = [...said.matchAll(/^moves .* to .*\/(services.*), because/gm)].map(([, to]) => to);
  t.deepEqual(
    places.map((place) => host.read(`${place}`)),
    [{ '20-web/start': 'draft' }, { '20-web/start': 'backup' }],
  );
  t.deepEqual(host.read('services.old'), { '20-web/start': OLD });
});

test('a service with another priority is renamed, and does not exist twice', (t) => {
  const host = staged(t, { '20-web/start': OLD }, { '40-web/start': NEW });
  t.is(host.setup(['take-services']).exit, 0);
  t.deepEqual(host.read('services'), { '40-web/start': NEW });
});

test('only --delete removes a service, and a group with its last one', (t) => {
  const live = { '20-web/start': OLD, 'shop.group/10-cart/start': OLD };
  const host = staged(t, live, { '20-web/start': OLD });
  t.regex(host.setup(['take-services']).out, /^keeps shop\.group\/10-cart, .* --delete to remove/);
  t.deepEqual(host.read('services'), live);
  stage(host);
  t.regex(host.setup(['take-services', '--delete']).out, /^removes shop\.group\/10-cart/);
  t.deepEqual(host.read('services'), { '20-web/start': OLD });
  t.false(existsSync(join(host.folder, 'services/shop.group')));
  t.deepEqual(host.read('services.old'), { 'shop.group/10-cart/start': OLD });
});

test('a skipped service is neither added, changed nor removed', (t) => {
  const live = { '20-web/start': OLD, '30-own/start': OLD };
  const skipped = ['web', 'own', 'other'];
  const host = staged(t, live, { '20-web/start': NEW, '40-other/start': NEW }, ...skipped);
  t.like(host.setup(['take-services', '--delete', ...skipped]), { exit: 0, out: '' });
  t.deepEqual(host.read('services'), live);
});

test('`disabled` is not copied, and stays on the host that has it', (t) => {
  const live = { '20-web/start': OLD, '20-web/disabled': '' };
  const host = staged(t, live, { '20-web/start': NEW, '30-db/start': NEW, '30-db/disabled': '' });
  t.is(host.setup(['take-services']).exit, 0);
  t.deepEqual(host.read('services'), { ...live, '20-web/start': NEW, '30-db/start': NEW });
});

test('a broken archive, a link to nothing and a missing stage are refused', (t) => {
  const host = new HostDirectory(t);
  t.regex(host.setup(['take-services']).err, /services\.new does not exist: nothing was copied/);
  t.regex(host.setup(['stage-services'], 'x'.repeat(2_000)).err, /error: tar failed/);
  mkdirSync(join(host.folder, 'source'));
  symlinkSync(join(host.folder, 'nothing'), join(host.folder, 'source/20-web'));
  const { exit, err } = stage(host);
  t.is(exit, 1);
  t.regex(err, /20-web is a link whose target does not exist on this host/);
});

test('list-passwords names the password files that a copy of the directory would lack', (t) => {
  const host = new HostDirectory(t);
  const redis = (file: string) => `agent: redis\npassword-file: HERE/${file}\n`;
  host.write('.', { 'one.password': 'first', 'two.password': 'second', 'web.env': 'A=b' });
  host.write('services', {
    '10-one/koi-service.yaml': redis('one.password'),
    'shop.group/10-two/koi-service.yaml': redis('two.password'),
    '20-inside/koi-service.yaml': redis('services/20-inside/password'),
    '20-inside/password': 'third',
    '30-missing/koi-service.yaml': redis('missing'),
    '40-wrong/koi-service.yaml': 'agent: nobody\n',
    '50-web/koi-service.yaml':
      'agent: command\ncommand: [/bin/true]\nenvironment-file: HERE/web.env\n',
  });
  const out = `${host.folder}/one.password\n${host.folder}/two.password\n`;
  t.like(host.setup(['list-passwords']), { exit: 0, out, err: '' });
  t.like(host.setup(['list-passwords', `${host.folder}/services/`]), { exit: 0, out });
  t.is(host.setup(['list-passwords', `${host.folder}/nothing`]).exit, 1);
});

test('password files arrive whole, and replace only an empty one', (t) => {
  const [from, to] = [new HostDirectory(t), new HostDirectory(t)];
  const names = ['empty', 'own', 'new/one'];
  from.write('keys', Object.fromEntries(names.map((name) => [name, 'of a'])));
  to.write('keys', { empty: '', own: 'own' });
  const on = ({ folder }: HostDirectory) => names.map((name) => join(folder, 'keys', name));
  const { out } = from.setup(['pack-passwords', ...on(from)]);
  const cut = to.setup(['take-passwords', ...on(to)], out.slice(0, -9));
  t.like(cut, {
    exit: 1,
    err: 'koi-setup: error: the copy of the passwords is not complete JSON\n',
  });
  t.like(to.setup(['take-passwords', ...on(to)], out), { exit: 0, err: '' });
  t.deepEqual(to.read('keys'), { empty: 'of a', own: 'own', 'new/one': 'of a' });
  t.is(statSync(join(to.folder, 'keys/empty')).mode & 0o777, 0o600);
});

test("a password file is neither read nor written through another user's link", (t) => {
  const host = new HostDirectory(t);
  host.write('.', { 'private/key': 'hush', 'home/.keep': '' });
  chmodSync(join(host.folder, 'home'), 0o777);
  symlinkSync('../private', join(host.folder, 'home/keys'));
  const refusal =
    /error: cannot copy .*home\/keys is a link that a user other .*\n.*hint: move the file/;
  const read = host.setup(['pack-passwords', join(host.folder, 'home/keys/key')]);
  t.like(read, { exit: 1, out: '' });
  t.regex(read.err, refusal);
  const { out } = host.setup(['pack-passwords', join(host.folder, 'private/key')]);
  t.regex(host.setup(['take-passwords', join(host.folder, 'home/keys/new')], out).err, refusal);
  t.deepEqual(host.read('private'), { key: 'hush' });
});

test('list-services refuses one service or group, which is no services directory', (t) => {
  const host = new HostDirectory(t);
  host.write('source', { '20-web/start': NEW, 'shop.group/30-db/koi-service.yaml': '{}' });
  const list = (path: string) => host.setup(['list-services', join(host.folder, path)]);
  t.like(list('source'), { exit: 0, out: 'web\ndb\n' });
  for (const path of ['20-web', 'shop.group', 'shop.group/30-db'])
    t.regex(
      list(`source/${path}`).err,
      /is a single (service|group), not a services directory/,
      path,
    );
});
