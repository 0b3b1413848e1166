// Tests which cluster a PostgreSQL service gets if its file names none.
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { ConfigError } from '../config/config-error.ts';
import { defaultPostgresCluster, leavesClusterOpen } from './usual-cluster.ts';

const programs = (version: number) => `usr/lib/postgresql/${version}/bin/postgres`;
const configuration = (key: string) => `etc/postgresql/${key}`;
const data = (key: string) => `var/lib/postgresql/${key}`;
const whole = (version: number) => [
  programs(version),
  configuration(`${version}/main`),
  data(`${version}/main`),
];

function hostWith(t: ExecutionContext, paths: readonly string[]): string {
  const root = mkdtempSync(join(tmpdir(), 'koi-clusters-'));
  t.teardown(() => rmSync(root, { recursive: true }));
  for (const path of paths) mkdirSync(join(root, path), { recursive: true });
  return root;
}

const HOSTS: readonly (readonly [string, readonly string[], string])[] = [
  ['without PostgreSQL', [], '15/main'],
  ['with Debian 12', whole(15), '15/main'],
  ['with Debian 13', whole(17), '17/main'],
  ['that was upgraded to Debian 13', [...whole(15), ...whole(17)], '15/main'],
  ['that has lost the old programs', [configuration('15/main'), ...whole(17)], '15/main'],
  ['that has only the old data left', [data('15/main'), ...whole(17)], '15/main'],
  ["that has only koi's old mark left", [data('15/main.koi'), ...whole(17)], '15/main'],
  ['in the middle of a major upgrade', [...whole(17), ...whole(18)], '17/main'],
  [
    'with marks of both',
    [...whole(15), data('15/main.koi'), ...whole(17), data('17/main.koi')],
    '15/main',
  ],
  ['with a cluster that is too old for koi', [...whole(13), ...whole(17)], '17/main'],
  ['that gets older programs later', [programs(15), ...whole(17)], '17/main'],
  ['with an older cluster of another name', [configuration('15/shop'), ...whole(17)], '17/main'],
  ['without a cluster', [programs(17), programs(18)], '17/main'],
  ['with an older client', ['usr/lib/postgresql/15/bin/psql', programs(17)], '17/main'],
];

for (const [title, paths, cluster] of HOSTS) {
  test(`the usual cluster of a host ${title} is ${cluster}`, async (t) => {
    t.is(await defaultPostgresCluster(hostWith(t, paths)), cluster);
  });
}

test('an older cluster that is created later does not replace the one that koi runs', async (t) => {
  const root = hostWith(t, [...whole(17), data('17/main.koi'), ...whole(16)]);
  await t.throwsAsync(defaultPostgresCluster(root), {
    instanceOf: ConfigError,
    message: /koi has run 17\/main on this host, but 16\/main is older: name one/,
  });
});

test('a place that cannot be read leads to no newer cluster', async (t) => {
  const root = hostWith(t, whole(17));
  symlinkSync('15', join(root, data('15')));
  await t.throwsAsync(defaultPostgresCluster(root), {
    instanceOf: ConfigError,
    message: /^\/var\/lib\/postgresql\/15\/main: cannot be read .*name the cluster/,
  });
});

test('a file that names a cluster or a place keeps it, on whatever host', (t) => {
  t.true(leavesClusterOpen({ port: '5433' }));
  for (const name of ['cluster', 'programs', 'data', 'configuration'])
    t.false(leavesClusterOpen({ [name]: '15/main' }));
});
