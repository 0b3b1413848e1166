// Tests a host's part of `koi-setup report`: it has configuration and logs, and no secret.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { HostDirectory } from './host-directory.ts';

test('the archive has settings and logs, but no passwords, keys or scripts', (t) => {
  const host = new HostDirectory(t);
  host.write('.', {
    'redis.password': 'first-hush\n',
    'web.env': 'LICENCE=second-hush\n',
    'tls/host.key': 'third-hush',
    'bin/journalctl': '#!/bin/sh\necho "asked for $*: first-hush is wrong, second-hush is over"\n',
    'bin/koi-admin': '#!/bin/sh\necho "answer to $*"\necho "first-hush" >&2\nexit 3\n',
    'bin/systemctl': '#!/bin/sh\necho active\n',
  });
  host.write('services', {
    '10-cache/koi-service.yaml': 'agent: redis\npassword-file: HERE/redis.password\n',
    '10-cache/notes': 'fourth-hush',
    '15-own': '#!/bin/sh\nlogin fifth-hush\n',
    'shop.group/20-web/koi-service.yaml':
      'agent: command\ncommand: [/bin/web, --token, sixth-hush]\nenvironment-file: HERE/web.env\n',
  });
  const { exit, err, bytes } = host.setup(['collect', '--since=-3d']);
  t.deepEqual([exit, err], [0, '']);
  t.deepEqual(bytes.toString().match(/\w+-hush/g), null);
  mkdirSync(join(host.folder, 'report'));
  execFileSync('tar', ['-x', '-C', join(host.folder, 'report')], { input: bytes });
  const report = host.read('report');
  t.is(report['koi.yaml'], host.read('.')['koi.yaml']);
  t.regex(report['journal.txt'] ?? '', /--since=-3d .*: \(hidden\) is wrong, \(hidden\) is over/);
  t.is(report['timeline.txt'], 'answer to events\n(hidden)\n');
  t.regex(report['services/shop.group/20-web/koi-service.yaml'] ?? '', /--token, \(hidden\)\]/);
  t.regex(report['services.txt'] ?? '', /15-own/);
});
