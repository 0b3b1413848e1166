// Runs the shell lines that copy files between hosts, with directories for hosts. Hosts in memory rely on what is
// shown here: a copy that is cut short never passes for a whole one.
import { spawnSync } from 'node:child_process';
import { utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { Action } from '../../../services/setup/src/hosts/host-work.ts';
import { bashWords } from '../../../services/setup/src/hosts/local-shell.ts';
import { overSsh } from '../../../services/setup/src/hosts/shell-host.ts';
import { lineOf } from '../../../services/setup/src/hosts/shell-lines.ts';
import { packBundle } from '../../../services/setup/src/pki/host-files.ts';
import { type Files, HostDirectory } from './host-directory.ts';

const [from, host] = [overSsh('a', 'a', 'root'), overSsh('b', 'b', 'root')];

/**
 * It greets as a .bashrc may, and moves /etc/koi into the host's directory. With CUT, the connection to a ends after
 * the mark and so many bytes.
 */
const SSH = `#!/bin/sh
printf 'Welcome\\n{ops} '
root=HERE/\${1#root@}
line=$(printf %s "$2" | sed "s|/etc/koi|$root|g")
[ -n "$CUT" ] && [ "$1" = root@a ] || exec sh -c "$line"
sh -c "$line" | head -c $((1 + CUT))
exit 255
`;

function hosts(t: ExecutionContext, onA: Files, onB: Files) {
  const place = new HostDirectory(t);
  const bundle = packBundle({ ca: 'ca', certificate: 'new', key: 'key' }, 'config', 0);
  writeFileSync(join(place.folder, 'bundle'), bundle);
  place.write('bin', {
    ssh: SSH,
    'koi-setup': '#!/bin/sh\ncat HERE/bundle\n',
    sync: '#!/bin/sh\n',
  });
  place.write('a', onA);
  place.write('b', onB);
  const succeeds = (action: Action, cut = '') => {
    const env = { PATH: `${place.folder}/bin:${process.env['PATH']}`, CUT: cut };
    const words = bashWords(lineOf(action));
    return spawnSync('bash', words, { env, timeout: 60_000 }).status === 0;
  };
  return { place, succeeds, onB: () => place.read('b') };
}

test('a CA that ends between two files is not put in place', (t) => {
  const authority = { 'pki/ca.pem': 'ca', 'pki/ca.key': 'key' };
  const { succeeds, onB } = hosts(t, authority, { 'koi.yaml': '' });
  const move: Action = { kind: 'copy-authority', host, from };
  // The headers of the directory and of one file, and that file.
  t.false(succeeds(move, `${3 * 512}`));
  t.regex(Object.keys(onB()).toSorted().join(), /^koi\.yaml,pki\.koi-copy\/ca\.\w+$/);
  t.true(succeeds(move));
  t.deepEqual(onB(), { 'koi.yaml': '', ...authority });
});

test("a copy of the CA leaves the host's newer entries alone, and an entry or the whole CA can be deleted", (t) => {
  const entries = (text: string) => ({
    'pki/nodes/alice/days': text,
    'pki/nodes/d/host.pem': text,
  });
  const { place, succeeds, onB } = hosts(
    t,
    { 'pki/ca.pem': 'new', ...entries('of a') },
    { 'pki/ca.pem': 'old', ...entries('of b') },
  );
  const later = Date.now() / 1_000 + 60;
  for (const file of ['ca.pem', 'nodes/alice/days'])
    utimesSync(join(place.folder, 'b/pki', file), later, later);
  utimesSync(join(place.folder, 'b/pki/nodes/d/host.pem'), 0, 0);
  t.true(succeeds({ kind: 'copy-authority', host, from }));
  const kept = { 'pki/ca.pem': 'new', 'pki/nodes/alice/days': 'of b' };
  t.deepEqual(onB(), { ...kept, 'pki/nodes/d/host.pem': 'of a' });
  t.true(succeeds({ kind: 'forget-certificate', host, name: 'd' }));
  t.deepEqual(onB(), kept);
  for (const _ of [1, 2]) t.true(succeeds({ kind: 'drop-authority', host }));
  t.deepEqual(onB(), {});
});

test("each part of a running host's TLS files is replaced on its own", (t) => {
  const tls = { 'tls/ca.pem': 'old', 'tls/host.pem': 'old', 'tls/host.key': 'old' };
  const { succeeds, onB } = hosts(
    t,
    { 'pki/ca.pem': 'both', 'pki/nodes/b/host.pem': 'renewed' },
    tls,
  );
  for (const [part, change] of [
    ['authorities', { 'tls/ca.pem': 'both' }],
    ['certificate', { 'tls/host.pem': 'renewed' }],
    ['key', { 'tls/host.pem': 'new', 'tls/host.key': 'key' }],
  ] as const) {
    t.false(succeeds({ kind: 'replace-tls', host, from, part }, '514'));
    t.like(onB(), tls);
    t.true(succeeds({ kind: 'replace-tls', host, from, part }));
    t.deepEqual(onB(), Object.assign(tls, change));
  }
});

test('a host has no certificate until it has the whole bundle', (t) => {
  const { succeeds, onB } = hosts(t, {}, { 'tls/host.pem': 'old' });
  const copy: Action = { kind: 'copy-bundle', host, from, withConfig: true };
  t.false(succeeds(copy, `${5 * 512 + 600}`));
  t.false('tls/host.pem' in onB());
  t.true(succeeds(copy));
  const tls = { 'tls/ca.pem': 'ca', 'tls/host.pem': 'new', 'tls/host.key': 'key' };
  t.deepEqual(onB(), { 'koi.yaml': 'config', ...tls });
});

test('a program arrives whole or not at all, and replaces none', (t) => {
  const program = '#!/bin/sh\n';
  const { succeeds, onB } = hosts(t, { 'bin/tell': program, own: program }, { own: 'of b' });
  const copy = (name: string, cut?: string) =>
    succeeds({ kind: 'copy-program', host, from, file: `/etc/koi/${name}` }, cut);
  t.false(copy('bin/tell', '515'));
  t.false('bin/tell' in onB());
  for (const name of ['bin/tell', 'own', 'missing']) t.true(copy(name), name);
  t.deepEqual(onB(), { 'bin/tell': program, own: 'of b' });
});

test('a note replaces the one before', (t) => {
  const { succeeds, onB } = hosts(t, {}, { 'unfinished-change': 'old' });
  const note = {
    command: 'koi-setup add-host d',
    hosts: 'd',
    destination: 'd',
    wasInMaintenance: true,
  };
  t.true(succeeds({ kind: 'write-note', host, note }));
  t.deepEqual(onB(), { 'unfinished-change': 'koi-setup add-host d\nd\non\nd\n' });
});
