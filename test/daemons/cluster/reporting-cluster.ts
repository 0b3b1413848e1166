// A cluster with a scripted service whose status reports the checks, lags and progress that a test gives it.
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ClusterOptions } from './cluster-options.ts';
import { TestCluster } from './test-cluster.ts';

const FUNCTIONS = fileURLToPath(new URL('../../../packaging/koi-service.sh', import.meta.url));

/** A text that would run a script if the page used it as markup. */
export const REMEDY = 'remove <img src=x onerror=alert(1)>';

export class ReportingCluster {
  readonly cluster: TestCluster;
  readonly #directories: ReadonlyMap<string, string>;

  private constructor(cluster: TestCluster, directories: ReadonlyMap<string, string>) {
    this.cluster = cluster;
    this.#directories = directories;
  }

  static async start(options: ClusterOptions = {}): Promise<ReportingCluster> {
    const directories = new Map<string, string>();
    const addServices = (host: string, services: string) => {
      directories.set(host, join(services, '..'));
      writeService(services);
    };
    const cluster = await TestCluster.start({ http: true, web: false, addServices, ...options });
    return new ReportingCluster(cluster, directories);
  }

  fileOf(host: string, name: string): string {
    return join(this.#directories.get(host) ?? '', name);
  }

  /** From now on the status of a host runs these lines. */
  setReports(host: string, ...lines: readonly string[]): void {
    writeFileSync(this.fileOf(host, 'next'), `${lines.join('\n')}\n`);
    renameSync(this.fileOf(host, 'next'), this.fileOf(host, 'reports'));
  }

  /** The master has a failed check and a standby that lags, and that standby copies. */
  async makeTrouble() {
    const { master } = await this.cluster.untilSettled();
    const [standby = '', other = ''] = this.cluster.others(master);
    this.setReports(
      master,
      'koi_tell_check login passed 10',
      `koi_tell_check disk failed 1500 '${REMEDY}'`,
      `koi_tell_lag ${standby} 1048576 3145728`,
    );
    this.setReports(standby, `koi_tell_progress 'copies the data of ${master}' 1024 4096`);
    const seen = await this.cluster.until('the reports arrive', ({ runners }) => {
      const services = runners.flatMap((runner) => runner.services);
      return (
        services.some(({ lags }) => lags.length > 0) && services.some(({ progress }) => progress)
      );
    });
    return { master, standby, other, seen };
  }

  async metricsOf(host: string): Promise<string> {
    return await (await fetch(`http://${this.cluster.httpAddress(host)}/metrics`)).text();
  }
}

function writeService(services: string): void {
  const directory = join(services, '30-base');
  mkdirSync(directory);
  const script = (name: string, lines: string) =>
    writeFileSync(join(directory, name), `#!/bin/sh\n. '${FUNCTIONS}'\n${lines}\n`, {
      mode: 0o755,
    });
  const own = join(services, '..');
  writeFileSync(join(own, 'reports'), '');
  script('status', `. '${own}/reports'`);
  script('demote', 'exit 0');
  // Another epoch has no lease.
  const ask = 'koi_has_lease; echo $?; KOI_EPOCH=0; koi_has_lease; echo $?';
  script('promote', `{ ${ask}; } >'${own}/lease'`);
}
