// Makes PostgreSQL clusters as people have them before koi: replication set up by hand, Patroni with etcd, and repmgr.
// The primary is on a. Clients have the role `shop`.
import type { GuestCluster } from './guest-cluster.ts';

const DATA = '/var/lib/postgresql/17/main';
const CONFIGURATION = '/etc/postgresql/17/main';
const ADMIN = 'runuser -u postgres -- env --chdir=/ HOME=/var/lib/postgresql';

/** Without the library for etcd, apt would choose that for Consul. */
const PATRONI = ['patroni', 'python3-etcd', 'etcd-server'];

/** The packages of their managers. */
export const OLD_MANAGERS = [...PATRONI, 'repmgr', 'postgresql-17-repmgr'];

/** More data than the tests need, to measure a takeover: with `KOI_TEST_GIGABYTES=5`, 5 GB. */
const GIGABYTES = Number(process.env['KOI_TEST_GIGABYTES'] ?? 0);

/** Runs a statement as postgres on a host, and returns its result. */
export async function sql(cluster: GuestCluster, host: string, statement: string): Promise<string> {
  return (await cluster.guest(host).type(`${ADMIN} psql -XAtq <<'END'\n${statement}\nEND`)).trim();
}

/**
 * Synchronous replication by hand, with replication slots. The data directory is a mount point, the WAL is on another
 * disk, and there is a tablespace.
 */
export async function makeByHand(cluster: GuestCluster): Promise<void> {
  await install(cluster);
  const places = `/srv/data /srv/wal /srv/space ${DATA}`;
  await cluster.typeEverywhere(() => {
    return `install -d -o postgres -g postgres -m 700 ${places} && mount --bind /srv/data ${DATA}`;
  });
  await makePrimary(cluster, '-- --waldir=/srv/wal/17');
  await sql(cluster, 'a', "create role replicator login replication password 'x'");
  await sql(cluster, 'a', "create tablespace large location '/srv/space'");
  await sql(cluster, 'a', 'create table lot tablespace large as select generate_series(1, 99999)');
  for (const host of ['b', 'c']) {
    const source = `-d "host=a user=replicator password=x" -R -C -S ${host} -c fast`;
    await cluster.guest(host).type(`find ${DATA}/ /srv/wal -mindepth 1 -delete &&
      ${ADMIN} pg_basebackup ${source} -D ${DATA} --waldir=/srv/wal/17 &&
      systemctl start postgresql@17-main`);
  }
  await fill(cluster);
  // Commits wait for a standby, by a setting that koi replaces.
  await sql(cluster, 'a', "alter system set synchronous_standby_names = '*'");
  await sql(cluster, 'a', 'select pg_reload_conf()');
}

/** Patroni as in Debian's documentation, with settings in its dynamic configuration. */
export async function makeWithPatroni(cluster: GuestCluster): Promise<void> {
  await install(cluster, ...PATRONI);
  const hosts = cluster
    .others()
    .map(({ name }) => [name, cluster.network.addressOf(name)] as const);
  const members = hosts.map(([name, address]) => `${name}=http://${address}:2380`).join();
  const rule = '      - host    all             all             samenet                 md5';
  await cluster.typeEverywhere(({ name }) => {
    const address = cluster.network.addressOf(name);
    const own = `http://${address}`;
    const settings = {
      NAME: name,
      LISTEN_PEER_URLS: `${own}:2380`,
      LISTEN_CLIENT_URLS: `${own}:2379`,
      INITIAL_ADVERTISE_PEER_URLS: `${own}:2380`,
      ADVERTISE_CLIENT_URLS: `${own}:2379`,
      INITIAL_CLUSTER: members,
    };
    const lines = Object.entries(settings).map(([key, value]) => `ETCD_${key}=${value}\n`);
    const store = `etcd3: { hosts: "${hosts.map(([, one]) => `${one}:2379`).join()}" }`;
    return `printf '${lines.join('')}' >>/etc/default/etcd
      systemctl stop etcd; rm -rf /var/lib/etcd/default; systemctl start etcd &&
      echo '${store}' >/etc/patroni/dcs.yml &&
      sed -i '/pg_hba:/a\\${rule}' /etc/patroni/config.yml.in &&
      pg_createconfig_patroni --hostip=${address} --network=${address}/24 17 main`;
  });
  const patronictl = 'patronictl -c /etc/patroni/17-main.yml';
  const start = 'systemctl enable --now patroni@17-main';
  const first = cluster.guest('a');
  const untilRuns = async (role: string, number: number) => {
    await cluster.untilTrue(`Patroni has ${number} ${role}`, async () => {
      // Its copies wait for a checkpoint.
      await first.attempt(`${ADMIN} psql -c checkpoint`);
      const { out } = await first.attempt(`${patronictl} list`);
      const found = out.match(new RegExp(`${role}.*(running|streaming)`, 'g')) ?? [];
      return found.length === number || undefined;
    });
  };
  await first.type(start);
  await untilRuns('Leader', 1);
  const changes =
    '--set postgresql.parameters.max_connections=130 --set postgresql.parameters.work_mem=7MB';
  await first.type(`${patronictl} edit-config --force ${changes}`);
  await cluster.untilTrue('Patroni has the new settings', async () => {
    return (await first.type(`${patronictl} list`)).includes('Pending restart') || undefined;
  });
  await first.type(`${patronictl} restart 17-main --force`);
  for (const host of ['b', 'c']) await cluster.guest(host).type(start);
  await untilRuns('Replica', 2);
  await fill(cluster);
}

/** repmgr as in its documentation, with its daemon and replication slots. */
export async function makeWithRepmgr(cluster: GuestCluster): Promise<void> {
  const hosts = cluster.others().map(({ name }) => name);
  await install(cluster, 'repmgr', 'postgresql-17-repmgr');
  await makePrimary(cluster, '');
  await cluster.typeEverywhere(({ name }) => {
    const settings = {
      node_id: hosts.indexOf(name) + 1,
      node_name: name,
      conninfo: `host=${cluster.network.addressOf(name)} user=repmgr dbname=repmgr connect_timeout=2`,
      data_directory: DATA,
      config_directory: CONFIGURATION,
      pg_bindir: '/usr/lib/postgresql/17/bin',
      use_replication_slots: 'yes',
      failover: 'automatic',
      promote_command: 'repmgr standby promote -f /etc/repmgr.conf',
      follow_command: 'repmgr standby follow -f /etc/repmgr.conf -W --upstream-node-id=%n',
    };
    const lines = Object.entries(settings).map(([key, value]) => `${key}='${value}'`);
    const passfile = '/dev/stdin /var/lib/postgresql/.pgpass';
    return `cat >/etc/repmgr.conf <<'END'\n${lines.join('\n')}\nEND
      echo '*:*:*:repmgr:x' | install -o postgres -m 600 ${passfile} &&
      echo "shared_preload_libraries = 'repmgr'" >${CONFIGURATION}/conf.d/repmgr.conf &&
      printf 'REPMGRD_%s\\n' ENABLED=yes CONF=/etc/repmgr.conf OPTS=--daemonize=false >/etc/default/repmgrd`;
  });
  await cluster.guest('a').type('systemctl restart postgresql@17-main');
  await sql(cluster, 'a', "create role repmgr superuser login password 'x'");
  await sql(cluster, 'a', 'create database repmgr owner repmgr');
  const repmgr = `${ADMIN} repmgr -f /etc/repmgr.conf`;
  await cluster.guest('a').type(`${repmgr} primary register`);
  const source = `-h ${cluster.network.addressOf('a')} -U repmgr -d repmgr`;
  for (const host of ['b', 'c']) {
    await cluster.guest(host).type(`find ${DATA}/ -mindepth 1 -delete &&
      ${repmgr} ${source} standby clone --fast-checkpoint &&
      systemctl start postgresql@17-main && ${repmgr} standby register --wait-start=30`);
  }
  await cluster.typeEverywhere(() => 'systemctl enable repmgrd && systemctl restart repmgrd');
  await fill(cluster);
}

/** Removes the last cluster, and installs the packages for the next one. */
async function install(cluster: GuestCluster, ...packages: readonly string[]): Promise<void> {
  const apt = 'DEBIAN_FRONTEND=noninteractive apt-get --no-install-recommends';
  await Promise.all(
    cluster.others().map(async (guest) => {
      const line = `${apt} install -y postgresql ${packages.join(' ')}`;
      await guest.type(line, 600_000);
      await guest.type(`systemctl stop repmgrd; pg_dropcluster --stop 17 main; umount ${DATA}
        rm -rf ${DATA}{,.koi} ${CONFIGURATION} /srv/{data,wal,space}`);
    }),
  );
}

/** Starts an empty server on a, and configures the same on the other hosts. */
async function makePrimary(cluster: GuestCluster, options: string): Promise<void> {
  const settings = "listen_addresses = '*'\nmax_connections = 130\nwal_log_hints = on";
  await cluster.typeEverywhere(() => {
    return `pg_createcluster 17 main ${options} >&2 &&
      echo 'host all,replication all samenet scram-sha-256' >>${CONFIGURATION}/pg_hba.conf &&
      echo "${settings}" >${CONFIGURATION}/conf.d/own.conf`;
  });
  await cluster.guest('a').type('systemctl start postgresql@17-main');
}

/** Adds data and a role for clients, and waits for both standbys. */
async function fill(cluster: GuestCluster): Promise<void> {
  await sql(cluster, 'a', "create role shop login password 'x'");
  await sql(cluster, 'a', 'create table deed (number int); grant all on deed to shop');
  await cluster.guest('a').type(`${ADMIN} /usr/lib/postgresql/17/bin/pgbench -i -s 5 -q postgres`);
  await untilFollowed(cluster);
  for (let number = 0; number < GIGABYTES; number += 1) {
    const rows = "select row, repeat('x', 960) from generate_series(1, 1000000) as row";
    await sql(cluster, 'a', `create table large_${number} as ${rows}`);
    await untilFollowed(cluster);
  }
}

/** Waits until both standbys have almost everything. */
async function untilFollowed(cluster: GuestCluster): Promise<void> {
  await cluster.untilTrue('both standbys follow', async () => {
    const count = `select count(*) from pg_stat_replication
      where state = 'streaming' and pg_current_wal_lsn() - replay_lsn < 1000000`;
    return (await sql(cluster, 'a', count)) === '2' || undefined;
  });
}
