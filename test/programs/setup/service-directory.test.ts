// Tests how services travel between a user's directory and a host's real files.
import { chmodSync, existsSync, readlinkSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { fetchServices } from '../../../services/setup/src/commands/fetch-services.ts';
import {
  describeCopy,
  newExecutables,
  strayLink,
} from '../../../services/setup/src/hosts/tree-changes.ts';
import { parseTree, readTree } from '../../../services/setup/src/own-host/service-tree.ts';
import { type Files, HostDirectory } from './host-directory.ts';
import { quietSession } from './memory/interruptions.ts';
import { executorOn } from './memory/memory-executor.ts';
import { clusterOf } from './memory/story-runner.ts';

const SCRIPT = '#!/bin/sh\n';
const DIGEST = 'a'.repeat(64);

/** All may read these files, apart from those named `password`. */
function placeWith(t: ExecutionContext, files: Files): HostDirectory {
  const place = new HostDirectory(t);
  place.write('.', files);
  for (const [path, text] of Object.entries(files))
    if (!path.endsWith('password'))
      chmodSync(join(place.folder, path), text === SCRIPT ? 0o775 : 0o664);
  return place;
}

const treeOf = (place: HostDirectory) => readTree(join(place.folder, 'services'));

test('a checkout arrives without its litter, and nobody else can change the files', async (t) => {
  const kept = {
    'services/20-web/start': SCRIPT,
    'services/20-web/key': 'new',
    'services/shop.group/count/koi-service.yaml': 'agent: local/counter',
    'agents/counter/start': SCRIPT,
  };
  const litter = [
    '.git/HEAD',
    '.gitignore',
    'README.md',
    'LICENSE',
    '20-web/start~',
    '20-web/.start.swp',
    '20-web/.gitignore',
    '20-web/start.orig',
    '20-web/disabled',
    '../agents/unused/start',
  ];
  const checkout = placeWith(t, {
    ...kept,
    ...Object.fromEntries(litter.map((path) => [join('services', path), 'x'])),
  });
  symlinkSync('start', join(checkout.folder, 'services/20-web/stop'));
  const host = new HostDirectory(t);
  host.write('services', { '20-web/key': 'old' });
  t.like(host.setup(['receive-services', DIGEST], JSON.stringify(await treeOf(checkout))), {
    exit: 0,
    err: '',
  });
  const upload = `services.upload-${DIGEST.slice(0, 12)}`;
  t.deepEqual(host.read(upload), { ...kept, 'services/20-web/stop': SCRIPT });
  const at = (path: string) => join(host.folder, upload, 'services', path);
  const modes = ['20-web', '20-web/start', '20-web/key', 'shop.group/count/koi-service.yaml'].map(
    (path) => statSync(at(path)).mode & 0o777,
  );
  t.deepEqual(modes, [0o755, 0o755, 0o600, 0o644]);
  t.is(readlinkSync(at('20-web/stop')), 'start');
});

test('a tree cannot name a path outside of its directories', (t) => {
  const link = { kind: 'link', target: '/etc' };
  for (const tree of [
    { 'services/../x': link },
    { '/etc/x': link },
    { 'other/x': link },
    { 'services/a': link, 'services/a/b': link },
  ])
    t.throws(() => parseTree(JSON.stringify(tree)), {
      message: /the copy of the services is not valid/,
    });
});

test('a copy says what it adds, changes and leaves, and finds what may be a mistake', async (t) => {
  const live = await treeOf(
    placeWith(t, {
      'services/10-db/start': SCRIPT,
      'services/20-web/start': SCRIPT,
      'services/20-web/stop': SCRIPT,
      'services/20-web/own': '',
      'services/mail/start': SCRIPT,
    }),
  );
  const checkout = placeWith(t, {
    'services/10-db/start': SCRIPT,
    'services/30-web/start': 'no longer executable',
    'services/deploy': SCRIPT,
  });
  const wanted = await treeOf(checkout);
  t.deepEqual(describeCopy(wanted, live, false), [
    'leaves db unchanged',
    'changes web: moves to 30-web, start, removes stop',
    'adds deploy',
    'keeps mail, which is not in the source directory: use --delete to remove it',
  ]);
  t.deepEqual(newExecutables(wanted, live), ['deploy']);
  symlinkSync('../30-web/start', join(checkout.folder, 'services/10-db/status'));
  t.is(strayLink(await treeOf(checkout), live), undefined);
  symlinkSync('../../tools/stop', join(checkout.folder, 'services/10-db/stop'));
  t.is(strayLink(await treeOf(checkout), live), 'services/10-db/stop');
});

test('a nested copy, and a directory that is no service, are refused', (t) => {
  for (const [path, why] of [
    ['services/20-web/start', /source\/services is a services directory, not a service/],
    ['20-web/20-web/start', /20-web\/20-web is a copy of a service inside/],
    ['docs/index.md', /source\/docs is not a service/],
    ['shop.group/old/20-web/start', /shop\.group\/old is not a service/],
  ] as const) {
    const host = placeWith(t, { 'source/20-web/start': SCRIPT, [`source/${path}`]: SCRIPT });
    t.regex(host.setup(['list-services', join(host.folder, 'source')]).err, why);
  }
});

test('fetch-services can be repeated, leaves secrets on the host, and asks before it replaces an edit', async (t) => {
  const files = {
    'services/web/koi-service.yaml': 'agent: local/counter',
    'agents/counter/start': SCRIPT,
    'services/web/page': 'x'.repeat(500_000),
  };
  const host = placeWith(t, { ...files, 'services/web/password': 'secret' });
  const tree = parseTree(host.setup(['pack-services']).out);
  const executor = {
    ...executorOn(clusterOf({ voters: 'a', runners: 'a', typedOn: 'a' })),
    download: async () => tree,
  };
  const desk = new HostDirectory(t);
  async function fetch(options = {}) {
    const lines: string[] = [];
    await fetchServices(executor, quietSession(lines), join(desk.folder, 'git/services'), options);
    return lines.join('\n');
  }
  await fetch({ dryRun: true });
  t.false(existsSync(join(desk.folder, 'git')));
  t.regex(await fetch(), /withholds \S+password/);
  t.deepEqual(desk.read('git'), files);
  t.notRegex(await fetch(), /adds|replaces/);
  const edits = { 'services/web/page': 'edited', 'services/new/start': SCRIPT };
  desk.write('git', edits);
  await t.throwsAsync(fetch(), { message: /needs --yes/ });
  t.deepEqual(desk.read('git'), { ...files, ...edits });
  t.regex(await fetch({ yes: true }), /replaces \S+page\n.*keeps \S+new\/start/s);
  t.deepEqual(desk.read('git'), { ...files, 'services/new/start': SCRIPT });
});

test('write-listen gives a host its own address with the port of another', (t) => {
  const host = new HostDirectory(t);
  t.like(host.setup(['write-listen', '127.0.0.9:8008']), { exit: 0, err: '' });
  t.regex(host.read('.')['koi.yaml'] ?? '', /^http:\n {2}listen: 127\.0\.0\.1:8008$/m);
});
