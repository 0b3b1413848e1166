// Runs PostgreSQL under Patroni with an etcd on each server's host, as Patroni's manual describes for three hosts.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { TestNetwork } from '../../daemons/cluster/test-network.ts';
import { BIN } from '../../databases/postgresql/postgres-files.ts';
import { type PostgresManager, SERVER_HOSTS } from './managed-postgres.ts';
import {
  ETCD,
  missingPatroni,
  PATRONI,
  PATRONICTL,
  patroniVersions,
  providePatroni,
} from './patroni-programs.ts';
import { type HostManager, PARAMETERS, ServerHosts } from './server-hosts.ts';

const CLUSTER = 'bench';
const MISSING = missingPatroni();

/**
 * Like koi's default: a commit waits for one standby, and a primary without any standby continues alone. The mode
 * `quorum` would be to Patroni's disadvantage: only with it does a new primary wait for a standby to follow.
 */
const GUARANTEES = {
  synchronous_mode: true,
  synchronous_node_count: 1,
  synchronous_mode_strict: false,
} as const;

/** With Patroni's names. Times are in seconds. */
interface PatroniSettings {
  readonly ttl: number;
  readonly loop_wait: number;
  readonly retry_timeout: number;
  readonly failsafe_mode?: boolean;
}

const DEFAULT_TIMES = { ttl: 30, loop_wait: 10, retry_timeout: 10 };

export const patroni = patroniWith('patroni', DEFAULT_TIMES);

/** Its primary continues without etcd, as long as it reaches all other members. */
export const patroniFailsafe = patroniWith('patroni-failsafe', {
  ...DEFAULT_TIMES,
  failsafe_mode: true,
});

/** Patroni at the shortest times that its manual allows, in "Dynamic Configuration Settings". */
export const patroniFast = patroniWith('patroni-fast', {
  ttl: 20,
  loop_wait: 1,
  retry_timeout: 3,
});

function patroniWith(name: string, settings: PatroniSettings): PostgresManager {
  return {
    name,
    missing: MISSING,
    cycle: settings.loop_wait * 1_000,
    describe: () =>
      `${patroniVersions()}, no watchdog, ${JSON.stringify({ ...settings, ...GUARANTEES })}`,
    open(network) {
      providePatroni();
      return ServerHosts.open(network, (folder) => manage(network, folder, settings));
    },
  };
}

function manage(network: TestNetwork, folder: string, settings: PatroniSettings): HostManager {
  for (const host of SERVER_HOSTS) {
    const text = JSON.stringify(configurationOf(network, join(folder, host), host, settings));
    writeFileSync(join(folder, host, 'patroni.yml'), text);
  }
  const order = async (host: string, ...words: readonly string[]): Promise<string> => {
    const file = join(folder, host, 'patroni.yml');
    const [command = '', ...parameters] = [
      ...network.enter('client'),
      ...PATRONICTL,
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
    daemons: /^\S+ \S+\/usr\/bin\/patroni /,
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
    return isLeader === (Member === primary) && State === (isLeader ? 'running' : 'streaming');
  });
}

function bootOf(network: TestNetwork, folder: string, host: string): string {
  const address = network.addressOf(host);
  const peers = SERVER_HOSTS.map((name) => `${name}=http://${network.addressOf(name)}:2380`);
  const etcd = [
    ETCD,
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
${PATRONI.join(' ')} '${folder}/patroni.yml' &
wait`;
}

function configurationOf(
  network: TestNetwork,
  folder: string,
  host: string,
  settings: PatroniSettings,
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
        ...settings,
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
