// Chooses the settings of koi's start that a server still needs after a hand-back.
import type { ReleaseRequest } from '@koi/lib/services/server-release';
import { DELAY, FIXED, MIRRORED, type ServerSettings } from './core/server-settings.ts';

/** How clients reach the server, and what they can do there. */
const FOR_CLIENTS = [
  'port',
  'unix_socket_directories',
  'listen_addresses',
  'wal_level',
  'hot_standby',
];

const FOR_FOLLOWING = [
  'primary_slot_name',
  'hot_standby_feedback',
  'sync_replication_slots',
  DELAY,
  ...[...FIXED.keys()].filter((name) => name.startsWith('recovery_target')),
];

const FOR_STANDBYS = ['wal_keep_size', 'max_slot_wal_keep_size', 'synchronized_standby_slots'];

const WAL_MEGABYTES = 1024;

/** The settings that `keptSettings` looks at. */
export const COMPARED = [...FOR_CLIENTS, ...FOR_FOLLOWING, ...FOR_STANDBYS, ...MIRRORED];

/**
 * Returns the settings to write to postgresql.auto.conf at a hand-back: those values under koi that the server still
 * needs, and that the host's `own` configuration lacks. They are few, since they hide later changes of postgresql.conf.
 */
export function keptSettings(
  { role, keepsStandbys }: Pick<ReleaseRequest, 'role' | 'keepsStandbys'>,
  underKoi: ServerSettings,
  own: ServerSettings,
): Record<string, string> {
  const hasSlots = Boolean(underKoi.get('primary_slot_name'));
  const names = [
    ...FOR_CLIENTS,
    ...(keepsStandbys ? ['wal_keep_size'] : []),
    // Otherwise the slot of a standby that is gone would fill the disk.
    ...(keepsStandbys && hasSlots ? ['max_slot_wal_keep_size'] : []),
    ...(role === 'follower' ? FOR_FOLLOWING : []),
  ];
  const kept = [
    ...names.filter((name) => underKoi.get(name) !== own.get(name)),
    // Clients may rely on these limits, too.
    ...MIRRORED.filter((name) => Number(underKoi.get(name)) > Number(own.get(name))),
  ];
  return {
    ...Object.fromEntries(kept.map((name) => [name, underKoi.get(name) ?? ''])),
    // koi's slots are removed at the hand-back, and its small default relies on them.
    ...(kept.includes('wal_keep_size') && {
      wal_keep_size: `${Math.max(WAL_MEGABYTES, Number(underKoi.get('wal_keep_size')))}`,
    }),
    // The clients of logical slots would wait for these standbys.
    ...(hasSlots && own.get('synchronized_standby_slots') && { synchronized_standby_slots: '' }),
  };
}
