// Runs PostgreSQL with koi's own agent on three hosts, for the comparison with other managers.
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { Duration } from '@koi/lib/base/time';
import { VERSION } from '@koi/lib/base/version';
import { PRESETS } from '@koi/lib/config/timing-rules';
import { writeAgentFolder } from '../../cluster/agent-folder.ts';
import type { ClusterOptions } from '../../cluster/cluster-options.ts';
import { signalProcess } from '../../cluster/host-processes.ts';
import { TestCluster } from '../../cluster/test-cluster.ts';
import type { TestNetwork } from '../../cluster/test-network.ts';
import { PostgresFiles } from '../../postgresql/postgres-files.ts';
import { runSql } from '../../postgresql/run-sql.ts';
import { STATUS_DEFAULT } from '../idle-hosts.ts';
import { type ManagedPostgres, type PostgresManager, SERVER_HOSTS } from './managed-postgres.ts';
import { PARAMETERS } from './server-hosts.ts';

/** Long enough to copy a large database. */
const patience: Duration = 240_000;

/** As with the other managers, each confirmed row is on disk. */
const CONFIGURATION = `shared_buffers = ${PARAMETERS.shared_buffers}\nlog_line_prefix = '%m [%p] '\n`;

const IN_STEP = `select count(*) from pg_stat_replication
  where state = 'streaming' and sync_state in ('sync', 'quorum')`;

export const koiPostgres = koiWith('koi', {});
/** With `timing: fast`. */
export const koiPostgresFast = koiWith('koi-fast', { times: { preset: 'fast' } });

export function koiWith(name: string, options: ClusterOptions): PostgresManager {
  const preset = options.times?.preset ?? 'default';
  return {
    name,
    missing: undefined,
    cycle: PRESETS[preset].heartbeat,
    describe: () => `koi ${VERSION}, timing ${preset} ${JSON.stringify(PRESETS[preset])}`,
    open: (network) => openKoi(network, options),
  };
}

export interface KoiPostgres extends ManagedPostgres {
  readonly cluster: TestCluster;
}

export async function openKoi(network: TestNetwork, options: ClusterOptions): Promise<KoiPostgres> {
  const files = new PostgresFiles(SERVER_HOSTS);
  const cluster = await TestCluster.start({
    ...options,
    times: { status: STATUS_DEFAULT, ...options.times },
    network,
    patience,
    web: false,
    addServices: (host, services) => {
      // PostgreSQL must be the only service, since only it is measured.
      rmSync(join(services, '10-store'), { recursive: true });
      files.write(join(files.folder, host, 'configuration/postgresql.conf'), CONFIGURATION);
      writeAgentFolder(services, 'postgresql', files.settingsOf(host));
    },
  });
  const sql = (host: string, statement: string): string =>
    runSql(join(files.folder, host, 'sockets'), statement);
  const untilSettled = () =>
    cluster.until('one is master, all others stand by', ({ master, runners }) => {
      return SERVER_HOSTS.every((host) => {
        const state = host === master ? RunnerState.MASTER : RunnerState.STANDBY;
        return runners.some(
          (one) => one.name === host && one.state === state && one.promoted === (host === master),
        );
      });
    });
  const close = async (): Promise<void> => {
    try {
      await cluster.close();
    } finally {
      files.remove();
      emptyRun(`koi-${cluster.name}-`);
    }
  };
  try {
    sql((await untilSettled()).master, 'create role app login');
  } catch (error) {
    await close();
    throw error;
  }
  return {
    cluster,
    sql,
    async untilReady() {
      const deadline = performance.now() + patience;
      while (performance.now() < deadline) {
        const { master: primary } = await untilSettled();
        if (sql(primary, IN_STEP) === '2') return primary;
        await sleep(200);
      }
      throw new Error(`the standbys do not follow\n${cluster.tell()}`);
    },
    async switchOver(_from, to) {
      await cluster.admin.of(to).promoteRunner({ runner: to });
    },
    killHost(host) {
      cluster.host(host).kill();
      emptyRun(`koi-${cluster.name}-${host}-`);
    },
    startHost: (host) => cluster.host(host).start(),
    killServer(host) {
      const [id] = readFileSync(join(files.folder, host, 'data/postmaster.pid'), 'utf8').split(
        '\n',
      );
      signalProcess(Number(id), 'SIGKILL');
    },
    stopManager(host) {
      cluster.host(host).signal('runner', 'SIGSTOP');
    },
    close,
  };
}

/** Removes what agents remember until a host boots. */
function emptyRun(prefix: string): void {
  for (const name of readdirSync('/run')) {
    if (name.startsWith(prefix)) rmSync(join('/run', name), { recursive: true, force: true });
  }
}
