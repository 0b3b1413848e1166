// Tests the rules that rewind, copy or remove something: each row has facts, and the rule that decides with its move.
import test from 'ava';
import { firstRule, type NamedRule } from '../../core/rules/rule-table.ts';
import { BACKUP_RULES, type BackupFacts, type BackupMove, decideBackup } from './backup-rules.ts';
import { OLD_DATA_RULES, type OldDataFacts, type OldDataMove } from './old-data-rules.ts';
import { REPAIR_RULES, type RepairFacts, type RepairMove } from './repair-rules.ts';
import {
  lostSlotsWarning,
  SLOT_RULES,
  type SlotFacts,
  type SlotMove,
  uncopiedSlotWarning,
  unusedSlotWarnings,
} from './slot-rules.ts';

type Row<Facts, Move> = readonly [changes: Partial<Facts>, rule: string, move: Move];

function testTable<Facts, Move>(
  title: string,
  rules: readonly NamedRule<Facts, Move>[],
  usual: NoInfer<Facts>,
  rows: readonly Row<NoInfer<Facts>, NoInfer<Move>>[],
): void {
  test(title, (t) => {
    for (const [changes, rule, move] of rows)
      t.deepEqual(
        firstRule(rules, { ...usual, ...changes }),
        { rule, move },
        JSON.stringify(changes),
      );
    const idle = rules.filter(({ name }) => !rows.some(([, rule]) => rule === name));
    t.deepEqual(idle, [], 'each rule decides a row');
  });
}

const COPY = { kind: 'copy' } as const;
const POSSIBLE = { finding: 'possible', errors: '' } as const;

testTable<RepairFacts, RepairMove>(
  'diverged data are rewound if that is safe, and copied only on evidence',
  REPAIR_RULES,
  { state: 'diverged', isPromotionUnfinished: false, isTimelineReused: false },
  [
    [{ state: 'none' }, 'copy-unusable-data', COPY],
    [{ state: 'broken' }, 'copy-unusable-data', COPY],
    [{ isPromotionUnfinished: true }, 'copy-after-an-unfinished-promotion', COPY],
    [{ isTimelineReused: true }, 'copy-a-reused-timeline', COPY],
    [{}, 'try-the-rewind', { kind: 'try-rewind' }],
    [{ trial: { finding: 'needless', errors: '' } }, 'nothing-to-rewind', { kind: 'accept' }],
    [
      { trial: { finding: 'master-lost', errors: 'no connection' } },
      'keep-the-data-without-a-master',
      { kind: 'give-up', why: 'no connection' },
    ],
    [
      { trial: { finding: 'impossible', errors: 'no WAL' } },
      'copy-what-cannot-be-rewound',
      { ...COPY, why: 'no WAL' },
    ],
    [
      { trial: { ...POSSIBLE, obstacle: { text: 'a dump', allowsCopy: true } } },
      'keep-foreign-files',
      { ...COPY, why: 'a dump' },
    ],
    [
      { trial: { ...POSSIBLE, obstacle: { text: 'a mount point', allowsCopy: false } } },
      'keep-foreign-files',
      { kind: 'give-up', why: 'a mount point' },
    ],
    [
      { trial: { ...POSSIBLE, shortage: 'a full disk' } },
      'wait-for-room',
      { kind: 'give-up', why: 'a full disk' },
    ],
    [{ trial: POSSIBLE }, 'rewind', { kind: 'rewind' }],
    [
      { trial: POSSIBLE, rewind: { succeeded: false, errors: 'no room' } },
      'copy-after-a-failed-rewind',
      { ...COPY, why: 'no room' },
    ],
    [{ trial: POSSIBLE, rewind: { succeeded: true, errors: '' } }, 'rewound', { kind: 'accept' }],
  ],
);

testTable<OldDataFacts, OldDataMove>(
  "a copy removes only old data that have koi's mark",
  OLD_DATA_RULES,
  { state: 'broken', hasOwnConfiguration: true },
  [
    [{ state: 'none' }, 'keep-data-from-before-koi', 'keep-all'],
    [{ state: 'none', hasOwnConfiguration: false }, 'keep-data-from-before-koi', 'keep-all'],
    [{ hasOwnConfiguration: false }, 'keep-files-of-another-configuration', 'keep-displaced'],
    [{}, 'remove-the-old-data', 'remove'],
    [{ state: 'diverged' }, 'remove-the-old-data', 'remove'],
  ],
);

testTable<BackupFacts, BackupMove>(
  'a restored backup is kept only if it reaches the primary',
  BACKUP_RULES,
  { hasEnded: false, hasForked: false, isStreaming: false, stillFor: 0, runsRestoreCommand: false },
  [
    [{ hasEnded: true, isStreaming: true }, 'remove-a-backup-whose-server-ends', 'remove'],
    [{ hasForked: true, isStreaming: true }, 'remove-a-backup-beyond-a-fork', 'remove'],
    [{ isStreaming: true, stillFor: 40_000 }, 'keep-a-backup-that-follows', 'keep'],
    [{ stillFor: 30_000 }, 'replay-the-backup', 'wait'],
    [{ stillFor: 30_001 }, 'remove-a-backup-that-stands-still', 'remove'],
    [{ stillFor: 300_000, runsRestoreCommand: true }, 'replay-the-backup', 'wait'],
    [
      { stillFor: 300_001, runsRestoreCommand: true },
      'remove-a-backup-that-stands-still',
      'remove',
    ],
  ],
);

const SLOT = { name: 'koi_db_1', isActive: false, isPhysical: true, isSynced: false };
const SPARE = { standing: [], formerFollowers: ['DB-1'] };

testTable<SlotFacts, SlotMove>(
  "koi drops only unused slots: an old primary's, and its own for other hosts",
  SLOT_RULES,
  { slot: SLOT, standing: undefined, formerFollowers: [] },
  [
    [{ ...SPARE, slot: { ...SLOT, isActive: true } }, 'keep-a-slot-in-use', 'keep'],
    [{ ...SPARE, slot: { ...SLOT, isSynced: true } }, 'keep-a-slot-in-use', 'keep'],
    [{ ...SPARE, slot: { ...SLOT, name: 'koi__wal_b' } }, 'keep-a-slot-in-use', 'keep'],
    [{ standing: ['reports'] }, 'drop-a-slot-of-the-old-primary', 'drop-old'],
    [{ standing: ['koi_db_1'] }, 'keep-the-slot', 'keep'],
    [{ formerFollowers: ['DB-1'] }, 'drop-the-slot-of-a-former-follower', 'drop-unused'],
    [{ formerFollowers: ['b'] }, 'keep-the-slot', 'keep'],
    [
      { ...SPARE, standing: undefined, slot: { ...SLOT, isPhysical: false } },
      'keep-the-slot',
      'keep',
    ],
    [{}, 'keep-the-slot', 'keep'],
  ],
);

test('a primary warns of a slot that a switchover would lose, or that holds back VACUUM', (t) => {
  const slot = {
    name: 'feed',
    isIdlePhysical: false,
    isLogical: true,
    mayFollow: true,
    holdsRows: false,
  };
  const warning = (changes: Partial<typeof slot>) =>
    lostSlotsWarning([{ ...slot, ...changes }]) ??
    unusedSlotWarnings([{ ...slot, ...changes }]).join();
  t.is(warning({}), '');
  t.regex(warning({ mayFollow: false }), /drops the logical slot feed/);
  t.is(warning({ isLogical: false, holdsRows: true }), '');
  t.regex(warning({ isLogical: false, holdsRows: true, isIdlePhysical: true }), /feed .* VACUUM/);
});

test('a failover slot is safe only if every standby has a copy', (t) => {
  const copies = new Map(Object.entries({ b: ['feed', 'audit'], c: ['feed'] }));
  t.is(uncopiedSlotWarning(['feed'], copies), undefined);
  t.regex(uncopiedSlotWarning(['feed', 'audit'], copies) ?? '', /audit has no usable copy on c,/);
  t.is(uncopiedSlotWarning(['feed'], new Map()), undefined);
});

test('a backup that streams is kept unless it ends beyond a fork', (t) => {
  const facts = { hasEnded: false, isStreaming: true, stillFor: 0, runsRestoreCommand: false };
  t.is(decideBackup({ ...facts, hasForked: false }).move, 'keep');
  t.is(decideBackup({ ...facts, hasForked: true }).move, 'remove');
});
