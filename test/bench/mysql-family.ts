// Measures MariaDB and MySQL under koi: how long nobody can write after a fault, and whether a confirmed row is lost.
import type { Duration } from '@koi/lib/base/time';
import { DatabaseCluster } from '../databases/common/database-cluster.ts';
import { mysqlFamily } from '../databases/common/mysql-family.ts';
import { MARIADB, MYSQL, type ServerKind } from '../databases/mysql-family/server-kind.ts';
import { FAULTS, type Fault, playFault, resultsOf } from './database-faults.ts';
import { underKoi } from './faulty-servers.ts';
import type { Figure, Result } from './figure.ts';

export const mysqlFamilyFigures: readonly Figure[] = [MARIADB, MYSQL].flatMap((kind) =>
  FAULTS.map(
    (fault): Figure => ({
      name: `${kind.agent}-koi-${fault.name}`,
      measure: (rounds, note) => measure(kind, fault, rounds, note),
    }),
  ),
);

async function measure(
  kind: ServerKind,
  fault: Fault,
  rounds: number,
  note: (text: string) => void,
): Promise<readonly Result[]> {
  if (kind.missing !== undefined) {
    console.log(`${kind.name} is not measured: ${kind.missing}`);
    return [];
  }
  const cluster = new DatabaseCluster(mysqlFamily(kind), { store: false });
  try {
    await cluster.start();
    await cluster.startWriter();
    const gaps: Duration[] = [];
    for (let round = 0; round < rounds; round += 1) {
      const { master: primary } = await cluster.untilSettled();
      const [standby = ''] = cluster.koi.others(primary);
      const { network, writer } = cluster;
      const servers = underKoi(cluster);
      gaps.push(await playFault(fault, { network, servers, writer, primary, standby }));
      note(`${fault.what}: ${gaps.at(-1)?.toFixed(0)} ms without a confirmed row`);
    }
    const { length } = await cluster.lost();
    const what = `${fault.name}, confirmed rows that are lost`;
    const lost = { what, value: length, unit: '', bound: 0, remark: 'over all rounds' };
    return [...resultsOf(fault, gaps), lost].map((one) => ({
      ...one,
      what: `${kind.name}: ${one.what}`,
    }));
  } finally {
    await cluster.close();
  }
}
