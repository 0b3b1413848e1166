// Remove or keep: whether a restored backup becomes this host's copy. The job asks each second during its replay.
import type { Duration } from '@koi/lib/base/time';
import { firstRule, type NamedRule } from '../../core/rules/rule-table.ts';

/** How long a replay may make no progress before koi gives up. A restore_command may take longer for one file. */
const STILL_MAX: Duration = 30_000;
const STILL_MAX_WITH_COMMAND: Duration = 300_000;

export interface BackupFacts {
  readonly hasEnded: boolean;
  /** The primary has left the backup's timeline before the end of the backup. */
  readonly hasForked: boolean;
  /** The same receiver has streamed from the primary at two polls in a row. */
  readonly isStreaming: boolean;
  /** How long the replay has neither got WAL nor written data. */
  readonly stillFor: Duration;
  readonly runsRestoreCommand: boolean;
}

export type BackupMove = 'keep' | 'remove' | 'wait';

export const BACKUP_RULES: readonly NamedRule<BackupFacts, BackupMove>[] = [
  {
    name: 'remove-a-backup-whose-server-ends',
    about:
      'If the server that replays a backup ends, koi removes the backup and copies the primary.',
    move: ({ hasEnded }) => (hasEnded ? 'remove' : undefined),
  },
  {
    name: 'remove-a-backup-beyond-a-fork',
    about: "A backup that ends outside of the primary's history is removed.",
    move: ({ hasForked }) => (hasForked ? 'remove' : undefined),
  },
  {
    name: 'keep-a-backup-that-follows',
    about: 'A backup is kept when it receives WAL from the primary: only then nothing is missing.',
    move: ({ isStreaming }) => (isStreaming ? 'keep' : undefined),
  },
  {
    name: 'remove-a-backup-that-stands-still',
    about: 'A backup whose replay gets no further for 30 s, or 5 minutes in a command, is removed.',
    move: ({ stillFor, runsRestoreCommand }) =>
      stillFor > (runsRestoreCommand ? STILL_MAX_WITH_COMMAND : STILL_MAX) ? 'remove' : undefined,
  },
  { name: 'replay-the-backup', about: 'Otherwise the replay continues.', move: () => 'wait' },
];

/**
 * Decides whether to keep a restored backup, remove it, or wait for its replay. Returns the move and the rule's name.
 */
export function decideBackup(facts: BackupFacts) {
  return firstRule(BACKUP_RULES, facts);
}
