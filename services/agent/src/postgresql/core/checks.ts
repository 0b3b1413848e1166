// The checks that only PostgreSQL has (A4). Each says what is wrong and what helps.
import type { Instant } from '@koi/lib/base/time';
import type { CommitPolicy } from '@koi/lib/protocol/in-sync-set';
import { SYNC_CHECK } from '@koi/lib/protocol/service-health';
import type { Check } from '../../core/facts/check.ts';
import { howToAccept } from '../../core/rules/accepted-losses.ts';
import { type CheckRule, evaluateChecks } from '../../core/rules/check-table.ts';
import { isPartial } from './archive-backlog.ts';
import { type Configuration, firstMistake, isOn, serverValue } from './configuration-facts.ts';
import { waitsForDisks } from './server-settings.ts';
import { HOW_SLOTS_ARE_COPIED } from './slot-rules.ts';

/** The result of the search for unlogged tables: some of their names, or why the search has failed. */
export type Unlogged =
  | { readonly tables: readonly string[]; readonly failure?: never }
  | { readonly tables?: never; readonly failure: string };

/** The names of the logical slots that should survive a takeover. */
export interface FailoverSlots {
  /** The primary's failover slots; undefined if it has not answered yet. */
  readonly wanted: readonly string[] | undefined;
  /** The slots of which this standby has a usable copy. */
  readonly usable: readonly string[];
}

/**
 * Whether this standby lacks a usable copy of one of the primary's failover slots, or has not learnt them yet. False
 * without `slots`, as on a server that needs none.
 */
export function lacksFailoverSlots(slots: FailoverSlots | undefined): boolean {
  if (slots === undefined) return false;
  return slots.wanted?.some((name) => !slots.usable.includes(name)) ?? true;
}

export interface CheckedFacts {
  readonly configuration: Configuration;
  readonly commits: CommitPolicy;
  readonly isStandby: boolean;
  /** The path of the server's log. */
  readonly log: string;
  /** Why the server could not use its certificate or key at its next start. */
  readonly tlsFault: string | undefined;
  /** Why the passfile is of no use. */
  readonly passfileFault: string | undefined;
  /** The logical slots that have to follow the primary, if this is a standby that copies them. */
  readonly failoverSlots: FailoverSlots | undefined;
  /** The unlogged tables and sequences. Only a primary looks for them, and only unless their loss is accepted. */
  readonly unlogged: Unlogged | undefined;
  /** Whether this is a standby that may be promoted now, and that would then have empty unlogged tables. */
  readonly lacksUnloggedRows?: boolean;
  /** Whether the setting `may-lose` accepts the loss of commits that a role or a database does not let wait. */
  readonly mayLoseCommits?: boolean;
  /** The file of an old primary that koi tries to archive in vain. */
  readonly refusedFile?: string | undefined;
}

/** The setting of the role koi that names a gap in the archive. */
export const GAP_SETTING = 'koi.archive_gap';

/** Returns the warning, with its remedy, that the WAL archive may lack these files. */
export function gapWarning(files: string): string {
  const remedy = `Take a new base backup, then run ALTER ROLE koi RESET ${GAP_SETTING}`;
  return `the archive may have a gap at ${files}. ${remedy}`;
}

/** Returns the advice for a refused file. Most commands never replace one in the archive, even if it is incomplete. */
function archiveRemedy(name: string): string {
  if (isPartial(name)) return 'That file is not needed for a restore, so koi skips it';
  if (name.endsWith('.history')) {
    const remedy = "move that timeline's files out of the archive";
    return (
      `If the archive already contains a different ${name} (for ` +
      `example after a manual promotion), and only then, ${remedy}`
    );
  }
  return `If the archive contains a truncated copy of ${name}, and only then, move that copy out of the archive`;
}

function mistakeIn(configuration: Configuration): string | undefined {
  const line = firstMistake(configuration);
  return line && [line.place, line.name, line.error].filter((part) => part !== null).join(': ');
}

/**
 * Whether the server's synchronous_commit confirms commits before a standby has them on disk, although the policy
 * `commits` promises to wait.
 */
export function confirmsTooEarly(configuration: Configuration, commits: CommitPolicy): boolean {
  return (
    commits !== 'off' && !waitsForDisks(serverValue(configuration, 'synchronous_commit') ?? 'on')
  );
}

function firstOf([first, ...others]: readonly string[]): string | undefined {
  return others.length === 0 ? first : `${first} (and ${others.length} more)`;
}

function subscriptionFault({ asyncCommitSubscriptions }: Configuration): string | undefined {
  const which = firstOf(asyncCommitSubscriptions);
  if (which === undefined) return undefined;
  const remedy = 'Run ALTER SUBSCRIPTION ... SET (synchronous_commit = on)';
  return (
    `the subscription ${which} acknowledges rows before any standby has them, ` +
    `so a failover may lose them. ${remedy}`
  );
}

/** Describes the loss by the `asyncCommitRole` of a server. */
export function earlyCommitRisk(who: string) {
  return {
    kind: 'asynchronous-commits',
    text: `${who || 'every role'} has a synchronous_commit setting that can lose confirmed commits in a failover`,
    remedy: "reset that setting with ALTER ROLE or ALTER DATABASE (psql's \\drds lists all)",
  };
}

function roleFault({ asyncCommitRole }: Configuration): string | undefined {
  if (asyncCommitRole === null) return undefined;
  const { kind, text, remedy } = earlyCommitRisk(asyncCommitRole);
  return `${text}: ${remedy}, ${howToAccept(kind)}`;
}

export const POSTGRES_CHECKS: readonly CheckRule<CheckedFacts>[] = [
  {
    name: 'configuration-loads',
    failure: ({ configuration }) => {
      if (configuration.loads) return undefined;
      const consequence =
        'Until you correct that, the server ignores every reload, and a takeover requires a reload';
      return `${mistakeIn(configuration) ?? "the server's configuration contains an error"}. ${consequence}`;
    },
  },
  {
    name: 'configuration-starts',
    isWarning: true,
    prevents: 'restart',
    applies: ({ configuration }) => configuration.loads,
    failure: ({ configuration, tlsFault }) => {
      const mistake =
        mistakeIn(configuration) ??
        (configuration.ruleError &&
          `${configuration.ruleError} contains an error (see the view pg_hba_file_rules for details)`) ??
        tlsFault;
      return mistake
        ? `${mistake}. The server will not start again until you correct that`
        : undefined;
    },
  },
  {
    name: 'commits-reach-disks',
    applies: ({ commits }) => commits !== 'off',
    failure: ({ configuration, commits }) => {
      if (!confirmsTooEarly(configuration, commits)) return undefined;
      const value = serverValue(configuration, 'synchronous_commit');
      const remedy =
        'Run ALTER SYSTEM RESET synchronous_commit and reload the server, or run koi-admin restart';
      return `with synchronous_commit = ${value}, a failover may lose confirmed commits. ${remedy}`;
    },
  },
  {
    name: 'all-commits-wait',
    applies: ({ commits }) => commits !== 'off',
    failure: ({ configuration, mayLoseCommits }) => {
      const texts = [
        subscriptionFault(configuration),
        mayLoseCommits ? undefined : roleFault(configuration),
      ];
      return texts.filter((text) => text !== undefined).join('. ') || undefined;
    },
  },
  {
    name: 'has-safe-tables',
    isWarning: true,
    prevents: 'step-down',
    applies: ({ unlogged }) => unlogged !== undefined,
    failure: ({ unlogged: { tables = [], failure } = {} }) => {
      const acceptance = howToAccept('unlogged-tables');
      if (failure !== undefined)
        return `koi cannot look for unlogged tables: ${failure}. Correct that, ${acceptance}`;
      if (tables.length === 0) return undefined;
      const names = `${tables.slice(0, 3).join(', ')}${tables.length > 3 ? ' and others' : ''}`;
      return (
        `every switchover and failover empties these unlogged tables or sequences: ${names}. ` +
        `Run ALTER TABLE ... SET LOGGED, ${acceptance}`
      );
    },
  },
  {
    // The report of the election quotes this. The old primary's warning may be gone by then.
    name: 'has-unlogged-rows',
    isWarning: true,
    applies: ({ lacksUnloggedRows }) => lacksUnloggedRows === true,
    failure: () =>
      'if this host becomes the master, its unlogged tables will be empty. ' +
      'Only the last primary has their rows, and only if it has stopped cleanly',
  },
  {
    name: 'allows-writes',
    isWarning: true,
    failure: ({ configuration }) => {
      if (!isOn(serverValue(configuration, 'default_transaction_read_only'))) return undefined;
      return (
        'with default_transaction_read_only = on, ' +
        'clients cannot write to this server, even after a takeover: remove that setting'
      );
    },
  },
  {
    name: SYNC_CHECK,
    isWarning: true,
    failure: ({ configuration }) => {
      if (serverValue(configuration, 'fsync') !== 'off') return undefined;
      return (
        'with fsync = off, a power cut can lose confirmed commits and corrupt the data: ' +
        'turn it on, and reload the server'
      );
    },
  },
  { name: 'passfile', failure: ({ passfileFault }) => passfileFault },
  {
    name: 'has-failover-slots',
    applies: ({ failoverSlots }) => failoverSlots !== undefined,
    failure: ({ failoverSlots, log }) => {
      if (failoverSlots?.wanted === undefined)
        return "this standby has not seen the primary's logical slots yet";
      const missing = failoverSlots.wanted.filter((name) => !failoverSlots.usable.includes(name));
      if (missing.length === 0) return undefined;
      const remedy = `${HOW_SLOTS_ARE_COPIED}. If it takes longer, see ${log} for the reason`;
      return (
        `this standby has no usable copy of the logical slot ${missing.join(', ')}, ` +
        `so a takeover would lose it. ${remedy}`
      );
    },
  },
  {
    name: 'archive-has-no-gap',
    isWarning: true,
    prevents: 'restore',
    applies: ({ isStandby, configuration }) => !isStandby && configuration.gap !== null,
    failure: ({ configuration }) => gapWarning(configuration.gap ?? ''),
  },
  {
    name: 'archives',
    isWarning: true,
    prevents: 'restore',
    applies: ({ isStandby, configuration, refusedFile }) =>
      refusedFile !== undefined ||
      (!isStandby && serverValue(configuration, 'archive_mode') !== 'off'),
    failure: ({ configuration: { unarchived }, refusedFile, log }) => {
      if (refusedFile !== undefined)
        return `koi cannot archive ${refusedFile} from the old primary. ${archiveRemedy(refusedFile)}`;
      if (unarchived === null) return undefined;
      const cause = `see ${log} for the reason, or check whether the archive command is hanging`;
      return `the server cannot archive ${unarchived}: ${cause}. ${archiveRemedy(unarchived)}`;
    },
  },
];

/** Evaluates the checks that only PostgreSQL has, and returns the result of each that applies, dated `triedAt`. */
export function postgresChecks(facts: CheckedFacts, triedAt: Instant): readonly Check[] {
  return evaluateChecks(POSTGRES_CHECKS, facts, triedAt);
}
