// What the agent remembers until the host boots. Servers and shell scripts read the individual files by name, so those
// names must not change. Everything that only koi-agent reads is in one record, the flags.
import * as v from 'valibot';
import { BootFiles } from '../../io/boot-files.ts';
import { keepingLastResult } from '../../io/last-result.ts';
import { processText } from '../../io/server-processes.ts';
import { isOn } from '../core/configuration-facts.ts';
import type { ServerSettings } from '../core/server-settings.ts';

type RunFile =
  /** The variables and limits of the server's unit: io/server-unit.ts. */
  | 'unit'
  /** How a primary differs from its predecessor: io/former-primary.ts. */
  | 'inheritance'
  /** What primary_conninfo has to begin with, because of the running server's variables. */
  | 'conninfo-prefix'
  /** The server's directories, one in each line. The kill after a lost lease reads the first. */
  | 'places'
  /** The server's command line. That kill leaves a server alone without this file. */
  | 'settings'
  /** koi has started the server, and has neither stopped nor killed it. */
  | 'up'
  /** The server's configuration file. It includes the host's own, and then the next three. */
  | 'postgresql.conf'
  | 'follow.conf'
  | 'confirmers.conf'
  | 'archive.conf'
  /** The same for the server that replays a restored backup. */
  | 'restoring.conf'
  /** The host's restore_command. Only postgres may read it. */
  | 'restore-command'
  /** The same for its recovery_end_command. */
  | 'end-command'
  /** The segments that this server must not take from the archive, one in each line. */
  | 'forks'
  | typeof USES_ARCHIVE
  /** A promotion with the saved rows of unlogged tables has failed. */
  | 'rows-failed'
  /** As for every database: io/copy-count.ts. */
  | 'copies'
  | 'flags'
  /** A directory for the servers that run during a major upgrade. */
  | 'upgrade';

/**
 * This file exists while the standby needs WAL that its primary has removed. Its restore_command tests for the file.
 */
export const USES_ARCHIVE = 'missing';

const Flags = v.object({
  /** The host's own values of the mirrored settings at the server's start. */
  hostSettings: v.record(v.string(), v.string()),
  /** Whether this host's server has `ssl = on`. */
  offersTls: v.optional(v.boolean()),
  /** Why the last copy has failed. */
  copyError: v.optional(v.string()),
  /** The data directory that was last compared with the master: see foreign-start.ts. */
  watched: v.optional(
    v.object({
      data: v.string(),
      version: v.number(),
      stage: v.picklist(['compared', 'starting', 'doubted']),
      /** The offset that data in doubt have to reach. */
      owed: v.optional(v.pipe(v.string(), v.digits())),
    }),
  ),
  /** The slot that this standby used before koi. */
  formerSlot: v.optional(v.string()),
  // The next five are the `BacklogNotes` of archive-backlog.ts.
  toldBy: v.optional(v.string()),
  unarchived: v.optional(v.string()),
  histories: v.optional(v.array(v.string())),
  inherited: v.optional(v.string()),
  awaited: v.optional(v.object({ host: v.string(), since: v.number() })),
  /** The promotion of this epoch restarts the server, which had this command line. */
  lowering: v.optional(v.object({ epoch: v.number(), before: v.record(v.string(), v.string()) })),
  /** The main process that koi promotes. Without `isSignalled` it may or may not know that. */
  promotion: v.optional(v.object({ server: v.number(), isSignalled: v.boolean() })),
  /** The main process that koi shuts down, and its WAL senders that must not delay that. */
  shutdown: v.optional(
    v.object({
      server: v.number(),
      foreign: v.array(v.object({ id: v.number(), name: v.string() })),
      replicas: v.array(v.number()),
    }),
  ),
});

export type Flags = v.InferOutput<typeof Flags>;

/** A damaged record counts as a missing one: the agent has to manage without the flags after each boot, too. */
const FlagsText = v.fallback(v.pipe(v.string(), v.parseJson(), Flags), { hostSettings: {} });

const flagsIn = keepingLastResult((text: string) => v.parse(FlagsText, text));

const commandLineIn = keepingLastResult((text: string): ServerSettings => {
  const lines = [...text.matchAll(/^(\w+)=(.*)$/gm)];
  return new Map(lines.map(([, name = '', value = '']) => [name, value]));
});

/** The agent's files in its run directory, which a boot removes. */
export class RunFiles extends BootFiles<RunFile> {
  /** The settings on the command line of the server that koi has last started. */
  get commandLine(): ServerSettings {
    return commandLineIn(this.read('settings'));
  }

  /**
   * Notes again that koi has started a running server, after somebody has removed the files. Its command line shows
   * that. A standby does not count as koi's any more, since only a restart makes its other files agree with it.
   */
  restoreNotesOf(server: number, isPrimary: boolean): void {
    if (this.has('settings')) return;
    const words = processText(server, 'cmdline').split('\0');
    const lines = words.filter((_, index) => words[index - 1] === '-c');
    if (!lines.includes(`config_file=${this.pathOf('postgresql.conf')}`)) return;
    if (isPrimary) this.write('up');
    this.write('settings', `${lines.join('\n')}\n`);
  }

  get flags(): Readonly<Flags> {
    return flagsIn(this.read('flags'));
  }

  get hostSettings(): ServerSettings {
    return new Map(Object.entries(this.flags.hostSettings));
  }

  /**
   * Stores changed flags; `undefined` removes one. T1: once the record exists, this also works on a full file system.
   */
  setFlags(changes: Partial<Flags>): void {
    this.write('flags', JSON.stringify({ ...this.flags, ...changes }));
  }

  /** Stores this host's value of the setting `ssl`, unless it is unknown. */
  noteTls(ssl: string | undefined): void {
    if (ssl !== undefined && isOn(ssl) !== (this.flags.offersTls ?? false))
      this.setFlags({ offersTls: isOn(ssl) });
  }

  /** Clears the flags about the last postmaster before a start, since the next one may get the same process id. */
  forgetServer(): void {
    const { lowering, promotion, shutdown } = this.flags;
    if ((lowering ?? promotion ?? shutdown) !== undefined)
      this.setFlags({ lowering: undefined, promotion: undefined, shutdown: undefined });
  }

  /** Clears the count of copies, the last copy error and the archive backlog, when other data replace the server's. */
  forgetData(): void {
    this.remove('copies');
    const { copyError, unarchived, inherited } = this.flags;
    if ((copyError ?? unarchived ?? inherited) !== undefined)
      this.setFlags({
        copyError: undefined,
        unarchived: undefined,
        histories: undefined,
        inherited: undefined,
        awaited: undefined,
      });
  }
}
