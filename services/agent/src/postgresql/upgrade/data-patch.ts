// Upgrades a standby without copying its tables. The patch has all files that pg_upgrade has made, and the names of the
// relations that it has linked. The standby links its own files of these. A comparison of sizes, as by rsync, would
// copy unlogged tables, and would hide a standby that was behind.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, linkSync, readdirSync, statSync } from 'node:fs';
import { rm, rmdir, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { Upgrade } from '@koi/lib/services/major-upgrade';
import { createDurably, isSameFile, namesIn, textOf } from '../../io/owned-files.ts';
import { outputOf } from '../../io/programs.ts';
import { decodePath } from './byte-paths.ts';
import { shutdownCheckpointOf } from './freeze-data.ts';
import { fillNext } from './next-claim.ts';
import { copyHostFiles, dropUnknownSettings, hostFilesIn } from './next-configuration.ts';
import { emptyNext, moveWal, syncHost } from './next-data.ts';
import type { UpgradedHost } from './upgraded-host.ts';
import { tablespacesOf } from './version-files.ts';

/** The file in the patch that lists the relations to link. */
const LINKS = 'koi.links';

/**
 * How long the patch's stream may be silent. A connection may break without closing, and no other step could then
 * follow on this host.
 */
const SILENCE_MAX: Duration = 20_000;

/** A relation's file: its number, its fork and its segment. */
const RELATION_FILE = /^(\d+)(_fsm|_vm)?(\.\d+)?$/;

/** The old data's name for a path in the new data. pg_upgrade keeps all numbers, so only tablespaces differ. */
function oldPathOf(path: string, { old }: UpgradedHost): string {
  return join(
    old.data,
    path.replace(/^(pg_tblspc\/\d+)\/[^/]+/, (_, space) => {
      const own = namesIn(join(old.data, space)).find((one) =>
        one.startsWith(`PG_${old.version}_`),
      );
      return `${space}/${own}`;
    }),
  );
}

/** All entries below a directory of the new data, each directory before its own. */
function entriesIn(host: UpgradedHost, directory: string): readonly string[] {
  const { data, version } = host.next;
  const isTablespace = /^pg_tblspc\/\d+$/.test(directory);
  const skipped = directory === '' ? [...hostFilesIn(data).map(decodePath), 'postmaster.opts'] : [];
  return readdirSync(join(data, directory)).flatMap((name) => {
    if (skipped.includes(name) || (isTablespace && !name.startsWith(`PG_${version}_`))) return [];
    const path = join(directory, name);
    const descends = path !== 'pg_replslot' && statSync(join(data, path)).isDirectory();
    return [path, ...(descends ? entriesIn(host, path) : [])];
  });
}

/**
 * Writes patch.tar into the work directory: the files that pg_upgrade has created, and the list of the relations that
 * it has linked. A standby builds its new data from that patch with `applyPatch`.
 */
export async function writePatch(host: UpgradedHost): Promise<void> {
  const { data } = host.next;
  const packed: string[] = [];
  const relations = new Set<string>();
  for (const path of entriesIn(host, '')) {
    // The link to a tablespace is a number too, and leads to the same directory in both versions.
    const isTablespace = dirname(path) === 'pg_tblspc';
    const [, number] = (isTablespace ? null : RELATION_FILE.exec(basename(path))) ?? [];
    const relation = join(dirname(path), number ?? '');
    if (number === undefined || !isSameFile(join(data, path), oldPathOf(path, host)))
      packed.push(path);
    // Of an unlogged relation a standby has only the init fork, which is new and so is in the patch.
    else if (!existsSync(join(data, `${relation}_init`))) relations.add(relation);
  }
  await writeFile(join(data, LINKS), [...relations].join('\n'));
  // The list of links comes last: tar takes an archive that ends between two files for complete.
  await writeFile(host.inWork('patch.list'), [...packed, LINKS].join('\0'));
  await outputOf('tar', [
    ...['--create', '--file', host.inWork('patch.tar'), '--directory', data],
    ...['--dereference', '--no-recursion', '--null', '--files-from', host.inWork('patch.list')],
  ]);
  await rm(join(data, LINKS));
}

/** Extracts the patch from the standard input into `data`. Rejects if it stalls or is incomplete. */
async function unpack(data: string): Promise<void> {
  const tar = spawn('tar', ['--extract', '--touch', '--directory', data], {
    stdio: ['pipe', 'inherit', 'inherit'],
  });
  const timer = setTimeout(() => tar.kill(), SILENCE_MAX);
  // The exit code of tar says what a broken pipe means.
  process.stdin
    .on('data', () => tar.exitCode ?? timer.refresh())
    .pipe(tar.stdin)
    .on('error', () => {});
  const [code] = await once(tar, 'exit');
  clearTimeout(timer);
  // The sender fails if the rest of its last block is not read.
  if (code === 0) process.stdin.unpipe().resume();
  else process.stdin.destroy();
  if (code !== 0 || !existsSync(join(data, LINKS)))
    throw new Error('the new files from the primary did not arrive');
}

/** Moves the unpacked tablespace directories into this host's tablespaces, and links them in pg_tblspc. */
async function placeTablespaces({ old, next }: UpgradedHost): Promise<void> {
  for (const [name, path] of tablespacesOf(old)) {
    const [link, space] = [join(next.data, 'pg_tblspc', name), decodePath(path)];
    for (const part of namesIn(link)) await outputOf('mv', ['-t', space, join(link, part)]);
    await rmdir(link);
    await symlink(space, link);
  }
}

/**
 * Hard-links this host's old files of the relations into the new data. They may have other sizes than the primary's,
 * and a standby may lack the free space and visibility maps.
 */
function linkRelations(host: UpgradedHost, relations: readonly string[]): void {
  for (const [directory, own] of Map.groupBy(relations, dirname)) {
    const [from, to] = [oldPathOf(directory, host), join(host.next.data, directory)];
    const numbers = new Set(own.map((path) => basename(path)));
    const files = namesIn(from).filter((name) => numbers.has(RELATION_FILE.exec(name)?.[1] ?? ''));
    for (const name of files) linkSync(join(from, name), join(to, name));
    const missing = [...numbers].find((number) => !existsSync(join(to, number)));
    if (missing !== undefined) throw new Error(`${join(from, missing)} is missing`);
  }
}

/**
 * Empties a standby's new data directory, and fills it from its old data and the primary's patch on the standard input.
 * The old data do not change. Rejects unless they are identical to the old primary's.
 */
export async function applyPatch(host: UpgradedHost, { end }: Upgrade): Promise<void> {
  const { old, next } = host;
  if (end === undefined || (await shutdownCheckpointOf(host)) !== end)
    throw new Error(`${old.data} is not identical to the old primary's data`);
  await emptyNext(host);
  await fillNext(host, () => unpack(next.data));
  await placeTablespaces(host);
  linkRelations(host, (textOf(join(next.data, LINKS)) ?? '').split('\n').filter(Boolean));
  await rm(join(next.data, LINKS));
  await copyHostFiles(host);
  await dropUnknownSettings(host);
  await moveWal(host);
  await syncHost(host);
  await createDurably(host.inWork('complete'));
}
