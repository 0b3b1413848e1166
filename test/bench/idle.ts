// Measures what an idle host costs: with nothing to manage and with a script that runs each second, under koi and under
// Pacemaker, and with PostgreSQL, under koi and under Patroni. The CPU time includes PostgreSQL's.
import type { TestNetwork } from '../daemons/cluster/test-network.ts';
import { type Figure, median, type Result } from './figure.ts';
import {
  EACH_SECOND,
  idleSubjectOf,
  MEMORY_MAX,
  measureIdle,
  openKoi,
  POSTGRESQL_HOST_MAX,
  type Subject,
  writeService,
} from './idle-hosts.ts';
import { missingPacemaker, openPacemaker } from './pacemaker.ts';
import { koiPostgres, koiPostgresPatient, koiPostgresVirtual } from './postgresql/koi-postgres.ts';
import { koiRelease } from './postgresql/koi-release.ts';
import type { PostgresManager } from './postgresql/managed-postgres.ts';
import { patroni } from './postgresql/patroni.ts';

interface Candidate extends Subject {
  /** Why it cannot run on this machine. */
  readonly missing?: string | undefined;
}

function withPacemaker(name: string, isScripted: boolean): Candidate {
  const open = (network: TestNetwork) => openPacemaker(network, isScripted);
  return { name, missing: missingPacemaker, open };
}

function withPostgres(name: string, manager: PostgresManager): Candidate {
  return { ...idleSubjectOf(manager), name, missing: manager.missing };
}

// The first one waits until no other test cluster runs on this machine.
const SUBJECTS: readonly Candidate[] = [
  withPostgres('koi, PostgreSQL', koiPostgres),
  withPostgres(`${koiRelease.name}, PostgreSQL`, koiRelease),
  withPostgres('koi with virtual times, PostgreSQL', koiPostgresVirtual),
  withPostgres('koi with patient times, PostgreSQL', koiPostgresPatient),
  { name: 'koi', open: (network) => openKoi({ network }) },
  {
    name: 'koi, one scripted service',
    open: (network) => openKoi({ network, addServices: (_, to) => writeService(to, EACH_SECOND) }),
  },
  withPostgres('Patroni with etcd, PostgreSQL', patroni),
  withPacemaker('Pacemaker', false),
  withPacemaker('Pacemaker, one scripted resource', true),
];

export const idleFigure: Figure = {
  name: 'idle',
  rounds: 1,
  async measure(rounds, note) {
    for (const { name, missing } of SUBJECTS) {
      if (missing !== undefined) console.log(`  idle: ${name} is not measured: ${missing}`);
    }
    const subjects = SUBJECTS.filter(({ missing }) => missing === undefined);
    const found = await measureIdle(subjects, rounds);
    const table = new Map(
      subjects.map(({ name }, at) => {
        const cpu = median(found.map((round) => round[at]?.cpu ?? 0));
        const memory = median(found.map((round) => round[at]?.memory ?? 0));
        note(`${name}: ${cpu.toFixed(2)} s CPU a minute, ${memory.toFixed(0)} MB`);
        return [name, { cpu, memory }];
      }),
    );
    return resultsOf(table);
  },
};

function resultsOf(
  table: ReadonlyMap<string, { readonly cpu: number; readonly memory: number }>,
): readonly Result[] {
  return [...table].flatMap(([name, { cpu, memory }]) => {
    const isOurs = name.startsWith('koi');
    const memoryMax = name.endsWith('PostgreSQL') ? POSTGRESQL_HOST_MAX.memory : MEMORY_MAX;
    // `last-release` and `postgresql-release-idle` have the bounds on CPU time.
    const bound = Number.POSITIVE_INFINITY;
    const what = `${name}: the dearest idle host`;
    return [
      { what: `${what}, CPU a minute`, value: cpu, unit: 's', bound, remark: '' },
      {
        what: `${what}, memory without PostgreSQL`,
        value: memory,
        unit: 'MB',
        bound: isOurs ? memoryMax : Number.POSITIVE_INFINITY,
        remark: '',
      },
    ];
  });
}
