// Gives each host of a cluster its own installation of koi, laid out as in the package. It starts as a release,
// and is upgraded in place.
import {
  chmodSync,
  copyFileSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
} from 'node:fs';
import { cp, link, mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { ROOT } from '../../../packaging/bundles.ts';
import { buildRelease } from '../../booted/released-programs.ts';
import type { TestCluster } from './test-cluster.ts';

/** dpkg restarts the daemons only after it has unpacked all packages. Long enough for a status to run meanwhile. */
const UNPACKED_FOR: Duration = 1_500;

const IS_BACK = { elector: /listening on/, runner: /in contact with the electors/ };

export class ReleasedHosts {
  #place = '';

  async install(hosts: readonly string[], commit: string): Promise<void> {
    this.#place = mkdtempSync(join(tmpdir(), 'koi-installed-'));
    chmodSync(this.#place, 0o755);
    const release = join(this.#place, 'release');
    mkdirSync(release);
    await buildRelease(commit, release);
    const node = join(this.#place, 'node');
    // The kernel maps more of a fresh copy, which would count as the release's memory. Another disk needs one.
    await link(process.execPath, node).catch(() => copyFileSync(process.execPath, node));
    for (const host of hosts) await this.#unpack(release, host);
  }

  remove(): void {
    if (this.#place !== '') rmSync(this.#place, { recursive: true, force: true });
  }

  readonly programsOf = (host: string) => {
    const programs = join(this.#place, host, 'lib/koi');
    return {
      elector: join(programs, 'koi-elector.js'),
      runner: join(programs, 'koi-runner.js'),
      get launcher() {
        return readFileSync(join(programs, 'koi-daemon'), 'utf8');
      },
    };
  };

  /** Replaces a host's files with those of this checkout, and restarts its daemons as the package's postinst does. */
  async upgrade(
    cluster: TestCluster,
    name: string,
    untilSettled: () => Promise<unknown>,
  ): Promise<void> {
    await this.#unpack(ROOT, name);
    await sleep(UNPACKED_FOR);
    const host = cluster.host(name);
    await host.stop('elector');
    await restartDaemon(cluster, name, 'elector');
    await untilSettled();
    host.signal('runner', 'SIGUSR2');
    await cluster.until(`the runner of ${name} has ended`, () => !host.runs('runner'));
    await restartDaemon(cluster, name, 'runner');
    await untilSettled();
  }

  /**
   * As dpkg does, it renames each new file over the old one, and then removes the files that the new version lacks. It
   * must not block: the test's client runs in this process, and its pause would count as one of the database.
   */
  async #unpack(checkout: string, host: string): Promise<void> {
    const [staged, installed] = [join(this.#place, 'staged'), join(this.#place, host)];
    await layOut(checkout, staged, join(this.#place, 'node'));
    const wanted = await filesIn(staged);
    for (const file of wanted) {
      await mkdir(dirname(join(installed, file)), { recursive: true });
      await rename(join(staged, file), join(installed, file));
    }
    for (const file of await filesIn(installed))
      if (!wanted.includes(file)) await rm(join(installed, file));
    await rm(staged, { recursive: true });
  }
}

/** The leader still shows a restarted daemon as it was, so only its log says that it is back. */
async function restartDaemon(
  cluster: TestCluster,
  name: string,
  daemon: 'elector' | 'runner',
): Promise<void> {
  const host = cluster.host(name);
  const before = host.lines(daemon).length;
  host.startDaemon(daemon);
  await cluster.until(`the ${daemon} of ${name} is back`, () => {
    return host
      .lines(daemon)
      .slice(before)
      .some((line) => IS_BACK[daemon].test(line));
  });
}

async function layOut(checkout: string, usr: string, node: string): Promise<void> {
  const copy = (from: string, folder: string) =>
    cp(join(checkout, from), join(usr, folder, basename(from)), { recursive: true });
  for (const file of globSync('services/*/dist/*', { cwd: checkout })) await copy(file, 'lib/koi');
  await copy('packaging/koi-daemon', 'lib/koi');
  await copy('packaging/koi-service.sh', 'share/koi');
  await copy('agents', 'share/koi');
  await link(node, join(usr, 'lib/koi/node'));
  await writeFile(join(usr, 'lib/koi/package.json'), '{ "type": "module" }\n');
}

async function filesIn(folder: string): Promise<readonly string[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true });
  return entries
    .filter((entry) => !entry.isDirectory())
    .map(({ parentPath, name }) => relative(folder, join(parentPath, name)));
}
