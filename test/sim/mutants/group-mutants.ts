// Mutants that break the separation of service groups, each of which has its own master (M2, M3, M7).
import { editorOf, type Mutant } from './mutant.ts';

const CORE = 'services/elector/src/core';

const charter = editorOf(`${CORE}/choice/group-charter.ts`);
const leaderState = editorOf(`${CORE}/mastership/leader-state.ts`);
const commands = editorOf(`${CORE}/mastership/commands.ts`);

export const GROUP_MUTANTS: readonly Mutant[] = [
  {
    name: 'a new leader counts out the earlier master of a group without the residue',
    rule: 'M2',
    edits: [
      leaderState(
        'assumedLease: new AssumedLease(options.times, residue, startedAt),',
        'assumedLease: new AssumedLease(options.times, isMain ? residue : -3_000, startedAt),',
      ),
    ],
    story: 'residue-protects-every-group',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a group changes the last committed charter instead of the newest',
    rule: '2',
    edits: [
      charter(
        'whole.propose(wholeChange(whole.draft, group, change), now, (charter, then) =>',
        'whole.propose(wholeChange(whole.committed ?? whole.draft, group, change), now, (charter, then) =>',
      ),
    ],
    story: 'two-orders-for-a-group-at-once',
    promise: { mustHold: 'r-e.web is standby at the end' },
  },
  {
    name: 'each group counts its own epochs, and starts again if it was forgotten',
    rule: 'M3',
    edits: [charter('groupEpoch: Math.max(whole.groupEpoch ?? 0, epoch),', 'groupEpoch: epoch,')],
    story: 'a-forgotten-group-returns',
    promise: 'only committed epochs are released',
  },
  {
    name: 'confirm-down counts for every group of a host',
    rule: 'M13',
    edits: [commands("'recover', 'forget']", "'recover', 'forget', 'confirm-down']")],
    story: 'confirm-down-leaves-a-running-group-alone',
    promise: 'at most one promoted runner',
  },
];
