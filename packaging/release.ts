// `npm run release`: makes the packages for both processors, and a signed apt repository of them. It publishes nothing.
import { spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import manifest from '../package.json' with { type: 'json' };
import { signRepository, whyCannotSign } from './apt-repository.ts';
import { ROOT } from './bundles.ts';
import { missingBinutils, PROCESSORS, type Processor } from './processors.ts';
import { faultsOfRelease } from './release-faults.ts';

const USAGE = `usage: npm run release -- --key KEY [--to DIRECTORY] [--tag TAG]

Makes the packages for x86-64 and ARM64, and a signed apt repository.
  --key KEY       the fingerprint of the gpg key that signs
  --to DIRECTORY  by default dist/release; packages that are there stay in it
  --tag TAG       for publishing: demands both processors, and sources that
                  are ready to be this version
  --quick         for trials: packs faster, to a larger size
  --built         for trials: uses the existing bundles`;

const { values } = parseArgs({
  options: {
    key: { type: 'string' },
    to: { type: 'string', default: join(ROOT, 'dist/release') },
    tag: { type: 'string' },
    quick: { type: 'boolean', default: false },
    built: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

/** Prints the reasons, and exits with code 1. */
function refuse(...reasons: readonly string[]): never {
  for (const reason of reasons) console.error(`release: ${reason}`);
  process.exit(1);
}

/** Exits unless the sources are ready to be published under the tag. */
function checkTag(tag: string): void {
  const read = (file: string) => readFileSync(join(ROOT, file), 'utf8');
  const faults = faultsOfRelease({
    tag,
    version: manifest.version,
    changelog: read('CHANGELOG.md'),
    control: read('packaging/debian/control'),
    missingPackages: PROCESSORS.flatMap((processor) => missingBinutils(processor) ?? []),
  });
  if (faults.length > 0) refuse(...faults);
}

function makePackages(processor: Processor, to: string): void {
  const missing = missingBinutils(processor);
  if (missing !== undefined) {
    console.error(`release: no packages for ${processor.debian}: apt-get install ${missing}`);
    return;
  }
  console.log(`packing for ${processor.debian}`);
  const trial = [...(values.quick ? ['--quick'] : []), ...(values.built ? ['--built'] : [])];
  const words = ['packaging/package.ts', '--processor', processor.debian, '--to', to, ...trial];
  const { status } = spawnSync(process.execPath, words, {
    cwd: ROOT,
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  if (status !== 0) throw new Error(`the packages for ${processor.debian} cannot be made`);
}

/**
 * Copies new packages into the repository's directory. Throws if one exists there with other contents: hosts that have
 * a version never fetch it again, so its bytes must not change.
 */
function addPackages(from: string, to: string): void {
  const names = readdirSync(from);
  if (names.length === 0) throw new Error('there are no packages to sign');
  const changed = names.find(
    (name) =>
      existsSync(join(to, name)) &&
      !readFileSync(join(to, name)).equals(readFileSync(join(from, name))),
  );
  if (changed !== undefined) {
    throw new Error(
      `${join(to, changed)} has other contents: raise the version, or remove it if it was never published`,
    );
  }
  mkdirSync(to, { recursive: true });
  for (const name of names) copyFileSync(join(from, name), join(to, name));
}

if (values.help) {
  console.log(USAGE);
  process.exit(0);
}
const signer = { key: values.key ?? refuse(`--key is missing\n${USAGE}`) };
if (values.tag !== undefined) checkTag(values.tag);
if (spawnSync('apt-ftparchive', ['--version']).error !== undefined) {
  refuse('type: apt-get install apt-utils');
}
const reason = whyCannotSign(signer);
if (reason !== undefined) refuse(`gpg cannot sign with ${signer.key}: ${reason}`);

const directory = resolve(values.to);
const scratch = await mkdtemp(join(tmpdir(), 'koi-release-'));
try {
  for (const processor of PROCESSORS) makePackages(processor, scratch);
  addPackages(scratch, directory);
  signRepository(directory, signer);
  for (const name of readdirSync(directory)) console.log(join(directory, name));
} catch (error) {
  console.error(`release: ${error instanceof Error ? error.message : error}`);
  process.exitCode = 1;
} finally {
  rmSync(scratch, { recursive: true });
}
