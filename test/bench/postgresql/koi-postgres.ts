// Runs PostgreSQL with koi's own agent on three hosts, for the comparison with other managers.
import { join } from 'node:path';
import { paceOf } from '@koi/lib/base/pace';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import { VERSION } from '@koi/lib/base/version';
import { PRESETS } from '@koi/lib/config/timing-rules';
import type { ClusterOptions } from '../../daemons/cluster/cluster-options.ts';
import type { TestCluster } from '../../daemons/cluster/test-cluster.ts';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { DatabaseCluster } from '../../databases/common/database-cluster.ts';
import { POSTGRESQL } from '../../databases/common/postgresql.ts';
import { hasItsRole } from '../../databases/common/settled.ts';
import { underKoi } from '../faulty-servers.ts';
import { STATUS_DEFAULT } from '../idle-hosts.ts';
import { type ManagedPostgres, type PostgresManager, SERVER_HOSTS } from './managed-postgres.ts';
import { PARAMETERS } from './server-hosts.ts';

/** Long enough to copy a large database. */
const PATIENCE: Duration = 240_000;

/** As with the other managers, each confirmed row is on disk. */
const CONFIGURATION = `shared_buffers = ${PARAMETERS.shared_buffers}\nlog_line_prefix = '%m [%p] '\n`;

const IN_STEP = `select count(*) from pg_stat_replication
  where state = 'streaming' and sync_state in ('sync', 'quorum')`;

export const koiPostgres = koiWith('koi', {});
/** With `timing: fast`. */
export const koiPostgresFast = koiWith('koi-fast', { times: { preset: 'fast' } });
/** With `timing: virtual`, which `koi-setup init` chooses on a virtual machine. */
export const koiPostgresVirtual = koiWith('koi-virtual', { times: { preset: 'virtual' } });
/** With `timing: patient`. */
export const koiPostgresPatient = koiWith('koi-patient', { times: { preset: 'patient' } });

function koiWith(name: string, options: ClusterOptions): PostgresManager {
  const preset = options.times?.preset ?? 'default';
  return {
    name,
    missing: undefined,
    cycle: paceOf(PRESETS[preset]).calm,
    describe: () => `koi ${VERSION}, timing ${preset} ${JSON.stringify(PRESETS[preset])}`,
    open: (network) => openKoi(network, options),
  };
}

export interface KoiPostgres extends ManagedPostgres {
  readonly cluster: TestCluster;
}

export async function openKoi(network: TestNetwork, options: ClusterOptions): Promise<KoiPostgres> {
  const cluster = new DatabaseCluster(POSTGRESQL, {
    ...options,
    times: { status: STATUS_DEFAULT, ...options.times },
    network,
    patience: PATIENCE,
    // PostgreSQL must be the only service, since only it is measured.
    store: false,
    furnish: (host, { files }) =>
      files.write(join(files.folder, host, 'configuration/postgresql.conf'), CONFIGURATION),
  });
  try {
    const { master } = await cluster.start();
    cluster.servers.ask(master, 'create role app login');
  } catch (error) {
    await cluster.close();
    throw error;
  }
  const { koi, servers } = cluster;
  // Less than settled: the time until this holds is compared with that of other managers.
  const followedPrimary = async () => {
    const { master } = await koi.until(
      'one is master, all others stand by',
      (view) => view.master !== '' && SERVER_HOSTS.every((host) => hasItsRole(view, host)),
    );
    return servers.ask(master, IN_STEP) === '2' && master;
  };
  return {
    ...underKoi(cluster),
    cluster: koi,
    sql: servers.ask,
    untilReady: () =>
      until(followedPrimary, { limit: PATIENCE, every: 200, explain: () => koi.tell() }),
    async placePrimary(isOnLeader) {
      const { leader, master } = await koi.until('somebody leads', () => true);
      if ((leader === master) === isOnLeader) return;
      const wanted = SERVER_HOSTS.find((host) => (host === leader) === isOnLeader) ?? leader;
      await cluster.promote(wanted);
      await koi.until(`${wanted} is master`, (view) => view.master === wanted);
    },
    stopManager: (host) => koi.host(host).signal('runner', 'SIGSTOP'),
    stopInOrder: async (host) => void (await koi.host(host).stop('runner')),
    close: () => cluster.close(),
  };
}
