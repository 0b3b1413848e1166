// The rules of the agent `files`. None of them fails a call, since that would take the host's database down (R6).
import { deepEqual } from '@koi/lib/base/deep-equal';
import { compareServiceData } from '@koi/lib/protocol/service-data';
import type { Decisions } from '../../core/decisions.ts';
import { callFactsOf, withOutcome } from '../../core/facts/call-memory.ts';
import { whyNotFirst } from '../../core/rules/first-host.ts';
import { end, once } from '../../core/rules/rule-moves.ts';
import { firstRule, type Tables } from '../../core/rules/rule-table.ts';
import { BEFORE_DEMOTE_RULES, DEMOTE_RULES, type FilesRule } from './handover-rules.ts';
import { isMasterIn } from './mark.ts';
import { masterReports, positionOf, standbyReports } from './reports.ts';
import type {
  Directory,
  FilesMemory,
  FilesSituation,
  FilesSnapshot,
  FilesStep,
} from './snapshot.ts';
import { incompleteOf, tokensIn, whyIncomplete } from './value.ts';

/** Whether this host has finished its promotion, and has not been demoted. */
function isMaster({ invocation, mark }: FilesSituation): boolean {
  return invocation.isPromoted && isMasterIn(mark, invocation.epoch);
}

/** Returns the step that makes the next of these directories the cluster's. Other hosts' copies stay complete. */
function adoptNext(situation: FilesSituation, directories: readonly Directory[]) {
  const tokens = tokensIn(situation.invocation.value);
  return directories
    .filter(({ refusal, exists }) => exists && refusal === undefined)
    .map(({ path, key }) => {
      const step = { kind: 'adopt', path, token: tokens.get(key) } as const;
      return once(situation, step, `${path} will be copied from this host to the other hosts`);
    })
    .find((move) => move !== undefined);
}

function adoptIncomplete(situation: FilesSituation) {
  return adoptNext(situation, incompleteOf(situation.directories, situation.invocation.value));
}

/** Whether an administrator has typed `promote --accept-loss` for this promotion. */
function isLossAccepted(situation: FilesSituation): boolean {
  const { needed, invocation } = situation;
  return needed?.data === '0' && needed.host === invocation.host && !isMaster(situation);
}

/** Makes a rule that declines a promotion if `why` has a reason, unless it is repeated or accepts a loss. */
function objection(
  name: string,
  about: string,
  why: (situation: FilesSituation) => string | undefined,
): FilesRule {
  const move = (situation: FilesSituation) => {
    const text = isMaster(situation) || isLossAccepted(situation) ? undefined : why(situation);
    return text === undefined ? undefined : end('declined', text);
  };
  return { name, about, move };
}

const SERVE: FilesRule = {
  name: 'serve',
  about: 'A master lets the standbys copy.',
  move: (situation) => {
    const { role, invocation } = situation;
    if (role.kind === 'serving' && role.epoch === invocation.epoch) return undefined;
    const isDue = invocation.action === 'promote' || isMaster(situation);
    return isDue ? once(situation, { kind: 'serve' }) : undefined;
  },
};

const FOLLOW: FilesRule = {
  name: 'follow-the-master',
  about: 'A standby copies from the present master, and from nobody if there is none.',
  move: (situation) => {
    const { role } = situation;
    const { master, value, isPromoted } = situation.invocation;
    if (master === undefined || value === '' || isPromoted)
      return role.kind === 'idle' ? undefined : once(situation, { kind: 'rest' });
    if (role.kind === 'following' && deepEqual([role.master, role.value], [master, value]))
      return undefined;
    return once(situation, { kind: 'follow', master, value });
  },
};

const DONE: FilesRule = {
  name: 'done',
  about: 'The call succeeds.',
  move: ({ memory }) =>
    end('ok', memory.outcomes.find(({ failure }) => failure)?.failure, { asksStatus: true }),
};

const LACKS_LAST_FILES = objection(
  'lacks-last-files',
  'After a planned demotion, a host without the last files declines once.',
  (situation) => {
    const { needed, memory, invocation } = situation;
    // A second attempt in the same epoch means that no other host can take over (F9).
    if (needed === undefined || memory.declinedIn === invocation.epoch) return undefined;
    const hasAll = compareServiceData(positionOf(situation), needed.data) >= 0;
    return hasAll ? undefined : `it does not have the latest files from ${needed.host}`;
  },
);

const PROMOTE_RULES: readonly FilesRule[] = [
  {
    name: 'end-the-copy',
    about: 'Copying ends first.',
    move: (situation) => once(situation, { kind: 'rest' }),
  },
  objection(
    'not-first-host',
    'Before the first master, only first-host accepts.',
    ({ invocation }) => (invocation.firstHost === '' ? undefined : whyNotFirst(invocation)),
  ),
  objection('incomplete', 'A host without a complete copy declines.', (situation) =>
    whyIncomplete(situation.directories, situation.invocation.value),
  ),
  LACKS_LAST_FILES,
  {
    name: 'accept-loss',
    about: "After an accepted loss, this host's files count as complete.",
    move: (situation) => (isLossAccepted(situation) ? adoptIncomplete(situation) : undefined),
  },
  SERVE,
  DONE,
];

const STATUS_RULES: readonly FilesRule[] = [
  {
    name: 'not-started',
    about: 'The service is stopped.',
    move: ({ isStarted }) => (isStarted ? undefined : end('stopped')),
  },
  SERVE,
  {
    name: 'accept',
    about:
      "On request, the master's files count as complete, and a standby copies without its mount.",
    move: (situation) => {
      if (!situation.isAccepted) return undefined;
      const adoption = isMaster(situation) ? adoptIncomplete(situation) : undefined;
      return adoption ?? once(situation, { kind: 'accept' });
    },
  },
  {
    name: 'adopt',
    about: "A new directory of the master becomes the cluster's, once koi has read it.",
    move: (situation) => {
      const tokens = tokensIn(situation.invocation.value);
      const fresh = situation.directories.filter(
        ({ key, token, files }) => !tokens.has(key) && token === '' && files !== undefined,
      );
      return isMaster(situation) ? adoptNext(situation, fresh) : undefined;
    },
  },
  {
    name: 'serves',
    about: 'The master reports the standbys that have a complete copy.',
    move: (situation) => {
      const { role } = situation;
      if (!isMaster(situation) || role.kind !== 'serving') return undefined;
      return end('promoted', undefined, masterReports(situation, role));
    },
  },
  FOLLOW,
  {
    name: 'no-complete-copy',
    about: 'While there is a master, a standby without a complete copy is not ready.',
    move: (situation) => {
      const { master, value, isSealing } = situation.invocation;
      if (master === undefined || isSealing || value === '' || positionOf(situation) !== '0')
        return undefined;
      return end('live', undefined, standbyReports(situation));
    },
  },
  {
    name: 'standby',
    about: 'Otherwise its position decides whether it can take over.',
    move: (situation) => end('standby', undefined, standbyReports(situation)),
  },
];

const TABLES: Tables<FilesSituation, FilesStep> = {
  start: [
    {
      name: 'start',
      about: 'The agent watches the directories.',
      move: (situation) => once(situation, { kind: 'start' }),
    },
    DONE,
  ],
  status: STATUS_RULES,
  promote: PROMOTE_RULES,
  'master-changed': [FOLLOW, DONE],
  'before-demote': [SERVE, ...BEFORE_DEMOTE_RULES],
  demote: [SERVE, ...DEMOTE_RULES],
  stop: [
    {
      name: 'stop',
      about: 'Copying ends.',
      move: (situation) => once(situation, { kind: 'stop' }),
    },
    DONE,
  ],
};

export const FILES_DECISIONS: Decisions<FilesSnapshot, FilesStep, object, FilesMemory> = {
  tables: TABLES,
  noMemory: { startedAt: 0, outcomes: [] },
  decide(snapshot, invocation, memory, now) {
    const { action, epoch } = invocation;
    const situation = { ...snapshot, ...callFactsOf(invocation, memory, now) };
    const { rule, move } = firstRule(TABLES[action] ?? [DONE], situation);
    const isPrepared = action === 'before-demote' && move.kind === 'end' && move.ending === 'ok';
    const news = {
      ...((action === 'before-demote' || action === 'promote') && {
        prepared: isPrepared ? snapshot.successor : undefined,
      }),
      ...(rule === LACKS_LAST_FILES.name && { declinedIn: epoch }),
    };
    return { rule, move, memory: { ...memory, ...news } };
  },
  withOutcome,
  hasServer: ({ isStarted }) => isStarted,
  mayTakeWrites: () => false,
  hasJob: () => false,
  isReported: () => false,
};
