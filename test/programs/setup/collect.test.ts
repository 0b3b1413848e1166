// Tests a host's part of `koi-setup report`: it has configuration and logs, and no secret.
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { ConfigSource } from '@koi/lib/config/config-source';
import test from 'ava';
import { HostDirectory } from './host-directory.ts';

function parse(text: string): unknown {
  return new ConfigSource(text, 'report').content;
}

function unpacked(host: HostDirectory, archive: Uint8Array) {
  mkdirSync(join(host.folder, 'report'));
  execFileSync('tar', ['-x', '-C', join(host.folder, 'report')], { input: archive });
  return host.read('report');
}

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
  const report = unpacked(host, bytes);
  t.deepEqual(parse(report['koi.yaml'] ?? ''), parse(host.read('.')['koi.yaml'] ?? ''));
  t.regex(report['journal.txt'] ?? '', /--since=-3d .*: \(hidden\) is wrong, \(hidden\) is over/);
  t.is(report['timeline.txt'], 'answer to events\n(hidden)\n');
  t.deepEqual(parse(report['services/shop.group/20-web/koi-service.yaml'] ?? ''), {
    agent: 'command',
    command: ['/bin/web', '(hidden)', '(hidden)'],
    'environment-file': `${host.folder}/web.env`,
  });
  t.regex(report['services.txt'] ?? '', /15-own/);
});

test('what a program or an error repeats of a hidden setting is hidden in the logs', (t) => {
  const host = new HostDirectory(t);
  host.write('bin', {
    journalctl:
      '#!/bin/sh\necho "web: start: no option hush1, hush2 or hush3; koi-admin says hush4"\n',
    'koi-admin': '#!/bin/sh\n',
    systemctl: '#!/bin/sh\n[ "$1" != status ] || echo "/bin/other -x hush5"\n',
  });
  host.write('services', {
    '10-web/koi-service.yaml':
      'agent: command\ncommand: [/bin/web, start, admin, -xhush1, a=hush2, "u:hush3@db"]\n',
    '20-wrong/koi-service.yaml': 'agent: command\ncommand: [/bin/web, *hush4\n',
  });
  const { bytes } = host.setup(['collect']);
  t.deepEqual(bytes.toString().match(/hush\d/g), null);
  t.is(
    unpacked(host, bytes)['journal.txt'],
    'web: start: no option (hidden), (hidden) or (hidden); koi-admin says (hidden)\n',
  );
});
