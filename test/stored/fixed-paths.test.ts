// Tests the formats whose readers have fixed paths below /etc, /run and /var/lib. Each reader runs in a mount namespace
// in which the fixture takes the place of those directories.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { missingNamespaces } from '@koi/lib/base/needs.fixture';
import { ROOT } from '../../packaging/bundles.ts';
import { type Fixture, filesIn, testFormat } from './fixtures.ts';

/** Runs a command while these directories are replaced by those of the fixture. Returns its output. */
function runOver(fixture: Fixture, directories: readonly string[], command: readonly string[]) {
  const mounts = directories.map((directory) => `mount --bind "$0${directory}" ${directory}`);
  const script = [...mounts, 'exec "$@"'].join(' && ');
  // unit-guards acts differently while it sees a process of dpkg.
  const namespaces = ['--mount', '--pid', '--fork', '--mount-proc'];
  return execFileSync('unshare', [...namespaces, 'sh', '-c', script, fixture.root, ...command], {
    encoding: 'utf8',
    env: { PATH: `${fixture.path('bin')}:${process.env['PATH']}` },
  });
}

testFormat(
  'volume-note',
  {
    f0966d52(t, fixture) {
      const reader = join(ROOT, 'services/setup/src/volumes/volume-note.ts');
      const script = `const { readNote } = await import(${JSON.stringify(reader)});
        console.log(JSON.stringify(readNote({ device: '/dev/vdb', directory: '/srv/shop' })));`;
      fixture.path('var/lib/koi-drbd/unfinished/%2Fdev%2Fvdb.json');
      t.deepEqual(JSON.parse(runOver(fixture, ['/var/lib'], [process.execPath, '-e', script])), {
        volume: '3f2b8c1e-7a4d-4e69-9c05-d1a6b7e8f901',
        directory: '/srv/shop',
        stage: 'formatted',
      });
    },
  },
  missingNamespaces('pid'),
);

testFormat(
  'unit-guards',
  {
    cfa68852(t, fixture) {
      const program = join(ROOT, 'agents/resident/unit-guards');
      const guards = (...words: string[]) =>
        runOver(fixture, ['/etc', '/run'], [program, ...words]);
      const files = () => filesIn(fixture.root).filter((file) => !/^bin\/|\/\.applied$/.test(file));
      const stored = files();
      const dropIns = stored.filter((file) => file.includes('/mariadb.service.d/'));
      // The comment in a drop-in names the place of the program.
      const settings = () => dropIns.map((file) => fixture.text(file).replace(/^#.*\n/, ''));
      const before = settings();
      mkdirSync(fixture.path('etc/koi/services/50-mariadb'), { recursive: true });
      mkdirSync(fixture.path('bin'));
      // No unit is active, and all other calls succeed.
      for (const name of ['systemctl', 'systemd-run'])
        writeFileSync(fixture.path('bin', name), '#!/bin/sh\n[ "$2" != is-active ]\n', {
          mode: 0o755,
        });

      // The stored note still leads to the same drop-ins.
      guards('apply');
      t.deepEqual(files(), stored);
      t.is(before.length, 3);
      t.deepEqual(settings(), before);

      // koi recognises each file as its own.
      guards('release', 'mariadb');
      t.deepEqual(
        stored.filter((file) => existsSync(fixture.path(file))),
        [],
      );
    },
  },
  missingNamespaces('pid'),
);
