// Gives each host of the written cluster its own installation of koi, laid out as in the package. It starts as the
// last release, and is upgraded in place.
import {
  chmodSync,
  copyFileSync,
  cpSync,
  globSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { missingNamespaces, skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import anyTest from 'ava';
import { ROOT } from '../../packaging/bundles.ts';
import { missingNetwork } from '../cluster/test-network.ts';
import { buildRelease, LAST_RELEASE, missingRelease } from '../systemd/released-programs.ts';
import { cluster, hosts, useWrittenCluster } from './written-cluster.ts';

export const test = skipIfMissing(
  anyTest.serial,
  missingNetwork(),
  missingNamespaces('mount'),
  missingRelease(LAST_RELEASE),
);

/** dpkg restarts the daemons only after it has unpacked all packages. Long enough for a status to run meanwhile. */
const UNPACKED_FOR: Duration = 1_500;

const IS_BACK = { elector: /listening on/, runner: /electors are heard/ };

let place = '';

/** Starts the written cluster on the last release before the tests of a file. */
export function useReleasedCluster(patience: Duration): void {
  anyTest.serial.before('install', async () => {
    place = mkdtempSync(join(tmpdir(), 'koi-installed-'));
    chmodSync(place, 0o755);
    const release = join(place, 'release');
    mkdirSync(release);
    await buildRelease(LAST_RELEASE, release);
    copyFileSync(process.execPath, join(place, 'node'));
    for (const host of hosts) unpack(release, host);
  });
  useWrittenCluster(patience, false, { programsOf });
  anyTest.after.always('uninstall', () => {
    if (place !== '') rmSync(place, { recursive: true, force: true });
  });
}

/** Replaces a host's files with those of this checkout, and restarts its daemons as the package's postinst does. */
export async function upgradeHost(name: string): Promise<void> {
  unpack(ROOT, name);
  await sleep(UNPACKED_FOR);
  const host = cluster.host(name);
  await host.stop('elector');
  await restartDaemon(name, 'elector');
  host.signal('runner', 'SIGUSR2');
  await cluster.until(`the runner of ${name} has ended`, () => !host.runs('runner'));
  await restartDaemon(name, 'runner');
}

/** The leader still shows a restarted daemon as it was, so only its log says that it is back. */
async function restartDaemon(name: string, daemon: 'elector' | 'runner'): Promise<void> {
  const host = cluster.host(name);
  const before = host.lines(daemon).length;
  host.startDaemon(daemon);
  await cluster.until(`the ${daemon} of ${name} is back`, () => {
    return host
      .lines(daemon)
      .slice(before)
      .some((line) => IS_BACK[daemon].test(line));
  });
  await cluster.untilSettled();
}

function programsOf(host: string) {
  const programs = join(place, host, 'lib/koi');
  return {
    elector: join(programs, 'koi-elector.js'),
    runner: join(programs, 'koi-runner.js'),
    get launcher() {
      return readFileSync(join(programs, 'koi-daemon'), 'utf8');
    },
  };
}

/** As dpkg does, it renames each new file over the old one, and then removes the files that the new version lacks. */
function unpack(checkout: string, host: string): void {
  const [staged, installed] = [join(place, 'staged'), join(place, host)];
  layOut(checkout, staged);
  const wanted = filesIn(staged);
  for (const file of wanted) {
    mkdirSync(dirname(join(installed, file)), { recursive: true });
    renameSync(join(staged, file), join(installed, file));
  }
  for (const file of filesIn(installed)) if (!wanted.includes(file)) rmSync(join(installed, file));
  rmSync(staged, { recursive: true });
}

function layOut(checkout: string, usr: string): void {
  const copy = (from: string, folder: string) =>
    cpSync(join(checkout, from), join(usr, folder, basename(from)), { recursive: true });
  for (const file of globSync('services/*/dist/*', { cwd: checkout })) copy(file, 'lib/koi');
  copy('packaging/koi-daemon', 'lib/koi');
  copy('packaging/koi-service.sh', 'share/koi');
  copy('agents', 'share/koi');
  linkSync(join(place, 'node'), join(usr, 'lib/koi/node'));
  writeFileSync(join(usr, 'lib/koi/package.json'), '{ "type": "module" }\n');
}

function filesIn(folder: string): readonly string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => statSync(join(folder, name)).isFile());
}
