// Mutants of the choices that remove or replace a host's data: rewind or copy, remove or keep, and MySQL's relay log.
import { agent, type Edit, type Mutant } from './mutant.ts';

const REPAIR = 'postgresql/core/repair-rules.ts';
const STANDBY = 'postgresql/core/standby-rules.ts';
const OLD_DATA = 'postgresql/core/old-data-rules.ts';
const PROMOTION = 'mysql/core/promote-rules.ts';

const LOSS = 'no confirmed commit is lost';
const REPAIRED = "repaired data are the primary's";
const OWN_DATA = 'koi removes only its own data';

/** Takes a rule out of the table that a function asks. */
function without(file: string, table: string, rule: string): readonly Edit[] {
  const others = `${table}.filter(({ name }) => name !== '${rule}')`;
  return [agent(file)(`firstRule(${table},`, `firstRule(${others},`)];
}

export const REPAIR_MUTANTS: readonly Mutant[] = [
  {
    name: 'a timeline that was begun in maintenance counts in a seal',
    rule: 'D3',
    edits: [agent(STANDBY)('!server.hadTimelineAtStart', 'server.hadTimelineAtStart')],
    story: 'the-primary-dies-after-a-drill',
    promise: LOSS,
  },
  {
    name: 'a standby that ignores reloads keeps its source',
    rule: 'A8',
    edits: [agent(STANDBY)('!server.keepsOldSource ||', "server.kind === 'standby' ||")],
    story: 'two-timelines-begin-together',
    promise: LOSS,
  },
  {
    name: 'mixed data are rewound',
    rule: 'A7',
    edits: without(REPAIR, 'REPAIR_RULES', 'copy-unusable-data'),
    story: 'the-agent-dies-in-a-rewind',
    promise: REPAIRED,
  },
  {
    name: 'a promotion without a checkpoint is left to pg_rewind',
    rule: 'A7',
    edits: without(REPAIR, 'REPAIR_RULES', 'copy-after-an-unfinished-promotion'),
    story: 'a-primary-dies-before-its-first-checkpoint',
    promise: REPAIRED,
  },
  {
    name: 'two timelines with one number are left to pg_rewind',
    rule: 'A7',
    edits: without(REPAIR, 'REPAIR_RULES', 'copy-a-reused-timeline'),
    story: 'a-timeline-gets-its-number-twice',
    promise: REPAIRED,
  },
  {
    name: 'a timeline is known by its number alone',
    rule: 'A7',
    edits: [agent('postgresql/core/wal-names.ts')(' || fork.offset !== theirs.offset', '')],
    story: 'a-standby-follows-a-promotion-by-hand',
    promise: REPAIRED,
  },
  {
    name: 'data that cannot be rewound count as rewound',
    rule: 'A7',
    edits: [agent(REPAIR)("finding === 'needless' ?", "finding !== 'possible' ?")],
    story: 'a-rewind-is-impossible',
    promise: REPAIRED,
  },
  {
    name: 'a rewind starts although its dry run has lost the master',
    rule: 'A7',
    edits: without(REPAIR, 'REPAIR_RULES', 'keep-the-data-without-a-master'),
    story: 'the-master-dies-before-a-rewind',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'a rewind removes foreign files',
    rule: 'A7',
    edits: without(REPAIR, 'REPAIR_RULES', 'keep-foreign-files'),
    story: 'a-rewind-would-remove-foreign-files',
    promise: OWN_DATA,
  },
  {
    name: 'a rewind that has failed counts',
    rule: 'A7',
    edits: without(REPAIR, 'REPAIR_RULES', 'copy-after-a-failed-rewind'),
    story: 'a-rewind-fails',
    promise: REPAIRED,
  },
  {
    name: 'a copy removes data from before koi',
    rule: 'A7',
    edits: without(OLD_DATA, 'OLD_DATA_RULES', 'keep-data-from-before-koi'),
    story: 'a-standby-gets-other-data',
    promise: OWN_DATA,
  },
  {
    name: "a copy replaces a user's files of the same names",
    rule: 'A7',
    edits: without(OLD_DATA, 'OLD_DATA_RULES', 'keep-files-of-another-configuration'),
    story: 'a-standby-loses-its-files',
    promise: OWN_DATA,
  },
  {
    name: 'a promotion deletes a relay log that is being executed',
    rule: 'A7',
    edits: without(PROMOTION, 'PROMOTION_RULES', 'still-executing'),
    story: 'a-mysql-standby-needs-time-for-its-relay-log',
    promise: LOSS,
  },
  {
    name: 'a promotion deletes a relay log that cannot be executed',
    rule: 'A7',
    edits: without(PROMOTION, 'PROMOTION_RULES', 'keep-the-rest'),
    story: 'a-mysql-standby-cannot-execute-its-relay-log',
    promise: LOSS,
  },
];
