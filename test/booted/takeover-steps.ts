// Types docs/guides/postgresql-takeover.md on three hosts, and checks what clients and disks notice.

import type { ExecutionContext } from 'ava';
import { stayInSync } from '../daemons/cluster/in-sync.ts';
import { MarkedPage } from '../static/man/marked-page.ts';
import { type GuestCluster, guestNames } from './guest-cluster.ts';
import { sql } from './old-clusters.ts';

const page = new MarkedPage('guides/postgresql-takeover.md');
const DATA = '/var/lib/postgresql/17/main';

/** Long enough for the restart of a server on a busy machine. */
const gapMax = 20_000;

/** A takeover: the name of its service, and the section of the page about the old manager. */
export interface Takeover {
  readonly service: string;
  /** The role koi is left from an earlier takeover, so add-service asks whether it may have it. */
  readonly isRepeated?: boolean;
  readonly section: 'No manager' | 'Patroni' | 'repmgr';
}

/** Takes the cluster over by the steps on the page. */
export async function takeOver(t: ExecutionContext, cluster: GuestCluster, takeover: Takeover) {
  const { service, section } = takeover;
  const hosts = cluster.others().map(({ name }) => name);
  const look = async () => ({
    files: await Promise.all(hosts.map((host) => filesOf(cluster, host))),
    settings: await sql(
      cluster,
      'a',
      'show max_connections; show work_mem; show log_line_prefix; show shared_preload_libraries',
    ),
  });
  // add-service does not move the cluster's other services to the primary.
  await cluster.guest('a').type('koi-admin promote a --wait');
  const before = await look();
  await startNewSegment(cluster);
  const traffic = await Promise.all(hosts.map((host) => receivedBy(cluster, host)));
  const rows = Number(await sql(cluster, 'a', 'select count(*) from deed'));
  await watchClients(cluster);
  await cluster.changeServices(linesOf(takeover, 'prepare'), 1);
  if (section !== 'No manager') {
    const { code, out } = await cluster.guest('b').attempt(`koi-admin try ${service} --dry-run`);
    t.is(code, 1);
    t.regex(out, /^kept: [\s\S]*^refused: not yet: (patroni|repmgrd) is managing /m);
    await typeBlock(cluster, takeover, `stop-${section.toLowerCase()}`);
  }
  const answers = await typeBlock(cluster, takeover, 'dry-run');
  for (const answer of answers) t.regex(answer, /^kept: /m);
  t.notRegex(answers.join(''), /will lose/);
  await typeBlock(cluster, takeover, 'take-over');
  await untilInSync(cluster, takeover);
  await typeBlock(cluster, takeover, 'slots');
  await cluster.untilTrue('the old slots are gone', async () => {
    const count = "select count(*) from pg_replication_slots where slot_name !~ '^koi__wal_'";
    return (await sql(cluster, 'a', count)) === '0' || undefined;
  });
  const { reads, writes, confirmed } = await endClients(cluster);
  t.log(`${section}: ${reads} ms without an answer, ${writes} ms without a confirmed row`);
  t.true(reads < gapMax && writes < gapMax);
  t.deepEqual(await look(), before);
  const statement = 'select sum(pg_database_size(oid)) from pg_database';
  const size = Number(await sql(cluster, 'a', statement));
  for (const [index, host] of hosts.entries()) {
    const received = (await receivedBy(cluster, host)) - (traffic[index] ?? 0);
    t.log(`${host} has received ${inMegabytes(received)} MB, with ${inMegabytes(size)} MB of data`);
    if (received >= size / 2) t.fail(`${host} has received ${received} bytes\n${cluster.tell()}`);
  }
  for (const host of hosts) {
    const journal = await cluster.guest(host).type('journalctl -u koi-runner -o cat');
    t.notRegex(journal, /copies all data|running pg_rewind/, host);
  }
  // A client may have ended between its commit and the note about it.
  t.true(Number(await sql(cluster, 'a', 'select count(*) from deed')) >= rows + confirmed);
}

/** Returns to the old manager, after koi has made another host the primary for a while. */
export async function goBack(cluster: GuestCluster, takeover: Takeover): Promise<void> {
  const { section } = takeover;
  await cluster.guest('a').type('koi-admin promote b --wait');
  await untilInSync(cluster, takeover);
  await delayNextStart(cluster, takeover);
  await typeBlock(cluster, takeover, 'go-back');
  if (section === 'Patroni') {
    await typeBlock(cluster, takeover, 'start-patroni');
  } else {
    await typeBlock(cluster, takeover, 'restart-servers');
    const slots = section === 'repmgr' ? ['repmgr_slot_2', 'repmgr_slot_3'] : ['b', 'c'];
    for (const slot of slots) {
      await sql(cluster, 'a', `select pg_create_physical_replication_slot('${slot}')`);
    }
    if (section === 'repmgr') await typeBlock(cluster, takeover, 'start-repmgr');
  }
  await cluster.changeServices(linesOf(takeover, 'remove-service'), -1);
  await cluster.untilSettled();
  await cluster.guest('a').type(`koi-admin forget-service ${takeover.service}`);
  await cluster.untilTrue('both standbys follow again', async () => {
    const count = "select count(*) from pg_stat_replication where state = 'streaming'";
    return (await sql(cluster, 'a', count)) === '2' || undefined;
  });
}

async function untilInSync(cluster: GuestCluster, { service }: Takeover): Promise<void> {
  await cluster.untilSettled();
  const areInSync = stayInSync(guestNames);
  await cluster.until('all hosts are in sync', (view) =>
    areInSync({ ...view, replicated: view.replicated.filter((set) => set.service === service) }),
  );
}

/** On a busy host the old primary needs a while to come back as a standby. The page has to wait for that. */
async function delayNextStart(cluster: GuestCluster, { service }: Takeover): Promise<void> {
  const script = '#!/bin/sh\nsleep 8\nexec "$KOI_AGENT/start"';
  await cluster
    .guest('b')
    .type(`install -m 755 /dev/stdin /etc/koi/services/50-${service}/start <<'END'
${script}
END
koi-admin reconfigure`);
}

/** Returns a block of the page, with the name of this takeover's service. */
function linesOf({ service, isRepeated }: Takeover, mark: string) {
  const named = (line: string) =>
    line
      .replace(/(?<=try |release |50-)postgresql/, service)
      .replace('first-host=a', `$& --name ${service}${isRepeated ? ' --yes' : ''}`);
  return page.lines(mark).map(({ host, line }) => ({ host, line: named(line) }));
}

function typeBlock(cluster: GuestCluster, takeover: Takeover, mark: string) {
  return cluster.typeLines(linesOf(takeover, mark));
}

/**
 * A host's large files of data, with their inodes: a copy has others. pg_rewind writes all files that are no tables,
 * such as PG_VERSION.
 */
async function filesOf(cluster: GuestCluster, host: string): Promise<string> {
  const line = `find -L ${DATA}/ -type f \\( -name PG_VERSION -printf '%i %T@ %p\\n' -o -path '*/pg_wal/*' \
    -o -size +1M -name '[0-9]*' -printf '%i %p\\n' \\) | sort`;
  return await cluster.guest(host).type(line);
}

/**
 * A standby that connects gets the present WAL segment again from its start, and a takeover has several connections.
 * Near the end of a segment, they would add up to the traffic of a copy.
 */
async function startNewSegment(cluster: GuestCluster): Promise<void> {
  await sql(cluster, 'a', 'select pg_switch_wal()');
  await cluster.untilTrue('both standbys have the whole segment', async () => {
    const count = 'select count(*) from pg_stat_replication where flush_lsn = pg_current_wal_lsn()';
    return (await sql(cluster, 'a', count)) === '2' || undefined;
  });
}

/** How many bytes a host has received from the network since it has booted. */
async function receivedBy(cluster: GuestCluster, host: string): Promise<number> {
  // A guest's /sys has the interfaces of the machine that runs it.
  return Number(await cluster.guest(host).type("grep -oP 'eth0: *\\K\\d+' /proc/net/dev"));
}

function inMegabytes(bytes: number): number {
  return Math.round(bytes / 1_000_000);
}

/** Starts clients that read and write all the time, and note when they succeed. */
async function watchClients(cluster: GuestCluster): Promise<void> {
  const hosts = cluster.others().map(({ name }) => cluster.network.addressOf(name));
  const loop = (file: string, kind: string, statement: string) => {
    const place = `host=${hosts.join()} user=shop dbname=postgres target_session_attrs=${kind}`;
    return `while [ -e /tmp/watching ]; do
      timeout 3 psql -XAtq "${place}" -c "${statement}" && date +%s%3N >>/tmp/${file}
      sleep 0.02
    done`;
  };
  await cluster.guest('c').type(`rm -f /tmp/reads /tmp/writes; touch /tmp/watching; cd /
    export PGPASSWORD=x PGCONNECT_TIMEOUT=1
    setsid bash -c '${loop('reads', 'any', 'select 1')}' >/dev/null 2>&1 </dev/null &
    setsid bash -c '${loop('writes', 'read-write', 'insert into deed values (1)')}' >/dev/null 2>&1 </dev/null &`);
}

/** Ends them. Returns the longest times in ms without an answer and without a confirmed row, and the confirmed rows. */
async function endClients(cluster: GuestCluster) {
  const client = cluster.guest('c');
  await client.type('rm /tmp/watching; sleep 1');
  const timesOf = async (file: string) =>
    (await client.type(`cat /tmp/${file}`)).trim().split('\n').map(Number);
  const longest = (times: readonly number[]) =>
    Math.max(...times.slice(1).map((time, index) => time - (times[index] ?? 0)));
  const writes = await timesOf('writes');
  return {
    reads: longest(await timesOf('reads')),
    writes: longest(writes),
    confirmed: writes.length,
  };
}
