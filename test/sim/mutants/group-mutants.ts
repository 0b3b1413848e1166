// Mutants that break the separation of service groups, each of which has its own master (M2, M3, M7, M13, M16).
import { editorOf, type Mutant } from './mutant.ts';

const CORE = 'services/elector/src/core';

const charter = editorOf(`${CORE}/choice/group-charter.ts`);
const leaderState = editorOf(`${CORE}/mastership/leader-state.ts`);
const commands = editorOf(`${CORE}/mastership/commands.ts`);
const assignments = editorOf(`${CORE}/mastership/assignments.ts`);
const moveRules = editorOf(`${CORE}/choice/move-rules.ts`);
const movedData = editorOf(`${CORE}/choice/moved-data.ts`);
const homeKeeper = editorOf(`${CORE}/mastership/home-keeper.ts`);
const serviceList = editorOf('services/runner/src/core/service/service-list.ts');
const admission = editorOf('services/runner/src/core/service/admission.ts');

const LETS_GO = 'return source.isMasterInformed() && !isOnMaster(service, source);';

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
  {
    name: 'a runner begins a service that its group was not given',
    rule: 'M16',
    edits: [admission('homes !== undefined && !homes.own.includes(name) && !mayContinue', 'false')],
    story: 'a-move-begins-on-the-standby',
    promise: 'one instance in all groups',
  },
  {
    name: 'a service moves while the old master still demotes it',
    rule: 'M16',
    edits: [moveRules(LETS_GO, 'return source.isMasterInformed();')],
    story: 'a-move-waits-for-a-slow-demote',
    promise: 'one instance in all groups',
  },
  {
    name: 'a service moves before the old master knows of it',
    rule: 'M16',
    edits: [moveRules(LETS_GO, 'return !isOnMaster(service, source);')],
    story: 'a-move-waits-until-the-old-master-knows',
    promise: 'one instance in all groups',
  },
  {
    name: 'a host that returns keeps a service that has moved',
    rule: 'M16',
    edits: [admission(' && !homes?.foreign.includes(name)', '')],
    story: 'a-move-waits-for-a-master-that-is-cut-off',
    promise: 'one instance in all groups',
  },
  {
    name: 'a group starts a service that another group of its host is stopping',
    rule: 'M16',
    edits: [admission('!isUsed && this.#usedElsewhere.includes(name)', 'false')],
    story: 'a-move-waits-for-the-stop-on-its-own-host',
    promise: { mustHold: 'r-d.web runs promote twice' },
  },
  {
    name: 'a database joins a master without an election',
    rule: 'M16',
    edits: [moveRules('!hasData(service, source) || target.role.master === undefined', 'true')],
    story: 'a-database-moves-with-its-set',
    promise: 'no confirmed commit is lost',
    cover: {
      argument:
        'The arrival counts as a promotion, so the master releases its epoch. Only the wait shows that it has.',
      edits: [assignments(', charter.promotedIn ?? 0', '')],
    },
  },
  {
    name: 'a database moves without its set',
    rule: 'M16',
    edits: [movedData('inSync: [...inSync, ...sets],', 'inSync,')],
    story: 'a-moved-database-waits-for-its-dead-primary',
    promise: 'no confirmed commit is lost',
  },
  {
    name: 'a primary is resumed although its database has run in another group',
    rule: 'M16',
    edits: [movedData('promotedIn: newestEpoch(charter) + 1,', '')],
    story: 'a-database-that-has-moved-is-not-resumed',
    promise: 'no confirmed commit is lost',
  },
  {
    name: 'a database moves without its reported positions',
    rule: 'M16',
    edits: [homeKeeper('rosters.learn(positions, charter);', '')],
    story: 'a-moved-database-notices-a-set-back-disk',
    promise: 'no confirmed commit is lost',
  },
  {
    name: 'a service moves although it may have been started by hand',
    rule: 'M16',
    edits: [serviceList('!mayRunByHand &&', '')],
    story: 'a-move-ends-a-start-by-hand',
    promise: 'one instance in all groups',
  },
];
