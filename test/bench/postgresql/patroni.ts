// Runs PostgreSQL under Patroni with an etcd on each server's host, as Patroni's manual describes for three hosts.
import { execFile } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { TestNetwork } from '../../cluster/test-network.ts';
import { type PostgresManager, SERVER_HOSTS } from './managed-postgres.ts';
import { BIN, type HostManager, PARAMETERS, ServerHosts } from './server-hosts.ts';

const CLUSTER = 'bench';
const PROGRAMS = ['/usr/bin/patroni', '/usr/bin/patronictl', '/usr/bin/etcd', `${BIN}/postgres`];
const PACKAGES = 'postgresql-15 patroni etcd-server python3-etcd python3-psycopg2';

/** In seconds, with Patroni's names. */
interface PatroniTimes {
  readonly ttl: number;
  readonly loop_wait: number;
  readonly retry_timeout: number;
}

/** Patroni at its default times. */
export const patroni = patroniWith('Patroni', { ttl: 30, loop_wait: 10, retry_timeout: 10 });

/** Patroni at the shortest times that its manual allows. */
export const patroniQuick = patroniWith('Patroni at its shortest times', {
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
    return (await promisify(execFile)(command, parameters, { env })).stdout;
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
      await order(to, 'switchover', CLUSTER, ...hosts, '--force');
    },
  };
}

function isWhole(members: unknown, primary: string): boolean {
  if (!Array.isArray(members) || members.length !== SERVER_HOSTS.length) return false;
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
    etcd3: { hosts: SERVER_HOSTS.map((name) => `${network.addressOf(name)}:2379`) },
    bootstrap: {
      // An old primary must be able to follow again, whatever it wrote last.
      dcs: { ...times, postgresql: { use_pg_rewind: true } },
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
      parameters: PARAMETERS,
    },
  };
}
