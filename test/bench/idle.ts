// Measures what an idle host costs: with nothing to manage and with a script that runs each second, under koi and under
// Pacemaker, and with PostgreSQL, under koi and under Patroni. The CPU time includes PostgreSQL's.
import type { TestNetwork } from '../daemons/cluster/test-network.ts';
import { type Figure, median, type Result } from './figure.ts';
import {
  EACH_SECOND,
  type IdleCost,
  idleSubjectOf,
  MEMORY_MAX,
  measureIdle,
  openKoi,
  POSTGRESQL_MEMORY_MAX,
  type Subject,
  writeService,
} from './idle-hosts.ts';
import { missingPacemaker, openPacemaker } from './pacemaker.ts';
import { koiPostgres, koiPostgresPatient, koiPostgresVirtual } from './postgresql/koi-postgres.ts';
import { koiReleaseVirtual } from './postgresql/koi-release.ts';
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

function withPostgres(name: string, manager: PostgresManager, isOnLeader = true): Candidate {
  return { ...idleSubjectOf(manager, isOnLeader), name, missing: manager.missing };
}

/** The most CPU time with `virtual`, in percent of the last release's. */
const VIRTUAL_SHARE_MAX = 75;

type Costs = ReadonlyMap<Candidate, Pick<IdleCost, 'cpu' | 'memory'>>;

const VIRTUAL = withPostgres('koi with virtual times, PostgreSQL', koiPostgresVirtual);
const RELEASED = withPostgres(`${koiReleaseVirtual.name}, PostgreSQL`, koiReleaseVirtual);

function againstRelease(costs: Costs): readonly Result[] {
  const [present, released] = [costs.get(VIRTUAL), costs.get(RELEASED)];
  if (present === undefined || released === undefined) return [];
  const what = `${VIRTUAL.name}: CPU time against the last release`;
  const value = (100 * present.cpu) / released.cpu;
  return [{ what, value, unit: '%', bound: VIRTUAL_SHARE_MAX, remark: '' }];
}

function resultsOf(costs: Costs): readonly Result[] {
  return [...costs].flatMap(([{ name }, { cpu, memory }]) => {
    const none = Number.POSITIVE_INFINITY;
    const memoryMax = name.endsWith('PostgreSQL') ? POSTGRESQL_MEMORY_MAX : MEMORY_MAX;
    const what = `${name}: the dearest idle host`;
    return [
      { what: `${what}, CPU a minute`, value: cpu, unit: 's', bound: none, remark: '' },
      {
        what: `${what}, memory without PostgreSQL`,
        value: memory,
        unit: 'MB',
        bound: name.startsWith('koi') ? memoryMax : none,
        remark: '',
      },
    ];
  });
}

/** The first candidate waits until no other test cluster runs on this machine. */
function idleFigure(name: string, candidates: readonly Candidate[]): Figure {
  return {
    name: `idle-${name}`,
    rounds: 3,
    async measure(rounds, note) {
      for (const { name, missing } of candidates) {
        if (missing !== undefined) console.log(`  idle: ${name} is not measured: ${missing}`);
      }
      const subjects = candidates.filter(({ missing }) => missing === undefined);
      const found = await measureIdle(subjects, rounds);
      const costs: Costs = new Map(
        subjects.map((subject, at) => {
          const times = found.map((round) => round[at]?.cpu ?? 0);
          const memory = median(found.map((round) => round[at]?.memory ?? 0));
          const each = times.map((time) => time.toFixed(2)).join(', ');
          note(`${subject.name}: ${each} s CPU a minute, ${memory.toFixed(0)} MB`);
          return [subject, { cpu: median(times), memory }];
        }),
      );
      return [...resultsOf(costs), ...againstRelease(costs)];
    },
  };
}

export const idleFigures: readonly Figure[] = [
  idleFigure('postgresql', [
    VIRTUAL,
    withPostgres(
      'koi with virtual times and another leader, PostgreSQL',
      koiPostgresVirtual,
      false,
    ),
    withPostgres('koi with patient times, PostgreSQL', koiPostgresPatient),
    withPostgres('koi, PostgreSQL', koiPostgres),
    RELEASED,
    withPostgres('Patroni with etcd, PostgreSQL', patroni),
  ]),
  idleFigure('scripts', [
    { name: 'koi', open: (network) => openKoi({ network }) },
    {
      name: 'koi, one scripted service',
      open: (network) =>
        openKoi({ network, addServices: (_, to) => writeService(to, EACH_SECOND) }),
    },
    withPacemaker('Pacemaker', false),
    withPacemaker('Pacemaker, one scripted resource', true),
  ]),
];
