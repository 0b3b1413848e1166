// Lists the software of others that koi ships, with its licences: the packages with code in the bundles, which are
// fewer than the installed ones, and Node. package-lock.json has their versions.
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type MadeBundle, ROOT } from './bundles.ts';

/** A package that is not koi's own. */
export interface LockedPackage {
  /** The directory of the package: `node_modules/tsyringe/node_modules/tslib`. */
  readonly path: string;
  readonly name: string;
  readonly version: string;
  /** An SPDX expression; empty: the package names no licence. */
  readonly license: string;
  /** The checksum of the archive in the registry: `sha512-` and base64. */
  readonly integrity: string;
}

/** The third-party packages of package-lock.json, by their directory. */
type Lock = ReadonlyMap<string, LockedPackage>;

/** A package with code in at least one program. */
export interface BundledPackage extends LockedPackage {
  /** Its files with code in a bundle. */
  readonly files: readonly string[];
}

/** The Node that koi's packages contain, and that only koi uses. */
export interface PrivateNode extends LockedPackage {
  /** The libraries inside Node with the versions that it reports: `openssl`, `v8`. */
  readonly parts: readonly { readonly name: string; readonly version: string }[];
}

/** Reads the checkout's package-lock.json. Returns the third-party packages by their directory. */
export function readLock(): Lock {
  return parseLock(readFileSync(join(ROOT, 'package-lock.json'), 'utf8'));
}

/**
 * Parses the text of a package-lock.json into its packages, by their directory. The project's own packages are left
 * out.
 */
export function parseLock(text: string): Lock {
  const { packages }: { packages: Record<string, Partial<LockedPackage> & { link?: true }> } =
    JSON.parse(text);
  const found = Object.entries(packages).flatMap(([path, entry]) => {
    if (packagePathOf(path) === undefined || entry.link) return [];
    const { version = '', license = '', integrity = '' } = entry;
    const name = path.replace(/^.*node_modules\//, '');
    return [{ path, name, version, license, integrity }];
  });
  return new Map(found.map((one) => [one.path, one]));
}

/**
 * Returns the directory of the npm package that contains the file, such as `node_modules/pino`, or undefined if the
 * file is koi's own.
 */
export function packagePathOf(file: string): string | undefined {
  return /(?<=^|\/)node_modules\/(?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+/.exec(file)?.[0];
}

/**
 * Returns the third-party packages with code in the bundles, sorted by name and version. Throws if one is missing in
 * the lockfile.
 */
export function bundledPackages(bundles: readonly MadeBundle[], lock: Lock): BundledPackage[] {
  const files = [...new Set(bundles.flatMap(codeIn))].toSorted();
  return [...Map.groupBy(files, packagePathOf)]
    .flatMap(([path, own]) => {
      if (path === undefined) return [];
      const locked = lock.get(path);
      if (locked === undefined) throw new Error(`${path} is in a bundle, not in package-lock.json`);
      return [{ ...locked, files: own }];
    })
    .toSorted((a, b) => compare(a.name, b.name) || compare(a.version, b.version));
}

/** The files with code in a bundle. Imported files of which nothing was needed are left out. */
function codeIn({ metafile, path }: MadeBundle): readonly string[] {
  return Object.entries(metafile.outputs[path]?.inputs ?? {})
    .filter(([, { bytesInOutput }]) => bytesInOutput > 0)
    .map(([file]) => file);
}

/** Compares two strings by their code units, so that the order is the same in any locale. */
function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/**
 * Returns the Node that koi ships for this machine's architecture, with the versions of its libraries, or undefined if
 * it is not in the lockfile or not installed.
 */
export function privateNode(lock: Lock): PrivateNode | undefined {
  const locked = lock.get(`node_modules/node-linux-${process.arch}`);
  if (locked === undefined) return undefined;
  const binary = join(ROOT, locked.path, 'bin/node');
  if (!existsSync(binary)) return undefined;
  const told = execFileSync(binary, ['-p', 'JSON.stringify(process.versions)']);
  const versions: Readonly<Record<string, string>> = JSON.parse(told.toString());
  // The versions of interfaces and of Node itself are not libraries.
  const parts = Object.entries(versions)
    .filter(([name, version]) => !['node', 'modules', 'napi'].includes(name) && version !== '')
    .map(([name, version]) => ({ name, version }));
  return { ...locked, parts };
}

const LICENCE_FILE = /^(licen[cs]e|copying|notice|copyright)/i;

const RULER = '='.repeat(78);

/**
 * Returns the text of third-party-licenses.txt: a section with the licence of each package, and of Node. Throws if a
 * package has no licence text.
 */
export function licenceTexts(
  packages: readonly BundledPackage[],
  node: LockedPackage | undefined,
): string {
  const sections = packages.map((one) => section(one, noticeOf(one, packages) ?? textsOf(one)));
  // The packages for both processors get this text.
  if (node !== undefined) sections.push(section({ ...node, name: 'node' }, readLicenceFiles(node)));
  return `The third-party software in koi's programs, and its licences.\n\n${sections.join('\n\n')}\n\n`;
}

function section({ name, version, license }: LockedPackage, texts: readonly string[]): string {
  return [RULER, `${name} ${version}: ${license}`, RULER, ...texts].join('\n');
}

/** Returns the contents of a package's licence and notice files. */
function readLicenceFiles({ path }: LockedPackage): readonly string[] {
  return readdirSync(join(ROOT, path))
    .filter((name) => LICENCE_FILE.test(name))
    .toSorted()
    .map((name) => readFileSync(join(ROOT, path, name), 'utf8').trim());
}

/** Packages under the MIT licence that leave out the file LICENSE of their repository, with its copyright lines. */
const COPYRIGHTS: Readonly<Record<string, string>> = {
  '@redis/client':
    'Copyright (c) 2016-present Node Redis contributors.\nCopyright (c) 2022-2023, Redis, inc.',
};

/**
 * Composes the MIT licence of a package in `COPYRIGHTS`, and returns undefined for any other. The terms are taken from
 * another package, since they are the same in all.
 */
function noticeOf(
  one: LockedPackage,
  all: readonly LockedPackage[],
): readonly string[] | undefined {
  const copyright = COPYRIGHTS[one.name];
  if (copyright === undefined || one.license !== 'MIT') return undefined;
  const texts = all.filter(({ license }) => license === 'MIT').flatMap(readLicenceFiles);
  const [terms] =
    /^Permission is hereby granted.*?IN\s+THE\s+SOFTWARE\./ms.exec(texts.join('\n')) ?? [];
  return terms === undefined ? undefined : [copyright, '', terms];
}

/** The end of a package's README, if that is its licence. */
function readmeSectionOf({ path }: LockedPackage): readonly string[] {
  const file = join(ROOT, path, 'README.md');
  const [, section = ''] = existsSync(file)
    ? readFileSync(file, 'utf8').split(/^#+ licen[cs]e\s*$/im)
    : [];
  return /copyright/i.test(section) ? [section.trim()] : [];
}

/**
 * Returns a package's licence texts: its licence files, or else the section of its README, or else the first comments
 * of its sources. Throws if there is none.
 */
function textsOf(one: BundledPackage): readonly string[] {
  const licences = readLicenceFiles(one);
  if (licences.length > 0) return licences;
  const inReadme = readmeSectionOf(one);
  if (inReadme.length > 0) return inReadme;
  const found = one.files.flatMap((file) => {
    const text = readFileSync(join(ROOT, file), 'utf8');
    const [opening = ''] = /^(?:\/\/.*\n)+|^\/\*[\s\S]*?\*\//.exec(text) ?? [];
    return /copyright/i.test(opening) ? [opening.trim()] : [];
  });
  if (found.length === 0) throw new Error(`${one.name} has no licence text: it cannot be shipped`);
  return [...new Set(found)];
}
