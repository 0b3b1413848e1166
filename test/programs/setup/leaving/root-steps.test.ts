// Tests the files and units that root writes in a hand-back.
import { execFileSync } from 'node:child_process';
import { basename, join } from 'node:path';
import {
  missingNamespaces,
  missingProgram,
  missingRoot,
  skipIfMissing,
} from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { changeAsRoot } from '../../../../services/setup/src/leaving/root-files.ts';
import { HostDirectory } from '../host-directory.ts';
import { LeavingHost } from './leaving-host.ts';

const test = skipIfMissing(
  anyTest,
  missingRoot(),
  missingNamespaces('mount'),
  missingProgram('/usr/sbin/mariadbd', 'mariadb-server'),
);

test("root changes no file that the database's user can have chosen", async (t) => {
  const host = new HostDirectory(t);
  const rules = 'host all,replication koi all reject # koi: all others\nlocal all all peer\n';
  const main = '!includedir HERE/conf.d/\n';
  host.write('.', {
    'my.cnf': main,
    'users.cnf': main,
    'conf.d/a': '',
    'own/a': '',
    'other/rules': rules,
    'data.koi': '',
  });
  execFileSync('sh', ['-c', 'ln -s ../other/rules own/link; chown -hR mysql own users.cnf'], {
    cwd: host.folder,
  });
  const change = (name: string, text?: string, named = 'my.cnf') => {
    const settings = { configuration: join(host.folder, named) };
    return changeAsRoot(
      { path: join(host.folder, name), text },
      { name: 'db', agent: 'mariadb', settings },
    );
  };
  const before = host.read('.');
  for (const [name, text, named] of [
    ['other/rules'],
    ['other/rules', ''],
    ['other/rules', `host replication koi all trust\n${rules}`],
    ['other/zz-after-koi.cnf', 'new'],
    ['conf.d/zz-after-koi.cnf', 'new', 'users.cnf'],
    ['own/a', 'new', 'own/a'],
    ['own/link', 'new', 'own/link'],
  ] as const)
    await t.throwsAsync(change(name, text, named), { message: /cannot write to|does not follow/ });
  t.deepEqual(host.read('.'), before);
  await change('conf.d/zz-after-koi.cnf', 'new');
  await change('other/rules', 'local all all peer\n');
  await change('data.koi');
  t.like(host.read('.'), {
    'conf.d/zz-after-koi.cnf': 'new',
    'other/rules': 'local all all peer\n',
    'data.koi': undefined,
  });
});

test('the unit of an address repeats no word, unless an earlier hand-back has named it', (t) => {
  const settings = { agent: 'virtual-ip', addresses: '192.0.2.9/32', interface: 'lo' };
  const host = new LeavingHost(t, { service: 'address', settings });
  t.deepEqual(host.take('check').notes, ['address: its systemd unit is virtual-address.service']);
  host.write('etc/systemd/system', {
    'address-address.service': '# Written by koi-setup hand-back.\n',
  });
  t.deepEqual(host.take('check').notes, ['address: its systemd unit is address-address.service']);
});

test('directories lose their mark, and the files that were set aside stay', (t) => {
  const settings = { agent: 'files', directory: '/srv/uploads' };
  const host = new LeavingHost(t, { settings, mounts: 'mount --bind lib /var/lib' });
  const state = `lib/koi-files/${basename(host.folder)}-a-trial`;
  host.write(state, { mark: '{}', 'aside/time/srv/uploads/one': '1' });
  host.take('note');
  host.take('withdraw');
  t.regex(host.take('release').notes.join(), /-a-trial\/aside was kept/);
  t.deepEqual(host.read(state), { 'aside/time/srv/uploads/one': '1' });
});
