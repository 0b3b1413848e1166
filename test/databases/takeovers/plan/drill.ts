// Draws a drill: an administrator's work by hand on a PostgreSQL server. ../site/drilled-server.ts does its steps.
import type { Random } from '../../../sim/simulation/random.ts';

export type DrillStep =
  | 'back-up'
  | 'promote'
  | 'write'
  | 'stop'
  | 'crash'
  | 'start'
  | 'rewind'
  | 'empty-wal'
  | 'restore'
  | 'add-signal'
  | 'remove-signal';

/** How koi is kept away meanwhile: by maintenance, by `koi-admin stop HOST`, or not at all. */
export type Shelter = 'maintenance' | 'stopped' | 'none';

interface Work {
  readonly steps: readonly DrillStep[];
  /** Default: `SHELTERS`. */
  readonly shelters?: readonly Shelter[];
  readonly isOnPrimary?: boolean;
}

/** Without a shelter, koi would start a server while the administrator changes its files. */
const SHELTERS: readonly Shelter[] = ['maintenance', 'maintenance', 'maintenance', 'stopped'];

const TRIAL = ['promote', 'write', 'stop'] as const;
const RESTORE = ['empty-wal', 'restore', 'add-signal'] as const;

const WORKS = {
  'promote-and-rewind': { steps: [...TRIAL, 'rewind', 'add-signal'] },
  promote: { steps: ['promote', 'write'], shelters: ['maintenance', 'none'] },
  'promote-and-forget-the-rewind': { steps: [...TRIAL, 'add-signal'] },
  'promote-and-restore-over-its-wal': { steps: ['back-up', ...TRIAL, 'restore', 'add-signal'] },
  restore: { steps: ['back-up', 'stop', ...RESTORE] },
  'restore-promote-and-rewind': {
    steps: ['back-up', 'stop', ...RESTORE, 'start', ...TRIAL, 'rewind', 'add-signal'],
  },
  // Its own writes are then on the primary's timeline.
  'start-as-a-primary': {
    steps: ['stop', 'remove-signal', 'start', 'write', 'stop', 'add-signal'],
  },
  'crash-the-standby': { steps: ['crash'] },
  'stop-the-primary': { steps: ['stop'], shelters: ['maintenance'], isOnPrimary: true },
} as const satisfies Record<string, Work>;

export type WorkName = keyof typeof WORKS;
export const WORK_NAMES = Object.keys(WORKS) as readonly WorkName[];

export interface Drill {
  readonly work: WorkName;
  readonly isOnPrimary: boolean;
  readonly shelter: Shelter;
  readonly steps: readonly DrillStep[];
  /** An outage of the switch lets the primary keep its timeline in a new epoch, so the two numbers differ. */
  readonly followsOutage: boolean;
  /** Whether the failure comes before koi has had the time to repair anything. */
  readonly isSudden: boolean;
}

/** The kinds of work take turns. Their number is odd, so each comes with and without an outage in two rounds. */
export function drawDrill(number: number, random: Random): Drill {
  const work = WORK_NAMES[(number - 1) % WORK_NAMES.length] ?? 'promote';
  const { steps, shelters = SHELTERS, isOnPrimary = false }: Work = WORKS[work];
  const shelter = random.pick(shelters) ?? 'maintenance';
  const first = shelter === 'stopped' ? (['start'] as const) : [];
  const last = work !== 'promote' && random.chance(0.7) ? (['start'] as const) : [];
  return {
    work,
    isOnPrimary,
    shelter,
    steps: [...first, ...steps, ...last],
    followsOutage: number % 2 === 1,
    isSudden: random.chance(0.25),
  };
}

export function describeDrill({ work, shelter, steps, followsOutage, isSudden }: Drill): string {
  const how = { maintenance: 'in maintenance', stopped: 'on a stopped host', none: 'under koi' };
  return [
    ...(followsOutage ? ['after an outage'] : []),
    `${work} ${how[shelter]}`,
    ...(steps.at(-1) === 'start' ? ['started by hand'] : []),
    ...(isSudden ? ['no time to settle'] : []),
  ].join(', ');
}
