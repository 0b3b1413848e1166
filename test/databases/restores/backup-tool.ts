// What the stories must know of a backup tool, and where its files are.
import { join } from 'node:path';
import type { Missing } from '@koi/lib/base/needs.fixture';
import type { PostgresFiles } from '../postgresql/postgres-files.ts';

/** Each host has its own directory of this name, which its server sees at one common path. */
export const OWN = 'own';

export function placesOf({ folder }: PostgresFiles) {
  return {
    archive: join(folder, 'archive'),
    /** The servers' path of the archive. A host cannot reach the archive while it lacks this link. */
    link: join(folder, OWN, 'archive'),
    restored: join(folder, 'restored/data'),
  };
}

export interface InstalledTool {
  readonly archiveCommand: string;
  readonly restoreCommand: string;
  /** The directory below which the tool stores WAL that is ready for a restore. */
  readonly wal: string;
  /** Runs before the first file can be archived. */
  prepare?(): void;
  /** Does the tool's periodic work. */
  cron?(): void;
  /** Takes a base backup of host a. */
  backUp(): void;
  /** Fills the place `restored`, so that a server there replays the whole archive. */
  restore(): void;
  /** The files that the tool has accepted from a server, and rejected later. */
  rejected?(): readonly string[];
}

export interface BackupTool {
  readonly missing: Missing;
  install(files: PostgresFiles, hosts: readonly string[]): InstalledTool;
}
