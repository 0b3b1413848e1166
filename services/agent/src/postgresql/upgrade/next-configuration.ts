// Gives the new version a copy of this host's configuration. The old one stays as it is, for the way back.
import { existsSync, lstatSync, readdirSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { withoutSetting } from '../../core/postgresql/server-settings.ts';
import { namesIn, replaceDurably, textOf } from '../../io/owned-files.ts';
import { outputOf } from '../../io/programs.ts';
import { askSetting } from '../server/server-places.ts';
import type { UpgradedHost } from './upgraded-host.ts';

/** What PostgreSQL, its backups and koi put into a data directory. */
const OF_THE_SERVER = [
  /^(base|global|log|PG_VERSION|pg_\w+(\.d)?|postmaster\.\w+|current_logfiles|\w+\.signal|promote)$/,
  /^(backup_\w+|tablespace_map)(\.old)?$/,
  /^(koi\..+|lost\+found)$/,
  // Temporary files come and go, such as that of the agent's check of the disk.
  /^pgsql_tmp/,
];

const UNKNOWN = /unrecognized configuration parameter "([\w.]+)" in file "([^"]+)" line (\d+)/g;

/** The entries of a data directory that belong to its host, such as postgresql.auto.conf and certificates. */
export function hostFilesIn(data: string): readonly string[] {
  return namesIn(data).filter((name) => !OF_THE_SERVER.some((form) => form.test(name)));
}

function withNewPaths(text: string, { old, next, settings }: UpgradedHost): string {
  const name = settings.cluster.split('/')[1] ?? 'main';
  const pairs = new Map([
    [old.data, next.data],
    [old.configuration, next.configuration],
    // Debian's external_pid_file and cluster_name.
    [`/${old.version}-${name}.pid`, `/${next.version}-${name}.pid`],
    [`'${old.version}/${name}'`, `'${next.version}/${name}'`],
  ]);
  const any = [...pairs.keys()].map((one) => one.replace(/[.+]/g, '\\$&')).join('|');
  return text.replace(
    new RegExp(`(${any})(?![\\w.+-])`, 'g'),
    (found) => pairs.get(found) ?? found,
  );
}

async function copyEntries(
  host: UpgradedHost,
  from: string,
  names: readonly string[],
  to: string,
): Promise<void> {
  if (names.length === 0) return;
  await outputOf('cp', ['-R', '-P', '--preserve=mode', '-t', to, '--', ...names], {
    directory: from,
  });
  const files = names.flatMap((name) => {
    const path = join(to, name);
    if (!lstatSync(path).isDirectory()) return path;
    return readdirSync(path, { recursive: true, encoding: 'utf8' }).map((one) => join(path, one));
  });
  for (const file of files.filter((one) => one.endsWith('.conf') && lstatSync(one).isFile())) {
    const before = textOf(file, 'latin1') ?? '';
    const moved = withNewPaths(before, host);
    const after = file.endsWith('.auto.conf') ? withoutSetting(moved, 'primary_conninfo') : moved;
    if (after !== before) await replaceDurably(file, after);
  }
}

/** Does nothing if the configuration is in the data directory. */
export async function copyConfiguration(host: UpgradedHost): Promise<void> {
  const { old, next } = host;
  if (old.configuration === old.data) return;
  await mkdir(next.configuration, { recursive: true });
  await copyEntries(host, old.configuration, namesIn(old.configuration), next.configuration);
}

/** Replaces those that initdb has made. */
export async function copyHostFiles(host: UpgradedHost): Promise<void> {
  const { old, next } = host;
  for (const name of hostFilesIn(next.data)) await rm(join(next.data, name), { recursive: true });
  await copyEntries(host, old.data, hostFilesIn(old.data), next.data);
}

/** Turns settings that the new version no longer has into comments. Resolves with a sentence for each. */
export async function dropUnknownSettings({ next }: UpgradedHost): Promise<readonly string[]> {
  const main = join(next.configuration, 'postgresql.conf');
  const notes: string[] = [];
  // PostgreSQL reads postgresql.auto.conf only if all other files are right.
  for (let round = 0; round < 3; round += 1) {
    const { succeeded, errors } = await askSetting(next.bin, 'port', next.data, main);
    if (succeeded) return notes;
    const found = [...errors.matchAll(UNKNOWN)].filter(([, , file = '']) => {
      const isCopy = [next.configuration, next.data].some((one) => file.startsWith(`${one}/`));
      return isCopy && existsSync(file) && lstatSync(file).isFile();
    });
    if (found.length === 0) {
      const remedy = 'Correct the present configuration, so that both versions accept it';
      throw new Error(`PostgreSQL ${next.version} refuses the configuration: ${errors}\n${remedy}`);
    }
    for (const [, name, file = '', number] of found) {
      const lines = (textOf(file, 'latin1') ?? '').split('\n');
      const place = Number(number) - 1;
      await replaceDurably(
        file,
        lines.with(place, `# not in PostgreSQL ${next.version}: ${lines[place]}`).join('\n'),
      );
      notes.push(`PostgreSQL ${next.version} has no ${name}: ${file}:${number} becomes a comment`);
    }
  }
  return notes;
}
