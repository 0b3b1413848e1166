// `npm run package`: makes koi_VERSION_ARCHITECTURE.deb with debhelper, and koi-VERSION.ARCH.rpm and
// koi-VERSION-linux-ARCH.tar.gz from the same files, all in dist. The same commit always gives the same bytes, since
// all times are that of the commit. `--deb` makes only the Debian package, and `--processor amd64` or `arm64` makes
// them for another machine. For trials of upgrades, `--version VERSION` sets another version, `--quick` packs faster,
// `--built` uses the existing bundles, and `--to DIRECTORY` writes the packages there.
import { execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { completionScript } from '../lib/src/terminal/shell-scripts.ts';
import manifest from '../package.json' with { type: 'json' };
import { BUNDLES, ROOT } from './bundles.ts';
import { debianChangelog, maintainerIn } from './debian-changelog.ts';
import { makeOtherPackages } from './other-packages.ts';
import {
  lockedNode,
  missingBinutils,
  nodeProgram,
  OWN_PROCESSOR,
  PROCESSORS,
} from './processors.ts';
import { formatSbom, withNode } from './sbom.ts';

/** Paths in the checkout and in the package. If the second one ends with a slash, the file keeps its name. */
const FILES: readonly (readonly [string, string])[] = [
  ['services/runner/dist/koi-deadman', 'payload/usr/lib/koi/'],
  ['services/runner/dist/koi-priority', 'payload/usr/lib/koi/'],
  ['services/runner/dist/koi-reaper', 'payload/usr/lib/koi/'],
  ['services/runner/dist/koi-watchdog', 'payload/usr/lib/koi/'],
  ['services/runner/dist/koi-watchdog-device.pl', 'payload/usr/lib/koi/'],
  ['services/runner/dist/koi-script', 'payload/usr/lib/koi/'],
  ['services/runner/dist/koi-fresh-start', 'payload/usr/lib/koi/'],
  ['services/elector/dist/page.html', 'payload/usr/lib/koi/'],
  ['packaging/koi-daemon', 'payload/usr/lib/koi/'],
  ['packaging/koi-no-swap', 'payload/usr/lib/koi/'],
  ['packaging/koi-pin', 'payload/usr/lib/koi/'],
  ['packaging/koi-runner-stop', 'payload/usr/lib/koi/'],
  ['packaging/koi-limit-clock', 'payload/usr/lib/koi/'],
  ['packaging/koi-leftovers', 'payload/usr/lib/koi/'],
  ['packaging/koi-admin-launcher', 'payload/usr/bin/koi-admin'],
  ['packaging/koi-setup-launcher', 'payload/usr/bin/koi-setup'],
  ['packaging/koi-service.sh', 'payload/usr/share/koi/'],
  ['agents', 'payload/usr/share/koi/agents'],
  ['proto/koi', 'payload/usr/share/koi/proto/koi'],
  ['packaging/debian/koi.yaml', 'payload/etc/koi/'],
  ['packaging/debian/chrony.conf', 'payload/etc/chrony/conf.d/koi.conf'],
  ['packaging/debian/needrestart.conf', 'payload/etc/needrestart/conf.d/koi.conf'],
  ['packaging/debian/sysctl.conf', 'payload/usr/lib/sysctl.d/00-koi.conf'],
  ['packaging/debian/timesyncd.conf', 'payload/usr/lib/systemd/timesyncd.conf.d/50-koi.conf'],
  ['systemd/koi-elector.service', 'debian/koi.koi-elector.service'],
  ['systemd/koi-runner.service', 'debian/koi.koi-runner.service'],
  ['systemd/koi-units.target', 'debian/koi.koi-units.target'],
  ['docs/man', 'man'],
  ['README.md', 'doc/'],
  ['docs/README.md', 'doc/docs/'],
  ...['guides', 'operation', 'reference', 'development', 'pictures'].map(
    (name) => [`docs/${name}`, `doc/docs/${name}`] as const,
  ),
  ['dist/third-party-licenses.txt', 'doc/'],
  ...[
    'ansible',
    'forking-daemon',
    'hosters',
    'monitoring',
    'notify',
    'replicated-data',
    'website',
  ].map((name) => [`examples/${name}`, `examples/${name}`] as const),
];

/** Where each shell looks for the completions of a program, with NAME for its name. */
const COMPLETIONS: readonly (readonly [string, string])[] = [
  ['bash', 'payload/usr/share/bash-completion/completions/NAME'],
  ['zsh', 'payload/usr/share/zsh/vendor-completions/_NAME'],
  ['fish', 'payload/usr/share/fish/vendor_completions.d/NAME.fish'],
];

const { values } = parseArgs({
  options: {
    version: { type: 'string' },
    processor: { type: 'string', default: OWN_PROCESSOR?.debian ?? process.arch },
    quick: { type: 'boolean', default: false },
    deb: { type: 'boolean', default: false },
    built: { type: 'boolean', default: false },
    to: { type: 'string', default: join(ROOT, 'dist') },
  },
});

/** Prints why no package can be made, or what to do first, and exits with code 1. */
function refuse(text: string): never {
  console.error(`package: ${text}`);
  process.exit(1);
}

/** The time of the commit, in seconds. Without git, as in an unpacked archive, SOURCE_DATE_EPOCH must contain it. */
function sourceTime(): number {
  const given = process.env['SOURCE_DATE_EPOCH'];
  if (given !== undefined) return Number(given);
  const git = spawnSync('git', ['log', '-1', '--format=%ct'], { cwd: ROOT, encoding: 'utf8' });
  if (git.status !== 0) refuse('this is not a git checkout: set SOURCE_DATE_EPOCH');
  return Number(git.stdout);
}

/** Builds the source tree for debhelper in the directory `place`. `node` is the path of the Node binary to ship. */
function layOut(place: string, node: string): void {
  cpSync(join(ROOT, 'packaging/debian'), join(place, 'debian'), { recursive: true });
  for (const [from, to] of FILES) {
    const target = join(place, to, to.endsWith('/') ? basename(from) : '');
    cpSync(join(ROOT, from), target, { recursive: true });
  }
  for (const name of [
    'chrony.conf',
    'koi.yaml',
    'needrestart.conf',
    'sysctl.conf',
    'timesyncd.conf',
  ]) {
    rmSync(join(place, 'debian', name));
  }
  const payload = join(place, 'payload');
  cpSync(node, join(payload, 'usr/lib/koi/node'));
  // Documents are compressed, and scanners need this file uncompressed.
  const sbom = JSON.parse(readFileSync(join(ROOT, 'dist/sbom.cdx.json'), 'utf8'));
  writeText(
    join(payload, 'usr/share/koi/sbom.cdx.json'),
    formatSbom(withNode(sbom, lockedNode(processor))),
  );
  for (const { folder, file } of BUNDLES) {
    const text = readFileSync(join(ROOT, folder, 'dist', file), 'utf8');
    writeText(join(payload, 'usr/lib/koi', file), installedBundle(text));
  }
  // The bundles are ES modules.
  writeText(join(payload, 'usr/lib/koi/package.json'), '{ "type": "module" }\n');
  mkdirSync(join(payload, 'usr/sbin'));
  for (const daemon of ['koi-elector', 'koi-runner']) {
    symlinkSync('../lib/koi/koi-daemon', join(payload, 'usr/sbin', daemon));
  }
  for (const folder of ['services', 'tls']) mkdirSync(join(payload, 'etc/koi', folder));
  for (const program of ['koi-admin', 'koi-setup']) {
    for (const [shell, file] of COMPLETIONS) {
      writeText(join(place, file.replace('NAME', program)), completionScript(shell, program));
    }
  }
}

/** The text of a bundle as it is installed. */
function installedBundle(text: string): string {
  // The installed bundle is not started directly, so it needs no `#!` and no `node` in the PATH. It reports the
  // version of the package, so that users can see which of two trial versions runs.
  return text
    .replace(/^#!.*\n/, '')
    .replaceAll(/\b(VERSION\d*)="(.*?)"/g, (all, name, value) =>
      value === manifest.version ? `${name}=${JSON.stringify(version)}` : all,
    );
}

/** Sets the modes of all files, which otherwise depend on the umask of the checkout. */
function normalizeModes(directory: string): void {
  chmodSync(directory, 0o755);
  for (const entry of readdirSync(directory, { withFileTypes: true, recursive: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isDirectory()) chmodSync(path, 0o755);
    else if (entry.isFile()) chmodSync(path, isProgram(path) ? 0o755 : 0o644);
  }
}

function isProgram(path: string): boolean {
  return path.endsWith('/koi/node') || readFileSync(path).subarray(0, 2).toString() === '#!';
}

function writeText(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

/** The variables by which debhelper knows the processor of the package. */
function processorVariables(): Readonly<Record<string, string>> {
  const words = ['--host-arch', processor.debian, '--force', '--list'];
  // It warns if there is no compiler for that processor, but nothing is compiled.
  const list = execFileSync('dpkg-architecture', words, { encoding: 'utf8', stdio: 'pipe' });
  return Object.fromEntries(
    list
      .trim()
      .split('\n')
      .map((line) => line.split('=')),
  );
}

/** Runs a build command with debhelper's variables, and exits if it fails. */
function run(command: string, parameters: readonly string[], cwd: string, epoch: number): void {
  const env = {
    ...process.env,
    ...processorVariables(),
    SOURCE_DATE_EPOCH: String(epoch),
    DEB_RULES_REQUIRES_ROOT: 'no',
    KOI_DPKG_DEB_OPTIONS: values.quick ? '-Zgzip -z1' : '-Zxz',
  };
  const { status, error } = spawnSync(command, parameters, { cwd, env, stdio: 'inherit' });
  if (status !== 0) refuse(`${command} failed${error === undefined ? '' : `: ${error.message}`}`);
}

if (!values.deb && spawnSync('rpmbuild', ['--version']).error !== undefined) {
  refuse('type: apt-get install rpm, or make the Debian package alone with --deb');
}
const processor =
  PROCESSORS.find(({ debian }) => debian === values.processor) ??
  refuse(`there is no Node for ${values.processor}: choose amd64 or arm64`);
if (spawnSync('dh', ['--help']).error !== undefined) refuse('type: apt-get install debhelper');
const binutils = missingBinutils(processor);
if (binutils !== undefined) refuse(`type: apt-get install ${binutils}`);
const epoch = sourceTime();
const version = values.version ?? manifest.version;

if (!values.built) run(process.execPath, ['packaging/build.ts'], ROOT, epoch);
const scratch = await mkdtemp(join(tmpdir(), 'koi-package-'));
try {
  const place = join(scratch, 'koi');
  layOut(place, nodeProgram(processor, scratch));
  const changes = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8');
  const maintainer = maintainerIn(readFileSync(join(place, 'debian/control'), 'utf8'));
  writeText(join(place, 'debian/changelog'), debianChangelog(changes, version, epoch, maintainer));
  normalizeModes(place);
  run('debian/rules', ['binary'], place, epoch);
  const name = `koi_${version}_${processor.debian}.deb`;
  const deb = join(values.to, name);
  cpSync(join(scratch, name), deb);
  const others = values.deb
    ? []
    : makeOtherPackages({ ...values, processor, deb, scratch, version, epoch });
  for (const made of [...others, deb]) console.log(made);
} finally {
  rmSync(scratch, { recursive: true });
}
