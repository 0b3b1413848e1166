// What a new primary needs after a major upgrade: statistics, and a check of its extensions and its archive.
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { UpgradeAnswer } from '@koi/lib/services/major-upgrade';
import { outputOf } from '../../io/programs.ts';
import { becomesTrue } from '../../io/waiting.ts';
import { booleanFrom, textsFrom } from '../server/questions.ts';
import type { Session } from '../server/session.ts';
import { NO_TIMEOUTS_ENVIRONMENT } from './private-server.ts';
import { STANDALONE_TASK, type UpgradedHost } from './upgraded-host.ts';

const ARCHIVE_MAX: Duration = 15_000;

const OUTDATED = textsFrom(`select format('alter extension %I update;', name)
  from pg_available_extensions where installed_version <> default_version`);
const ARCHIVING = textsFrom(`select current_setting('archive_command')
  where current_setting('archive_mode') <> 'off'`);
const SWITCH = textsFrom('select pg_walfile_name(pg_switch_wal() - 1)');
const IS_ARCHIVED =
  booleanFrom(`not exists (select from pg_ls_archive_statusdir() where name = $1 || '.ready')
  and (select last_archived_time > pg_postmaster_start_time() from pg_stat_archiver)`);

async function makeStatistics(host: UpgradedHost): Promise<void> {
  const { bin, version } = host.next;
  // PostgreSQL 18 keeps most of the planner's statistics, but not the counters by which autovacuum works.
  const runs =
    version >= 18
      ? [['--analyze-in-stages', '--missing-stats-only'], ['--analyze-only']]
      : [['--analyze-in-stages']];
  for (const words of runs) {
    await outputOf(join(bin, 'vacuumdb'), [...host.connection, '--all', '--jobs=2', ...words], {
      environment: NO_TIMEOUTS_ENVIRONMENT,
    });
  }
}

/**
 * Tests the archiving with a WAL switch. Returns the advice to take a new base backup, and a warning if the test fails.
 */
async function archiveNotes({ old, next }: UpgradedHost, session: Session) {
  const backup = `take a new base backup: earlier backups can only restore PostgreSQL ${old.version}`;
  const [command] = await session.ask(ARCHIVING);
  if (command === undefined) return [backup];
  const [segment = ''] = await session.ask(SWITCH);
  const works = await becomesTrue(() => session.ask(IS_ARCHIVED, [segment]), {
    limit: ARCHIVE_MAX,
    signal: STANDALONE_TASK.signal,
    every: 200,
  });
  const remedy = command.includes('pgbackrest')
    ? `in pgbackrest.conf on all hosts, replace ${old.data} with ${next.data}, and run pgbackrest stanza-upgrade`
    : "see the server's log for the reason";
  const fails = `${segment} has not been archived, and WAL will pile up until it is: ${remedy}`;
  return [...(works ? [] : [fails]), backup];
}

/**
 * Rebuilds the planner's statistics on the upgraded primary, and checks its extensions and WAL archiving. Resolves with
 * notes on what the administrator still has to do.
 */
export async function tendUpgraded(host: UpgradedHost): Promise<UpgradeAnswer> {
  const { next } = host;
  await makeStatistics(host);
  // An update may change what applications see, so the administrator chooses the moment.
  const updates = [...(await host.askDatabases(next, OUTDATED))].flatMap(([database, lines]) =>
    lines.length === 0 ? [] : `in the database ${database}, run: ${lines.join(' ')}`,
  );
  const archive = await host.withServer(next, 2 * ARCHIVE_MAX, (one) => archiveNotes(host, one));
  return { notes: [...updates, ...archive] };
}
