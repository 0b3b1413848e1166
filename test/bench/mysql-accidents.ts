// Random accidents of MariaDB and MySQL under koi while clients write: in each round an administrator does something,
// and then a host or a server fails. Afterwards all hosts must be in sync again, each with every confirmed row.
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { DatabaseCluster, HOSTS } from '../databases/common/database-cluster.ts';
import { type MysqlServers, mysqlFamily } from '../databases/common/mysql-family.ts';
import { MARIADB, MYSQL, type ServerKind } from '../databases/mysql-family/server-kind.ts';
import { Random } from '../sim/simulation/random.ts';
import { FAULTS, playFault } from './database-faults.ts';
import { underKoi } from './faulty-servers.ts';
import type { Figure, Result } from './figure.ts';

/** koi needs up to a second to notice an act, and more on a busy machine. */
const NOTICED_WITHIN: Duration = 2_500;

const MINUTE: Duration = 60_000;

interface Scene {
  readonly cluster: DatabaseCluster<MysqlServers>;
  readonly kind: ServerKind;
  readonly primary: string;
  readonly standby: string;
  readonly random: Random;
}

/** The accident may end it, so its result does not matter. */
function type({ cluster }: Scene, host: string, statement: string): void {
  const [command = '', ...words] = cluster.servers.files.clientOf(host, statement);
  spawn(command, words, { stdio: 'ignore' });
}

const ACTS: Readonly<Record<string, (scene: Scene) => void>> = {
  nothing: () => {},
  'a dump locks a standby': (scene) =>
    type(scene, scene.standby, 'lock tables shop.request read; do sleep(12)'),
  'a backup stops the SQL thread': (scene) => {
    const { replica } = scene.kind;
    type(scene, scene.standby, `stop ${replica} sql_thread; do sleep(6); start ${replica}`);
  },
  'replication is stopped': (scene) => type(scene, scene.standby, `stop ${scene.kind.replica}`),
  'FLUSH PRIVILEGES everywhere': (scene) => {
    for (const host of HOSTS) type(scene, host, 'flush privileges');
  },
  'a short timeout': (scene) =>
    type(scene, scene.primary, `set global rpl_semi_sync_${scene.kind.source}_timeout = 100`),
  'semi-sync is turned off': (scene) =>
    type(scene, scene.primary, `set global rpl_semi_sync_${scene.kind.source}_enabled = 0`),
  'a table is altered': (scene) => type(scene, scene.primary, 'alter table shop.request force'),
  'logs are rotated': (scene) => type(scene, scene.primary, 'flush logs'),
  'a new password': ({ cluster, random }) =>
    writeFileSync(
      join(cluster.servers.files.folder, 'password'),
      `secret-${random.whole(0, 1e6)}\n`,
    ),
};

/** Resolves with what has happened. */
async function strike(scene: Scene): Promise<string> {
  const { cluster, primary, standby, random } = scene;
  const { network, writer } = cluster;
  const servers = underKoi(cluster);
  const fault = random.chance(0.7) ? random.pick(FAULTS) : undefined;
  if (fault !== undefined) {
    // koi refuses a switchover to a host that is not ready.
    const gap = await playFault(fault, { network, servers, writer, primary, standby }).catch(
      (error) =>
        fault.name === 'switchover' && error?.reason === 'RUNNER_NOT_ELECTABLE'
          ? undefined
          : Promise.reject(error),
    );
    return `${fault.what}: ${gap === undefined ? 'refused' : `${gap.toFixed(0)} ms without a confirmed row`}`;
  }
  const victims = random.oneOf<readonly string[]>([standby], [standby, primary], HOSTS);
  for (const host of victims) cluster.killServer(host);
  await sleep(NOTICED_WITHIN);
  return `${victims.length} of the servers are killed`;
}

async function measure(
  kind: ServerKind,
  minutes: number,
  note: (text: string) => void,
): Promise<readonly Result[]> {
  if (kind.missing !== undefined) {
    console.log(`${kind.name} is not measured: ${kind.missing}`);
    return [];
  }
  const seed = Number(process.env['KOI_SEED'] ?? 1);
  const random = new Random(seed, 'accidents');
  const cluster = new DatabaseCluster(mysqlFamily(kind), { store: false });
  const [lost, began] = [new Set<number>(), performance.now()];
  let rounds = 0;
  try {
    await cluster.start();
    await cluster.startWriter();
    for (let minute = 1; minute <= minutes; minute += 1) {
      const events: string[] = [];
      for (; performance.now() < began + minute * MINUTE; rounds += 1) {
        const { master: primary } = await cluster.untilSettled();
        const scene = {
          cluster,
          kind,
          primary,
          standby: random.pick(cluster.koi.others(primary)) ?? '',
          random,
        };
        const act = random.pick(Object.keys(ACTS)) ?? '';
        ACTS[act]?.(scene);
        await sleep(NOTICED_WITHIN + random.between(0, 2_000));
        events.push(`${act}, then ${await strike(scene)}`);
        for (const { row } of await cluster.lost()) lost.add(row);
      }
      note(`${lost.size} rows are lost. ${events.join('; ')}`);
    }
    const remark = `of ${cluster.writer.confirmed.length}, in ${rounds} accidents with seed ${seed}`;
    return [
      {
        what: `${kind.name}: confirmed rows that a host lacks`,
        value: lost.size,
        unit: '',
        bound: 0,
        remark,
      },
    ];
  } finally {
    await cluster.close();
  }
}

export const mysqlAccidentFigures: readonly Figure[] = [MARIADB, MYSQL].map((kind) => ({
  name: `${kind.agent}-accidents`,
  rounds: 10,
  minutes: true,
  measure: (minutes, note) => measure(kind, minutes, note),
}));
