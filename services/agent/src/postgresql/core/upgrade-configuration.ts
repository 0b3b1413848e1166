// Finds the paths in PostgreSQL's configuration files, and adapts a copy to the directories of a new version. A text
// has one character for each byte, so every encoding survives.
import { quoted, settingIn } from './server-settings.ts';
import { type Directories, resolvePath } from './upgrade-paths.ts';

export interface Parameter {
  /** In lower case, since PostgreSQL ignores the case. */
  readonly name: string;
  readonly value: string;
}

export const INCLUDES = ['include', 'include_if_exists', 'include_dir'];

/** The server resolves these from its data directory. */
const FROM_THE_DATA = /^(ssl_\w+_(file|dir)|krb_server_keyfile|log_directory)$/;

/** Returns the name and value of each setting and include line in the text of a configuration file, in order. */
export function parametersIn(text: string): readonly Parameter[] {
  return text.split('\n').flatMap((line) => {
    const name = /^[ \t\r]*([\w.\x80-\xff]+)/.exec(line)?.[1]?.toLowerCase();
    return name === undefined ? [] : { name, value: settingIn(line, name) ?? '' };
  });
}

/**
 * Returns the paths that a setting's value may name: itself, and each word of a command or a list. Relative ones are
 * put below `directory`.
 */
export function pathsIn(value: string, directory: string): readonly string[] {
  const words = [value, ...value.split(/[\s"'=,;:<>|&()@]+/)].filter((word) => word !== '');
  return words.map((word) => (word.startsWith('/') ? word : `${directory}/${word}`));
}

/**
 * Returns the text of a configuration file in which relative paths with `..` are made absolute, since they may lead
 * elsewhere from a new version's directories.
 * `file`: the path of the text. `data`: the old data directory, with links resolved.
 */
export function withAbsolutePaths(text: string, file: string, data: string): string {
  const pinned = ({ name, value }: Parameter) => {
    const isInclude = INCLUDES.includes(name);
    if (value.startsWith('/') || !(isInclude || FROM_THE_DATA.test(name))) return undefined;
    if (!value.split('/').includes('..')) return undefined;
    return `${name} = ${quoted(resolvePath(isInclude ? `${file}/..` : data, value))}`;
  };
  const lines = text.split('\n').map((line) => parametersIn(line).map(pinned)[0] ?? line);
  return lines.join('\n');
}

interface Version extends Directories {
  readonly version: number;
}

/**
 * Returns the text of a configuration file with the new version's directories, pid file and cluster name in the place
 * of the old version's. `name`: that of Debian's cluster, such as main.
 */
export function withNewPaths(text: string, old: Version, next: Version, name: string): string {
  const directories = new Map([
    [old.data, next.data],
    [old.configuration, next.configuration],
  ]);
  // Debian's external_pid_file and cluster_name.
  const names = new Map([
    [`/${old.version}-${name}.pid`, `/${next.version}-${name}.pid`],
    [`'${old.version}/${name}'`, `'${next.version}/${name}'`],
  ]);
  const anyOf = (pairs: ReadonlyMap<string, string>) =>
    [...pairs.keys()].map(RegExp.escape).join('|');
  // A longer path that only contains one of them, as on a backup disk, stays as it is.
  const part = '[\\w.+\\x80-\\xff-]';
  const form = `(?:(?<!${part}|/)(?:${anyOf(directories)})|${anyOf(names)})(?!${part})`;
  return text.replace(
    new RegExp(form, 'g'),
    (found) => directories.get(found) ?? names.get(found) ?? found,
  );
}

/**
 * Returns the permission bits for postgres' copy of a file. They stay if the original belongs to postgres (`isOwn`).
 * Otherwise the group loses its access, unless everybody could read the file: PostgreSQL accepts a key that its group
 * may read only from root, and the copy has another group, whose members could not read the original.
 */
export function modeOfCopy(mode: number, isOwn: boolean): number {
  const permissions = mode & 0o777;
  if (isOwn) return permissions;
  const isPublic = (mode & 0o004) !== 0;
  return (isPublic ? permissions & 0o755 : permissions & 0o700) | 0o600;
}
