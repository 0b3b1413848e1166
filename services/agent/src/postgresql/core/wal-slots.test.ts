// Tests for which hosts a server keeps WAL, and when it gives that up.
import test from 'ava';
import { planWalSlots, type WalFacts } from './wal-slots.ts';

const GB = 1n << 30n;
const HOST = { name: 'DB-1', isInSync: true, flushed: 9n * GB };
const AWAY = { name: 'DB-1', isInSync: false, flushed: undefined };
const SLOT = { name: 'koi__wal_db_1', start: 9n * GB, isIdlePhysical: true };
const SECOND = { ...SLOT, name: 'koi_db_1' };
const USUAL = {
  host: 'a',
  keepsWal: true,
  hosts: [HOST],
  slots: [SLOT],
  end: 10n * GB,
  checkpoint: { redo: 9n * GB - 2n, record: 9n * GB - 1n },
  unarchived: undefined,
  freeBytes: 5n * GB,
  spareSlots: 1,
};

const BEHIND = { slots: [{ ...SLOT, start: GB }] };

const NOTHING = /^$/;
const advancesTo = (position: bigint) => new RegExp(`^advance \\S+ ${position}$`);

const ROWS: readonly (readonly [string, Partial<WalFacts>, RegExp])[] = [
  ['a host that follows gets a slot', { slots: [] }, /^create koi__wal_db_1$/],
  [
    'a host in sync gets one before it is seen',
    { slots: [], hosts: [{ ...AWAY, isInSync: true }] },
    /^create/,
  ],
  ['a host that is away gets none', { slots: [], hosts: [AWAY] }, NOTHING],
  ['a slot follows its host to their last checkpoint', BEHIND, advancesTo(9n * GB - 2n)],
  [
    'but keeps at most 1 GB for a rewind',
    { ...BEHIND, checkpoint: { redo: GB, record: GB } },
    advancesTo(8n * GB),
  ],
  [
    'a checkpoint that the host lacks is of no use for a rewind',
    { ...BEHIND, checkpoint: { redo: 9n * GB, record: 9n * GB } },
    advancesTo(8n * GB),
  ],
  [
    'a slot keeps what the archive lacks',
    { ...BEHIND, unarchived: 3n * GB, freeBytes: 50n * GB },
    advancesTo(3n * GB),
  ],
  [
    'as far as the disk allows',
    { ...BEHIND, unarchived: 3n * GB, freeBytes: 6n * GB },
    advancesTo(7n * GB),
  ],
  [
    'a slot does not pass the replay',
    { ...BEHIND, end: 2n * GB, freeBytes: 0n },
    advancesTo(2n * GB),
  ],
  ['a slot never goes back', { hosts: [{ ...HOST, flushed: 8n * GB }] }, NOTHING],
  ['a slot waits for its host', { hosts: [AWAY] }, NOTHING],
  [
    'the invalidated slot of an absent host is dropped',
    { hosts: [AWAY], slots: [{ ...SLOT, start: null }] },
    /^drop .* invalidated it$/,
  ],
  [
    'much WAL gets a warning',
    { hosts: [AWAY], end: 12n * GB },
    /3\.\d GiB .*_slot\('koi__wal_db_1'\)$/,
  ],
  ['the disk comes first', { hosts: [AWAY], end: 15n * GB }, /^drop .* more space/],
  ['a slot without room is not made again', { slots: [], end: 15n * GB }, NOTHING],
  ['a lost slot goes', { slots: [{ ...SLOT, start: null }] }, /^drop .* invalidated/],
  ['koi gives a slot back to the owner', { spareSlots: -1 }, /^drop .* max_replication_slots/],
  [
    'koi does not take the last slots',
    { slots: [], spareSlots: 0 },
    /^there is no free replication slot/,
  ],
  [
    'an absent host is the last to lose its slot',
    {
      hosts: [AWAY, { ...HOST, name: 'b' }],
      slots: [SLOT, { ...SLOT, name: 'koi__wal_b' }],
      spareSlots: -1,
    },
    /^drop koi__wal_b .*almost been reached$/,
  ],
  [
    'a forgotten host keeps its WAL',
    { hosts: [], slots: [SLOT, SECOND] },
    /^drop koi_db_1 .*VACUUM$/,
  ],
  ['but it gets a warning', { hosts: [], end: 12n * GB }, /3\.\d GiB .*_slot\('koi__wal_db_1'\)$/],
  ['and fills no disk', { hosts: [], end: 15n * GB }, /^drop .* more space/],
  ['a server keeps no WAL for itself', { host: 'DB-1', hosts: [] }, /^drop koi__wal_db_1 /],
  ['a read replica keeps no slot', { keepsWal: false, hosts: [] }, /^drop koi__wal_db_1 /],
  [
    'an absent host holds back no VACUUM',
    { hosts: [AWAY], slots: [SLOT, SECOND] },
    /^drop koi_db_1 .*VACUUM$/,
  ],
  ['nor does one without a slot for WAL', { hosts: [AWAY], slots: [SECOND] }, /^drop koi_db_1 /],
  ['a host in sync keeps its second slot', { slots: [SLOT, SECOND] }, NOTHING],
  [
    'a returning host keeps its new second slot',
    { hosts: [AWAY], slots: [SLOT, { ...SECOND, start: null }] },
    NOTHING,
  ],
  ["a user's slot with a similar name stays", { hosts: [], slots: [SECOND] }, NOTHING],
];

for (const [title, facts, expected] of ROWS) {
  test(title, (t) => {
    const { changes, warnings } = planWalSlots({ ...USUAL, ...facts });
    const lines = changes.map((change) => Object.values(change).join(' '));
    t.regex([...lines, ...warnings].join('\n'), expected);
  });
}
