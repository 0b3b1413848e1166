// Tests what `apply` does on a host with real files and processes: its lock, and the change of koi.yaml.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { diffOfFile } from '../../../../services/setup/src/hosts/file-diff.ts';
import { holdLock } from '../../../../services/setup/src/hosts/host-lock.ts';
import { thisHost } from '../../../../services/setup/src/hosts/shell-host.ts';
import { HostDirectory } from '../host-directory.ts';

const HEAD =
  '# Our shop.\ncluster: shop\nname: a\nelectors:\n  - { name: a, address: "127.0.0.1:1" }\n';

test('the lock admits one command at a time', async (t) => {
  const file = join(new HostDirectory(t).folder, 'lock');
  const first = await holdLock(thisHost('a'), file);
  t.is(await holdLock(thisHost('a'), file), undefined);
  first?.[Symbol.dispose]();
  using second = await holdLock(thisHost('a'), file);
  t.truthy(second);
});

test('write-settings keeps the comments, the preset and the watchdog', (t) => {
  const host = new HostDirectory(t);
  host.write('.', {
    'koi.yaml': `${HEAD}timing: virtual\nhttp: off\nrunner:\n  watchdog: softdog\n  priority: 2\n`,
  });
  t.like(host.setup(['write-settings'], '{ "timing.status": "5s" }'), { exit: 0, err: '' });
  t.is(
    readFileSync(host.config, 'utf8'),
    `${HEAD}timing:\n  preset: virtual\n  status: 5s\nrunner:\n  watchdog: softdog\n`,
  );
});

test('write-settings leaves the file alone if a value is wrong, or a program is missing', (t) => {
  const host = new HostDirectory(t);
  host.write('.', { 'koi.yaml': HEAD });
  t.regex(host.setup(['write-settings'], '{ "runner.mode": "lazy" }').err, /runner\.mode: must be/);
  t.regex(
    host.setup(['write-settings'], '{ "notify": "/usr/bin/no-such-program" }').err,
    /is not an executable file/,
  );
  t.is(readFileSync(host.config, 'utf8'), HEAD);
});

test('a diff shows neither a private file nor a binary one', (t) => {
  const file = (text: string, isPrivate = false) =>
    ({ kind: 'file', base64: btoa(text), isExecutable: false, isPrivate }) as const;
  const place = {
    name: 'x',
    path: 'services/web/x',
    oldPath: 'services/web/x',
    after: file('new'),
  };
  for (const before of [file('secret', true), file('\0')])
    t.is(
      diffOfFile('a', '/s', { ...place, before }).diff,
      'a:/s/web/x changes, but is private or binary, and so is not shown\n',
    );
});
