// Tests how the services directory is read: names, priorities, ignored entries, and warnings.
import { spawnSync } from 'node:child_process';
import { chmod, mkdir, mkdtemp, rm, symlink, utimes, writeFile } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { parseName, whyNameIsIgnored } from './service-entry.ts';
import type { FolderEntry } from './service-place.ts';
import {
  createFolderReader,
  PROMOTABLE_LEAST,
  PROMOTABLE_PER_PROCESSOR,
} from './services-folder.ts';

async function openFolder(t: ExecutionContext) {
  const directory = await mkdtemp(join(tmpdir(), 'koi-folder-'));
  t.teardown(() => rm(directory, { recursive: true, force: true }));
  const warnings: string[] = [];
  const reader = createFolderReader(directory, { warn: (text) => warnings.push(text) });
  const read = async (): Promise<readonly FolderEntry[]> => {
    const contents = await reader.read();
    if (contents.kind === 'folder-failed') throw new Error(contents.reason);
    return contents.services;
  };
  const script = async (path: string): Promise<void> => {
    await writeFile(join(directory, path), '#!/bin/sh\n');
    await chmod(join(directory, path), 0o755);
  };
  return { directory, warnings, reader, read, script };
}

for (const [entry, name, priority] of [
  ['web', 'web', undefined],
  ['10-web', 'web', 10],
  ['5-web', 'web', 5],
  ['00-web', 'web', 0],
  ['100-web', '100-web', undefined],
  ['10-', '10-', undefined],
  ['web-10', 'web-10', undefined],
] as const) {
  test(`${entry} is ${name} with priority ${priority ?? 'none'}`, (t) => {
    t.deepEqual(parseName(entry), { name, priority });
  });
}

for (const [entry, ignored] of [
  ['web', false],
  ['web.bak', true],
  ['.git', true],
  ['web~', true],
  ['#web#', true],
  ['#web', false],
] as const) {
  test(`${entry} is ${ignored ? '' : 'not '}ignored`, (t) => {
    t.is(whyNameIsIgnored(entry) !== '', ignored);
  });
}

for (const [file, hasScripts, isNamed] of [
  ['koi-service.yml', false, true],
  ['koi_service.yaml', true, true],
  ['service.yaml', false, true],
  ['compose.yaml', true, false],
  ['koi-service.sh', true, false],
] as const) {
  test(`${file} is ${isNamed ? '' : 'not '}taken for a misnamed koi-service.yaml`, async (t) => {
    const { directory, read, script } = await openFolder(t);
    await mkdir(join(directory, 'web'));
    await writeFile(join(directory, 'web', file), '');
    if (hasScripts) await script('web/start');
    const remark = `${join(directory, 'web', file)} is ignored: rename it to koi-service.yaml`;
    t.is((await read())[0]?.remark, isNamed ? remark : undefined);
  });
}

test('M17: a copy with the same name and a lower priority does not replace the service', async (t) => {
  const { read, script, warnings } = await openFolder(t);
  await script('50-proxy');
  await read();
  await script('10-proxy');
  t.like(await read(), [{ name: 'proxy', priority: 50 }]);
  t.regex(warnings.join(), /10-proxy is ignored: there is another service named proxy/);
});

test('warnings come in the order of the names, whichever entry was read first', async (t) => {
  const { read, script, warnings } = await openFolder(t);
  await script('100-web');
  // This one is refused by its name alone, without a wait for the disk.
  await script('web.old');
  await read();
  t.regex(warnings.join('\n'), /100-web has no valid priority.*\n.*web\.old is ignored/);
});

test('directories and executables are services', async (t) => {
  const { directory, read, script, warnings } = await openFolder(t);
  await mkdir(join(directory, '10-web'));
  await script('20-mail');
  await symlink(join(directory, '10-web'), join(directory, 'linked'));
  const services = await read();
  t.deepEqual(
    services.map(({ name, priority, disabled, place }) => ({ name, priority, disabled, place })),
    [
      {
        name: 'web',
        priority: 10,
        disabled: false,
        place: { kind: 'directory', directory: join(directory, '10-web') },
      },
      {
        name: 'mail',
        priority: 20,
        disabled: false,
        place: { kind: 'executable', file: join(directory, '20-mail') },
      },
      {
        name: 'linked',
        priority: undefined,
        disabled: false,
        place: { kind: 'directory', directory: join(directory, 'linked') },
      },
    ],
  );
  t.deepEqual(warnings, []);
});

test('a host with too many services to take down in time cannot be master, and one gives the reason', async (t) => {
  const { directory, read } = await openFolder(t);
  const most = Math.max(PROMOTABLE_LEAST, PROMOTABLE_PER_PROCESSOR * availableParallelism());
  const names = Array.from({ length: most + 2 }, (_, index) => `s${1_000 + index}`);
  for (const name of names) await mkdir(join(directory, name));
  const complaints = (services: readonly FolderEntry[]) =>
    services.flatMap(({ noWayDown }) => noWayDown ?? []);
  const [complaint = '', ...more] = complaints(await read());
  t.regex(complaint, new RegExp(`no more than ${most} of its ${most + 2} services can be taken`));
  t.deepEqual(more, []);
  for (const name of names.slice(most)) await rm(join(directory, name), { recursive: true });
  t.deepEqual(complaints(await read()), []);
});

test('an ignored entry causes one warning, and another one when it comes back', async (t) => {
  const { directory, read, script, warnings } = await openFolder(t);
  await script('web~');
  await symlink('/nowhere/at/all', join(directory, 'dangling'));
  t.deepEqual(await read(), []);
  t.deepEqual(await read(), []);
  t.is(warnings.length, 2);
  t.true(warnings.some((text) => text.includes('web~ is ignored: its name ends in ~')));
  await rm(join(directory, 'web~'));
  await read();
  await script('web~');
  await read();
  t.is(warnings.length, 3);
});

test('an entry that is neither a directory nor a file is ignored', async (t) => {
  const { directory, read, warnings } = await openFolder(t);
  const fifo = join(directory, 'pipe');
  t.is(spawnSync('mkfifo', ['-m', '755', fifo]).status, 0);
  t.deepEqual(await read(), []);
  t.regex(warnings[0] ?? '', /pipe is ignored: it is neither a directory nor executable/);
});

test('a link to a missing file is reported as such, and a link in a circle is ignored', async (t) => {
  const { directory, read, warnings } = await openFolder(t);
  await symlink('/nowhere/at/all', join(directory, 'dangling'));
  await symlink('circle', join(directory, 'circle'));
  t.deepEqual(await read(), []);
  t.regex(warnings.join('\n'), /dangling is ignored: it is a link to a missing file/);
  t.regex(warnings.join('\n'), /circle is ignored: it is a link that leads back to itself/);
});

test('a second service with the same name is refused', async (t) => {
  const { directory, read, warnings } = await openFolder(t);
  await mkdir(join(directory, '10-web'));
  await mkdir(join(directory, '20-web'));
  const services = await read();
  t.deepEqual(
    services.map(({ priority }) => priority),
    [10],
  );
  t.regex(warnings[0] ?? '', /20-web is ignored: there is another service named web/);
});

test('a file `disabled` disables the service, and does not count as a change of the scripts', async (t) => {
  const { directory, read, script } = await openFolder(t);
  await mkdir(join(directory, 'web'));
  await script('web/start');
  const [before] = await read();
  await writeFile(join(directory, 'web', 'disabled'), '');
  const [after] = await read();
  t.deepEqual([before?.disabled, after?.disabled], [false, true]);
  t.is(after?.fingerprint, before?.fingerprint);
});

test('the fingerprint changes with the scripts', async (t) => {
  const { directory, read, script } = await openFolder(t);
  await mkdir(join(directory, 'web'));
  await script('web/start');
  const [before] = await read();
  await script('web/stop');
  const [more] = await read();
  t.not(more?.fingerprint, before?.fingerprint);
  await utimes(join(directory, 'web', 'start'), 1, 1);
  const [touched] = await read();
  t.not(touched?.fingerprint, more?.fingerprint);
});

test('a missing directory is a result, not an exception', async (t) => {
  const { directory, reader } = await openFolder(t);
  await rm(directory, { recursive: true });
  const contents = await reader.read();
  t.is(contents.kind, 'folder-failed');
});

test('a second reading during the first one returns the same result', async (t) => {
  const { reader } = await openFolder(t);
  const first = reader.read();
  t.is(reader.read(), first);
  await first;
  t.not(reader.read(), first);
});

test('a script that is made non-executable has changed, an executable has gone', async (t) => {
  const { directory, read, script, warnings } = await openFolder(t);
  await mkdir(join(directory, 'web'));
  await script('web/start');
  await script('mail');
  const before = await read();
  await chmod(join(directory, 'web', 'start'), 0o644);
  await chmod(join(directory, 'mail'), 0o644);
  const after = await read();
  t.deepEqual(
    [before, after].map((entries) => entries.map(({ name }) => name)),
    [['mail', 'web'], ['web']],
  );
  t.not(after[0]?.fingerprint, before[1]?.fingerprint);
  t.regex(warnings.join(), /mail is ignored: it is neither a directory nor executable/);
});

test('each reading finds the new flaws of scripts, also of those that it has read before', async (t) => {
  const { directory, read, script } = await openFolder(t);
  const demote = join(directory, 'web', 'demote');
  const shell = join(directory, 'web', 'sh');
  const flaw = async () => (await read())[0]?.noWayDown ?? '';
  await mkdir(join(directory, 'web'));
  t.is(await flaw(), '');
  await symlink('nothing', demote);
  t.regex(await flaw(), /demote is a link to a missing file/);
  await rm(demote);
  await script('web/sh');
  await writeFile(demote, '#!./sh\n', { mode: 0o755 });
  await utimes(demote, 1, 1);
  t.is(await flaw(), '');
  await rm(shell);
  t.regex(await flaw(), /the interpreter of .*demote, does not exist/);
  // The same file, size and date. The kernel's time of a change counts in steps of some milliseconds.
  await sleep(20);
  await writeFile(demote, 'exit 0\n');
  await utimes(demote, 1, 1);
  t.regex(await flaw(), /demote does not begin with #!/);
});
