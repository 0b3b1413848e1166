// Makes packages of other versions for tests of upgrades and downgrades: the current one with another number,
// the first and the last release, and a possible later one. That one is made quickly by replacing the programs in the
// current package.
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { VERSION } from '@koi/lib/base/version';
import { build, git, modulesOf, unpackRelease } from './released-programs.ts';
import { copySources, inside } from './source-copy.ts';

/** The changes that make a later version: file, old text, new text. */
const LATER: readonly (readonly [string, string, string])[] = [
  // Today's electors accept protocol 2, which is that of service groups.
  ['lib/src/base/version.ts', 'PROTOCOL = 1', 'PROTOCOL = 3'],
  ['lib/src/base/version.ts', 'GROUPS_PROTOCOL = 2', 'GROUPS_PROTOCOL = 4'],
  [
    'proto/koi/election/v1/charter.proto',
    '  repeated koi.cluster.v1.Event decisions = 16;',
    '  repeated koi.cluster.v1.Event decisions = 16;\n  // Added later.\n  string motto = 1017;',
  ],
  [
    'services/elector/src/io/wire/wire-charter.ts',
    '  manual: w.flag,',
    "  manual: w.flag,\n  motto: { toWire: () => 'later', fromWire: () => 'later' },",
  ],
];

/** Makes the package of a release in a new directory, by the release's own recipe. Returns its path. */
export async function packRelease(commit: string, place: string, ...options: readonly string[]) {
  mkdirSync(place);
  unpackRelease(commit, place);
  const made = `${git('show', '--no-patch', '--format=%ct', commit)}`.trim();
  const command = ['node_modules/.bin/node', 'packaging/package.ts', '--quick', '--to', 'made'];
  const env = { SOURCE_DATE_EPOCH: made };
  const said = await inside(place, [...command, ...options], env, modulesOf(commit));
  return join(place, 'made', basename(said.trim()));
}

/** Makes the packages in a directory. */
export class PackageMaker {
  readonly #folder: string;
  readonly #present: string;

  /** `present`: the current package. */
  constructor(folder: string, present: string) {
    this.#folder = folder;
    this.#present = present;
  }

  /** The current programs with another version number. */
  renumbered(version: string): string {
    return this.#repack(version);
  }

  /** A later version with another protocol and one more field in the charter. */
  async after(version: string): Promise<string> {
    const place = join(this.#folder, 'after');
    mkdirSync(place);
    copySources(place);
    for (const [file, text, later] of LATER) {
      const path = join(place, file);
      const source = readFileSync(path, 'utf8');
      if (!source.includes(text)) throw new Error(`${file} has no "${text}" any more: adapt LATER`);
      writeFileSync(path, source.replace(text, later));
    }
    await inside(place, ['node_modules/.bin/buf', 'generate']);
    await build(place);
    return this.#repack(version, place);
  }

  /** Gives the current package another version number, and the bundles of another build if there is one. */
  #repack(version: string, built?: string) {
    const unpacked = join(this.#folder, `unpacked-${version}`);
    execFileSync('dpkg-deb', ['--raw-extract', this.#present, unpacked]);
    const programs = join(unpacked, 'usr/lib/koi');
    const isBundle = (name: string) => /\.c?js$/.test(name);
    if (built !== undefined) {
      for (const name of readdirSync(programs).filter(isBundle)) rmSync(join(programs, name));
      for (const service of ['elector', 'runner', 'admin-cli', 'setup']) {
        const dist = join(built, 'services', service, 'dist');
        for (const name of readdirSync(dist)) copyFileSync(join(dist, name), join(programs, name));
      }
    }
    const control = join(unpacked, 'DEBIAN/control');
    const text = readFileSync(control, 'utf8').replace(/^Version: .*$/m, `Version: ${version}`);
    writeFileSync(control, text);
    for (const name of readdirSync(programs).filter(isBundle)) {
      const file = join(programs, name);
      const program = readFileSync(file, 'utf8');
      writeFileSync(file, program.replaceAll(`"${VERSION}"`, JSON.stringify(version)));
    }
    // Compressing it would only take time.
    const made = join(this.#folder, `koi_${version}.deb`);
    const sums =
      'find . -path ./DEBIAN -prune -o -type f -printf "%P\\0" | xargs -0 md5sum >DEBIAN/md5sums';
    execFileSync('sh', ['-c', sums], { cwd: unpacked });
    execFileSync('dpkg-deb', ['--root-owner-group', '-Znone', '--build', unpacked, made]);
    rmSync(unpacked, { recursive: true });
    return made;
  }
}
