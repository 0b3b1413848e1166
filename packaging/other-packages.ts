// Makes an .rpm, and an archive for any other Linux, from the files of the Debian package.
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './bundles.ts';
import type { Processor } from './processors.ts';

/** Files that only Debian's own tools read. */
const DEBIAN_ONLY = [
  'usr/share/lintian',
  'etc/chrony',
  'etc/needrestart',
  'usr/share/doc/koi/README.Debian.gz',
];

/**
 * The file that administrators change, and the directories that belong to koi or that other packages may not have
 * created.
 */
const CONFIGURATION = '/etc/koi/koi.yaml';
const OWN_FOLDERS =
  /^\/(etc\/koi|usr\/lib\/(koi|systemd\/timesyncd\.conf\.d)|usr\/share\/(koi|doc\/koi|fish))(\/|$)/;

const CHECK_UPGRADE = join(ROOT, 'packaging/debian/koi.preinst');

export interface OtherPackagesOptions {
  /** The path of the Debian package whose files are repacked. */
  readonly deb: string;
  readonly processor: Processor;
  /** A temporary directory to work in. */
  readonly scratch: string;
  readonly version: string;
  /** The directory that receives the packages. */
  readonly to: string;
  /** The modification time of all packed files, in Unix seconds. */
  readonly epoch: number;
  /** Packs faster, to a larger size. */
  readonly quick: boolean;
}

/** Repacks the Debian package as a .tar.gz archive and as an .rpm. Returns the paths of the two. */
export function makeOtherPackages(options: OtherPackagesOptions): readonly string[] {
  const { deb, scratch, version } = options;
  const name = `koi-${version}`;
  const files = join(scratch, name, 'files');
  mkdirSync(files, { recursive: true });
  execFileSync('dpkg-deb', ['--extract', deb, files]);
  for (const path of DEBIAN_ONLY) rmSync(join(files, path), { recursive: true, force: true });
  // Debian 12 puts units below /lib, which is a link on other distributions.
  if (existsSync(join(files, 'lib'))) {
    cpSync(join(files, 'lib'), join(files, 'usr/lib'), { recursive: true });
    rmSync(join(files, 'lib'), { recursive: true });
  }
  const other = join(ROOT, 'packaging/other');
  cpSync(join(other, 'setup'), join(files, 'usr/lib/koi/setup'));
  cpSync(join(other, 'install'), join(scratch, name, 'install'));
  cpSync(CHECK_UPGRADE, join(scratch, name, 'check-upgrade'));
  return [makeArchive(options, name), makeRpm(options, files)];
}

function makeArchive(options: OtherPackagesOptions, name: string): string {
  const { processor, scratch, to, epoch, quick } = options;
  const file = join(to, `${name}-linux-${processor.node}.tar.gz`);
  const order = ['--sort=name', `--mtime=@${epoch}`, '--owner=0', '--group=0', '--numeric-owner'];
  const compressor = `gzip -n ${quick ? '-1' : '-9'}`;
  execFileSync('tar', ['-c', ...order, '-I', compressor, '-f', file, '-C', scratch, name]);
  return file;
}

function makeRpm(options: OtherPackagesOptions, files: string): string {
  const { processor, scratch, version, to, epoch, quick } = options;
  const spec = join(scratch, 'koi.spec');
  writeFileSync(spec, specOf(version, files, quick));
  const rpms = join(scratch, 'rpms');
  const defines = [
    `_rpmdir ${rpms}`,
    `_topdir ${scratch}/rpmbuild`,
    '_build_name_fmt %%{NAME}-%%{VERSION}.%%{ARCH}.rpm',
  ];
  const words = defines.flatMap((define) => ['--define', define]);
  const env = { ...process.env, SOURCE_DATE_EPOCH: String(epoch) };
  // If it fails, the error contains its output.
  execFileSync('rpmbuild', ['-bb', '--target', `${processor.gnu}-linux`, ...words, spec], {
    env,
    stdio: 'pipe',
  });
  const [made = ''] = readdirSync(rpms);
  cpSync(join(rpms, made), join(to, made));
  return join(to, made);
}

/** Returns the text of the RPM spec file that packs the directory `files`. */
function specOf(version: string, files: string, quick: boolean): string {
  const find = (...words: readonly string[]) =>
    execFileSync('find', ['.', ...words], { cwd: files, encoding: 'utf8' })
      .trim()
      .split('\n')
      .map((path) => path.slice(1));
  const folders = find('-type', 'd').filter((path) => OWN_FOLDERS.test(path));
  const others = find('!', '-type', 'd').filter((path) => path !== CONFIGURATION);
  const quoted = (path: string) => `"${path}"`;
  return `Name: koi
Version: ${version.replaceAll('-', '~')}
Release: 1
Summary: cluster manager for two to five Linux hosts
License: Apache-2.0
AutoReqProv: no
Requires: /bin/sh /bin/bash /usr/bin/perl /usr/bin/chrt systemd tar
Requires: perl(Config) perl(Cwd) perl(Errno) perl(Fcntl) perl(File::Basename) perl(POSIX) perl(Socket)
Requires: libatomic.so.1()(64bit)
Suggests: rsync >= 3.5.0
%global debug_package %{nil}
%global _build_id_links none
%global __os_install_post %{nil}
%global _binary_payload w${quick ? 1 : 9}.gzdio
%global _buildhost koi
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%description
koi keeps a database, an IP address or an application active on one of several hosts.
If that host fails, a standby takes over. A majority vote and a lease prevent split brain.
%install
cp -a '${files}'/. %{buildroot}/
%pre
${readFileSync(CHECK_UPGRADE, 'utf8')}
%post
if [ "$1" = 1 ]; then /usr/lib/koi/setup install; else /usr/lib/koi/setup upgrade; fi
%preun
[ "$1" != 0 ] || /usr/lib/koi/setup remove
%postun
[ ! -d /run/systemd/system ] || systemctl daemon-reload
%files
%defattr(-,root,root,-)
%config(noreplace) ${CONFIGURATION}
${folders.map((path) => `%dir ${quoted(path)}`).join('\n')}
${others.map(quoted).join('\n')}
`;
}
