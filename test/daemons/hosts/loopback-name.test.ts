// Tests that check-config warns about a host name that /etc/hosts maps to loopback, as Debian's installer does:
// other hosts cannot reach it.

import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { missingNamespaces, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { builtPrograms } from '../cluster/built-programs.ts';

const test = skipIfMissing(anyTest, missingNamespaces('mount'));

test('check-config warns of an elector whose name is a loopback address here', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'koi-name-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const hosts = join(folder, 'hosts');
  writeFileSync(hosts, '127.0.0.1 localhost\n127.0.1.1 db1\n192.0.2.2 db2\n');
  const file = join(folder, 'koi.yaml');
  const electors = ['db1', 'db2'].map((name) => ({ name, address: `${name}:42012` }));
  const config = { cluster: 'shop', name: 'db1', electors, tls: 'insecure' };
  writeFileSync(file, JSON.stringify(config));
  // Only this process gets another /etc/hosts, in its own mount namespace.
  const line = `mount --bind '${hosts}' /etc/hosts && exec "$0" "$@"`;
  const words = [
    '--mount',
    'sh',
    '-c',
    line,
    process.execPath,
    builtPrograms.admin,
    'check-config',
    file,
  ];
  const { status, stderr } = spawnSync('unshare', words, { encoding: 'utf8' });
  t.is(status, 0, stderr);
  t.regex(
    stderr,
    /warning: db1 resolves to 127\.0\.1\.1 on this host, an address that no other host can reach: give db1/,
  );
});
