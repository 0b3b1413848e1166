// Runs PostgreSQL under pg_auto_failover with its monitor on a host of its own, as its manual describes.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { BIN } from '../../databases/postgresql/postgres-files.ts';
import { type PostgresManager, SERVER_HOSTS } from './managed-postgres.ts';
import { programVersion } from './program-version.ts';
import { askServer, type HostManager, PARAMETERS, ServerHosts } from './server-hosts.ts';

/** The monitor runs on the client's host, which has no faults. */
const MONITOR = 'client';
const DATABASE = 'pg_auto_failover';
const PROGRAM = '/usr/bin/pg_autoctl';
const PROGRAMS = [PROGRAM, `${BIN}/postgres`, `${BIN}/../lib/pgautofailover.so`];
const PACKAGES = 'pg-auto-failover-cli postgresql-15-auto-failover';

/** With pg_auto_failover's names. */
interface FailoverTimes {
  /** In milliseconds. */
  readonly monitor: { readonly health_check_period: number } & Readonly<Record<string, number>>;
  /** In seconds. A primary that is cut off must stop before the monitor replaces it. */
  readonly network_partition_timeout: number;
}

/** pg_auto_failover at its default times. */
export const pgAutoFailover = pgAutoFailoverWith('pg_auto_failover', {
  monitor: {
    health_check_period: 5_000,
    health_check_timeout: 5_000,
    health_check_retry_delay: 2_000,
    node_considered_unhealthy_timeout: 20_000,
    primary_demote_timeout: 30_000,
  },
  network_partition_timeout: 20,
});

/** Its manual names no shortest times. These are a fifth of the defaults, which keeps their proportions. */
export const pgAutoFailoverFast = pgAutoFailoverWith('pg_auto_failover-fast', {
  monitor: {
    health_check_period: 1_000,
    health_check_timeout: 1_000,
    health_check_retry_delay: 400,
    node_considered_unhealthy_timeout: 4_000,
    primary_demote_timeout: 6_000,
  },
  network_partition_timeout: 4,
});

function pgAutoFailoverWith(name: string, times: FailoverTimes): PostgresManager {
  return {
    name,
    missing: PROGRAMS.every((program) => existsSync(program))
      ? undefined
      : `pg_auto_failover is not installed: apt-get install --no-install-recommends ${PACKAGES}`,
    cycle: times.monitor.health_check_period,
    describe: () => `pg_auto_failover ${programVersion(PROGRAM)}, ${JSON.stringify(times)}`,
    open: (network) => ServerHosts.open(network, (folder) => manage(network, folder, times)),
  };
}

function manage(network: TestNetwork, folder: string, times: FailoverTimes): HostManager {
  const ask = (statement: string) => askServer(join(folder, MONITOR), statement, DATABASE);
  return {
    moreHosts: [MONITOR],
    daemons: /^(\/usr\/bin\/)?pg_autoctl/,
    boot(host, own) {
      return host === MONITOR
        ? monitorBoot(network, own, times)
        : serverBoot(network, own, host, times);
    },
    async agrees(primary) {
      const states = 'select nodename, reportedstate from pgautofailover.node';
      const settled = 'where reportedstate = goalstate and health = 1 order by nodename';
      const expected = SERVER_HOSTS.map((host) => {
        return `${host}|${host === primary ? 'primary' : 'secondary'}`;
      });
      return ask(`${states} ${settled}`) === expected.join('\n');
    },
    async switchOver(_from, to) {
      ask(`select pgautofailover.perform_promotion('default', '${to}')`);
    },
  };
}

/** The environment of the monitor and the servers. `pg_autoctl` keeps its files under these folders. */
function environmentOf(folder: string): string {
  return `cd '${folder}'
export HOME='${folder}' PGDATA='${folder}/data' PATH='${BIN}':/usr/bin:/bin
export XDG_RUNTIME_DIR='${folder}/run'
mkdir -p run`;
}

/** Restarts the program like the unit that `pg_autoctl show systemd` prints. */
const RUN = `while :; do ${PROGRAM} run; sleep 0.1; done`;

function monitorBoot(network: TestNetwork, folder: string, times: FailoverTimes): string {
  const settings = Object.entries(times.monitor).map(
    ([name, value]) => `pgautofailover.${name} = ${value}`,
  );
  const create = ['create', 'monitor', '--hostname', network.addressOf(MONITOR)];
  return `${environmentOf(folder)}
[ -e data/PG_VERSION ] || ${PROGRAM} ${create.join(' ')} --auth trust --no-ssl
echo '${settings.join('\n')}' >>data/postgresql.conf
${RUN}`;
}

function serverBoot(
  network: TestNetwork,
  folder: string,
  host: string,
  times: FailoverTimes,
): string {
  const monitor = `postgres://autoctl_node@${network.addressOf(MONITOR)}/${DATABASE}`;
  const create = [
    'create',
    'postgres',
    '--name',
    host,
    '--hostname',
    network.addressOf(host),
    '--monitor',
    monitor,
    '--listen',
    "'*'",
    '--auth',
    'trust',
    '--no-ssl',
  ];
  const [first] = SERVER_HOSTS;
  const isFirstThere = `${PROGRAM} show state --monitor ${monitor} | grep -Eq 'single|primary'`;
  return `${environmentOf(folder)}
if [ ! -e registered ]; then
${host === first ? makeDatabase : `until ${isFirstThere}; do sleep 1; done`}
until ${PROGRAM} ${create.join(' ')}; do sleep 1; done
${PROGRAM} config set timeout.network_partition_timeout ${times.network_partition_timeout}
touch registered
fi
${RUN}`;
}

/** The other servers copy the first database, including its settings. */
const makeDatabase = `initdb --data-checksums --encoding=UTF8 --auth=peer data
cat >>data/postgresql.conf <<'END'
${Object.entries(PARAMETERS)
  .map(([name, value]) => `${name} = ${value}`)
  .join('\n')}
END
cat >data/pg_hba.conf <<'END'
local all all peer
host all all samenet trust
host replication all samenet trust
END`;
