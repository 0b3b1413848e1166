// Tests the settings that a server keeps after a hand-back.
import type { LeavingRole } from '@koi/lib/services/server-release';
import test from 'ava';
import { COMPARED, keptSettings } from './released-settings.ts';

type Texts = Readonly<Record<string, string>>;

const SLOTS = { primary_slot_name: 'koi_b', max_slot_wal_keep_size: '900' };

/** The role, whether standbys are kept, the values under koi, the host's own ones, and those that stay. */
const KEPT: readonly (readonly [LeavingRole, boolean, Texts, Texts, Texts])[] = [
  [
    'primary',
    false,
    { listen_addresses: '*', port: '5432' },
    { listen_addresses: 'localhost', port: '5432' },
    { listen_addresses: '*' },
  ],
  ['primary', false, { wal_keep_size: '1024', synchronous_commit: 'on', ...SLOTS }, {}, {}],
  [
    'primary',
    true,
    { wal_keep_size: '128', max_slot_wal_keep_size: '900' },
    {},
    { wal_keep_size: '1024' },
  ],
  [
    'primary',
    true,
    SLOTS,
    { synchronized_standby_slots: 'old' },
    { max_slot_wal_keep_size: '900', synchronized_standby_slots: '' },
  ],
  ['follower', true, SLOTS, {}, SLOTS],
  [
    'follower',
    true,
    { max_connections: '200', max_wal_senders: '10' },
    { max_connections: '100', max_wal_senders: '20' },
    { max_connections: '200' },
  ],
  [
    'follower',
    true,
    { recovery_target_time: '', recovery_min_apply_delay: '60000' },
    { recovery_target_time: 'noon' },
    { recovery_target_time: '', recovery_min_apply_delay: '60000' },
  ],
];

test('PostgreSQL keeps only the settings that clients and standbys need', (t) => {
  const read = (texts: Texts) =>
    new Map(Object.entries(texts).filter(([name]) => COMPARED.includes(name)));
  for (const [role, keepsStandbys, underKoi, own, kept] of KEPT)
    t.deepEqual(keptSettings({ role, keepsStandbys }, read(underKoi), read(own)), kept);
});
