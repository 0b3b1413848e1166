// Finds the files of one version where its server finds them: by the links in its data, and by its configuration. The
// old server does not run when its files are removed, so it cannot be asked. Paths are as in byte-paths.ts.
import { basename, dirname, join } from 'node:path';
import { bytesOf } from '@koi/lib/base/raw-path';
import type { Layout } from '@koi/lib/services/major-upgrade';
import { includesInRules } from '../core/rule-includes.ts';
import { INCLUDES, type Parameter, parametersIn, pathsIn } from '../core/upgrade-configuration.ts';
import { resolvePath } from '../core/upgrade-paths.ts';
import type { FoundData } from '../core/upgrade-removal.ts';
import { contentOf, pathsBelow, resolveLinks, statusOf, traceLinks } from './byte-paths.ts';

/** PostgreSQL refuses deeper includes. */
const DEPTH_MAX = 10;

/** The files that count in an included directory. */
const INCLUDED = /\/[^./][^/]*\.conf$/;

/** The directories of the tablespaces, by their object identifiers. */
export function tablespacesOf({ data }: Layout): ReadonlyMap<string, string> {
  const links = pathsBelow(join(data, 'pg_tblspc'));
  return new Map(links.map((link) => [basename(link), resolveLinks(link)]));
}

/**
 * Returns this version's subdirectories (PG_VERSION_*) in the given tablespace directories. Each version has its own.
 */
export function partsInTablespaces(
  spaces: Iterable<string>,
  { version }: Layout,
): readonly string[] {
  const form = new RegExp(`/PG_${version}_\\d+$`);
  return [...spaces].flatMap(pathsBelow).filter((path) => form.test(path));
}

/** Returns the directory to which pg_wal leads if it is a symbolic link, otherwise undefined. */
export function linkedWal({ data }: Layout): string | undefined {
  const link = join(data, 'pg_wal');
  return statusOf(link)?.isSymbolicLink() ? resolveLinks(link) : undefined;
}

/**
 * Returns the major version and the system identifier of the data in a layout, each undefined if it cannot be read.
 * Reads the control file directly, since pg_controldata cannot read it under the name that pg_upgrade gives it.
 */
export function identifyData({ data }: Layout): FoundData {
  const control = join(data, 'global/pg_control');
  const bytes = bytesOf(contentOf(control) || contentOf(`${control}.old`));
  // The identifier is the first field. A power cut may leave zeros in a new file.
  const system = bytes.length < 8 ? 0n : bytes.readBigUInt64LE();
  return {
    version: Number.parseInt(contentOf(join(data, 'PG_VERSION')), 10) || undefined,
    system: system === 0n ? undefined : `${system}`,
  };
}

/** A server's configuration, as read from its files. */
export interface ParsedConfiguration {
  /** The files that the server reads, and the directories that they include. */
  readonly files: readonly string[];
  /** All parameters in these files, also those that a later line overrides. */
  readonly parameters: readonly Parameter[];
}

/**
 * Reads a version's postgresql.conf and postgresql.auto.conf with their includes. Returns the paths and all parameters.
 */
export function configurationOf({ configuration, data }: Layout): ParsedConfiguration {
  const files = new Set<string>();
  const parameters: Parameter[] = [];
  const read = (file: string, depth: number) => {
    if (depth > DEPTH_MAX || files.has(file)) return;
    files.add(file);
    for (const parameter of parametersIn(contentOf(file))) {
      parameters.push(parameter);
      if (!INCLUDES.includes(parameter.name)) continue;
      const path = resolvePath(dirname(file), parameter.value);
      const inside = parameter.name === 'include_dir' ? pathsBelow(path) : [];
      for (const one of [path, ...inside.filter((name) => INCLUDED.test(name))])
        read(one, depth + 1);
    }
  };
  read(join(configuration, 'postgresql.conf'), 0);
  read(join(data, 'postgresql.auto.conf'), 0);
  return { files: [...files], parameters };
}

/** Returns the paths of pg_hba.conf and pg_ident.conf: their usual ones, and those that the configuration names. */
export function ruleFilesOf(
  layout: Layout,
  { parameters }: ParsedConfiguration,
): readonly string[] {
  const named = parameters.filter(({ name }) => name === 'hba_file' || name === 'ident_file');
  return [
    layout.rules,
    join(layout.configuration, 'pg_ident.conf'),
    ...named.map(({ value }) => resolvePath(layout.data, value)),
  ];
}

/**
 * Returns the paths of a version's pg_hba.conf and pg_ident.conf, and of all files and directories that they include.
 */
export function allRuleFilesOf(layout: Layout): readonly string[] {
  const files = new Set<string>();
  const read = (file: string, depth: number) => {
    if (depth > DEPTH_MAX || files.has(file)) return;
    files.add(file);
    for (const written of includesInRules(contentOf(file))) {
      const path = resolvePath(dirname(file), written);
      for (const one of [path, ...pathsBelow(path).filter((name) => INCLUDED.test(name))])
        read(one, depth + 1);
    }
  };
  for (const file of ruleFilesOf(layout, configurationOf(layout))) read(file, 0);
  return [...files];
}

/** Returns all paths below a directory, without descending into base, global, pg_wal and pg_xact. */
function allBelow(directory: string): readonly string[] {
  return pathsBelow(directory).flatMap((path) => [
    path,
    ...(statusOf(path)?.isDirectory() && !/\/(base|global|pg_wal|pg_xact)$/.test(path)
      ? allBelow(path)
      : []),
  ]);
}

/**
 * Returns the existing paths that this version's server may use, with each symbolic link on the way to them: its
 * directories, its configuration, and the files that its settings name.
 */
export function pathsUsedBy(layout: Layout): ReadonlySet<string> {
  const { data, configuration } = layout;
  const configured = configurationOf(layout);
  const rules = ruleFilesOf(layout, configured);
  // koi overrides data_directory.
  const values = configured.parameters.filter(({ name }) => name !== 'data_directory');
  const paths = [
    ...[data, configuration].flatMap((directory) => [directory, ...allBelow(directory)]),
    ...partsInTablespaces(tablespacesOf(layout).values(), layout),
    ...configured.files,
    ...rules,
    ...values.flatMap(({ value }) => pathsIn(value, data)),
    ...rules.flatMap((file) => pathsIn(contentOf(file).replace(/#[^\n]*/g, ''), dirname(file))),
  ];
  return new Set([...new Set(paths)].flatMap(traceLinks).filter(statusOf));
}
