// Runs PostgreSQL under Patroni with an etcd on each server's host, as Patroni's manual describes for three hosts.
import { execFile } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { TestNetwork } from '../../cluster/test-network.ts';
import { type PostgresManager, SERVER_HOSTS } from './managed-postgres.ts';
import { programVersion } from './program-version.ts';
import { BIN, type HostManager, PARAMETERS, ServerHosts } from './server-hosts.ts';

const CLUSTER = 'bench';
const PROGRAMS = ['/usr/bin/patroni', '/usr/bin/patronictl', '/usr/bin/etcd', `${BIN}/postgres`];
const PACKAGES = 'postgresql-15 patroni etcd-server python3-etcd python3-psycopg2';

/** Like koi's default: a commit waits for one standby, and a primary without any standby continues alone. */
const GUARANTEES = {
  synchronous_mode: true,
  synchronous_node_count: 1,
  synchronous_mode_strict: false,
} as const;

/** In seconds, with Patroni's names. */
interface PatroniTimes {
  readonly ttl: number;
  readonly loop_wait: number;
  readonly retry_timeout: number;
}

/** Patroni at its default times. */
export const patroni = patroniWith('patroni', { ttl: 30, loop_wait: 10, retry_timeout: 10 });

/** Patroni at the shortest times that its manual allows, in "Dynamic Configuration Settings". */
export const patroniFast = patroniWith('patroni-fast', {
  ttl: 20,
  loop_wait: 1,
  retry_timeout: 3,
});

function patroniWith(name: string, times: PatroniTimes): PostgresManager {
  const isInstalled = PROGRAMS.every((program) => existsSync(program));
  return {
    name,
    missing: isInstalled
      ? undefined
      : `Patroni is not installed: apt-get install --no-install-recommends ${PACKAGES}`,
    cycle: times.loop_wait * 1_000,
    describe: () =>
      [
        `Patroni ${programVersion('/usr/bin/patroni')}`,
        `etcd ${programVersion('/usr/bin/etcd')}`,
        'no watchdog',
        JSON.stringify({ ...times, ...GUARANTEES }),
      ].join(', '),
    open: (network) => ServerHosts.open(network, (folder) => manage(network, folder, times)),
  };
}

function manage(network: TestNetwork, folder: string, times: PatroniTimes): HostManager {
  for (const host of SERVER_HOSTS) {
    const text = JSON.stringify(configurationOf(network, join(folder, host), host, times));
    writeFileSync(join(folder, host, 'patroni.yml'), text);
  }
  const order = async (host: string, ...words: readonly string[]): Promise<string> => {
    const file = join(folder, host, 'patroni.yml');
    const [command = '', ...parameters] = [
      ...network.enter('client'),
      '/usr/bin/patronictl',
      '-c',
      file,
      ...words,
    ];
    const env = { PATH: '/usr/bin:/bin', LC_ALL: 'C.UTF-8', HOME: folder };
    return (await promisify(execFile)(command, parameters, { env, timeout: 120_000 })).stdout;
  };
  return {
    moreHosts: [],
    // etcd is left running, since the hosts use it to agree.
    daemons: /^\S+ \/usr\/bin\/patroni /,
    boot: (host, own) => bootOf(network, own, host),
    async agrees(primary) {
      const members = JSON.parse(await order(primary, 'list', CLUSTER, '--format', 'json'));
      return isWhole(members, primary);
    },
    /** patronictl returns when the switchover is complete. */
    async switchOver(from, to) {
      const hosts = ['--leader', from, '--candidate', to];
      const printed = await order(to, 'switchover', CLUSTER, ...hosts, '--force');
      // patronictl exits with 0 after a refusal.
      if (/failed, details: 4/.test(printed)) throw new Error(printed);
    },
  };
}

function isWhole(members: unknown, primary: string): boolean {
  if (!Array.isArray(members) || members.length !== SERVER_HOSTS.length) return false;
  if (!members.some(({ Role }) => Role === 'Sync Standby')) return false;
  return members.every(({ Member, Role, State }) => {
    const isLeader = Role === 'Leader';
    return isLeader === (Member === primary) && ['running', 'streaming'].includes(State);
  });
}

function bootOf(network: TestNetwork, folder: string, host: string): string {
  const address = network.addressOf(host);
  const peers = SERVER_HOSTS.map((name) => `${name}=http://${network.addressOf(name)}:2380`);
  const etcd = [
    '/usr/bin/etcd',
    '--name',
    host,
    '--data-dir',
    `'${folder}/etcd'`,
    '--listen-peer-urls',
    `http://${address}:2380`,
    '--initial-advertise-peer-urls',
    `http://${address}:2380`,
    '--listen-client-urls',
    `http://${address}:2379`,
    '--advertise-client-urls',
    `http://${address}:2379`,
    '--initial-cluster',
    peers.join(),
  ];
  return `${etcd.join(' ')} &
/usr/bin/patroni '${folder}/patroni.yml' &
wait`;
}

function configurationOf(
  network: TestNetwork,
  folder: string,
  host: string,
  times: PatroniTimes,
): object {
  const address = network.addressOf(host);
  return {
    scope: CLUSTER,
    name: host,
    restapi: { listen: `${address}:8008`, connect_address: `${address}:8008` },
    // All hosts share one machine, which a watchdog device would reset.
    watchdog: { mode: 'off' },
    etcd3: { hosts: SERVER_HOSTS.map((name) => `${network.addressOf(name)}:2379`) },
    bootstrap: {
      dcs: {
        ...times,
        ...GUARANTEES,
        postgresql: {
          // An old primary must be able to follow again, whatever it wrote last.
          use_pg_rewind: true,
          remove_data_directory_on_rewind_failure: true,
          parameters: PARAMETERS,
        },
      },
      initdb: [{ encoding: 'UTF8' }, 'data-checksums'],
    },
    postgresql: {
      listen: `${address}:5432`,
      connect_address: `${address}:5432`,
      data_dir: join(folder, 'data'),
      bin_dir: BIN,
      pgpass: join(folder, 'pgpass'),
      use_unix_socket: true,
      pg_hba: [
        'local all all peer',
        'host all all samenet trust',
        'host replication all samenet trust',
      ],
      authentication: {
        superuser: { username: 'postgres' },
        replication: { username: 'replicator' },
      },
      // Without this the start of the cluster would wait for a slow checkpoint.
      basebackup: [{ checkpoint: 'fast' }],
    },
  };
}
