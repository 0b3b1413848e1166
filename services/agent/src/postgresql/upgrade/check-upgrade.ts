// Tries on this host everything that can be tried while clients work. pg_upgrade --check sees only one host, and misses
// what fails later, such as a view of a column that the new version no longer has. So each host restores the schema
// into a server of the new version.
import { join } from 'node:path';
import { formatBytes } from '@koi/lib/base/byte-size';
import type { Duration } from '@koi/lib/base/time';
import type { UpgradeAnswer } from '@koi/lib/services/major-upgrade';
import { freeBytesIn } from '../../io/data-directory.ts';
import { outputOf } from '../../io/programs.ts';
import { now } from '../../io/waiting.ts';
import { type LocalAddress, withLocal } from '../server/local-session.ts';
import { booleanFrom, textsFrom } from '../server/questions.ts';
import { decodePath } from './byte-paths.ts';
import { claimNext, createNext, emptyNext, removeNext } from './next-data.ts';
import { previewRemoval } from './old-files.ts';
import { runPgUpgrade } from './pg-upgrade.ts';
import { withPrivateServer } from './private-server.ts';
import { restoreSchema } from './trial-schema.ts';
import { dropInNotes } from './unit-drop-ins.ts';
import type { UpgradedHost } from './upgraded-host.ts';
import { tablespacesOf } from './version-files.ts';

const ANSWER_MAX: Duration = 30_000;
const MEGABYTE = 2 ** 20;

/** The free disk space that an empty database needs, with its WAL. */
const FREE_BYTES_MIN = 200 * MEGABYTE;

/**
 * Lists the permanent replication slots of a type, without koi's own: koi__wal_HOST, and koi_HOST for the same hosts.
 */
const SLOTS = textsFrom(
  `select slot_name from pg_replication_slots where slot_type = $1 and not temporary and slot_name !~ '^koi__wal_'
    and slot_name not in (select 'koi_' || substr(slot_name, 10) from pg_replication_slots
      where slot_name ~ '^koi__wal_')`,
);
const SUBSCRIPTIONS = textsFrom('select subname from pg_subscription');
const PREPARED = textsFrom(`select format('%L in %I', gid, database) from pg_prepared_xacts`);
const EXTENSIONS = textsFrom('select extname from pg_extension');
const AVAILABLE = textsFrom('select name from pg_available_extensions');
const HAS_UNLOGGED = booleanFrom(
  `exists (select from pg_class where relpersistence = 'u' and relkind = 'r')`,
);

/**
 * Asks whether this is a delayed or paused replica. Its schema proves nothing, since that host copies the primary
 * afterwards. It may still have what the primary has dropped, and its replay holds the locks of a change until the
 * commit is due.
 */
const IS_HELD_BACK = booleanFrom(
  `case when pg_is_in_recovery()
    then pg_is_wal_replay_paused() or current_setting('recovery_min_apply_delay') <> '0' else false end`,
);

const UNTRIED =
  'its replay is delayed or paused, so koi has not tested the schema on it: ' +
  'make sure that it has the same extensions installed';

function requireRoom({ next }: UpgradedHost, bytes: number): void {
  const free = freeBytesIn(next.data);
  if (free >= bytes) return;
  const [has, needs] = [free, bytes].map(formatBytes);
  throw new Error(
    `the disk that holds ${next.data} has ${has} free, but ${needs} is needed: free up space`,
  );
}

async function bytesIn(...paths: readonly string[]): Promise<number> {
  return Number(/(\d+)\s+total\s*$/.exec(await outputOf('du', ['-scb', ...paths]))?.[1]);
}

/**
 * Rejects if the new version lacks an extension that a database uses. The trial restore would not notice a missing
 * extension that has no library.
 */
async function requireExtensions(host: UpgradedHost, address: LocalAddress): Promise<void> {
  const available = await withLocal(address, ANSWER_MAX, (one) => one.ask(AVAILABLE));
  for (const [database, names] of await host.askDatabases(host.old, EXTENSIONS)) {
    const missing = names.filter((name) => !available.includes(name)).join(', ');
    if (missing === '') continue;
    throw new Error(
      `PostgreSQL ${host.next.version} does not have ${missing}, which the database ${database} uses: ` +
        'install it for that version, or drop the extension',
    );
  }
}

/**
 * Rejects with the names of the prepared transactions, if there are any. pg_upgrade refuses them without naming them.
 */
async function requireNoPrepared(host: UpgradedHost): Promise<void> {
  const names = await host.withServer(host.old, ANSWER_MAX, (one) => one.ask(PREPARED));
  if (names.length === 0) return;
  throw new Error(
    `prepared transactions cannot be upgraded: ${names.join(', ')}. ` +
      'Finish them with COMMIT PREPARED or ROLLBACK PREPARED, and stop the clients that create them',
  );
}

/**
 * Returns warnings about what the conversion loses: replication slots, subscriptions and the rows of unlogged tables.
 */
async function lossesOf(host: UpgradedHost): Promise<readonly string[]> {
  const { old } = host;
  const [physical, logical, subscriptions] = await host.withServer(old, ANSWER_MAX, async (one) => [
    await one.ask(SLOTS, ['physical']),
    await one.ask(SLOTS, ['logical']),
    await one.ask(SUBSCRIPTIONS),
  ]);
  const unlogged = [...(await host.askDatabases(old, HAS_UNLOGGED))].filter(([, has]) => has);
  const keepsLogical = old.version >= 17;
  const sentences: readonly (readonly [readonly string[] | undefined, string])[] = [
    [physical, 'these replication slots will be lost, and their clients will need new ones'],
    [
      logical,
      keepsLogical
        ? 'these logical slots will be kept, ' +
          'but koi will roll the upgrade back unless their clients have confirmed all changes'
        : 'these logical slots will be lost, ' +
          'along with any changes that their clients have not read, so stop all writes first',
    ],
    [
      keepsLogical ? [] : subscriptions,
      'these subscriptions will be disabled and lose their table lists, so recreate them afterwards',
    ],
    [
      unlogged.map(([database]) => database),
      'as in every switchover, unlogged tables will be emptied in these databases',
    ],
  ];
  return sentences.flatMap(([names = [], what]) =>
    names.length === 0 ? [] : `${what}: ${names.join(', ')}`,
  );
}

/**
 * Rehearses the major upgrade on this host with a trial server of the new version, while the old one runs. Resolves
 * with warnings, the duration of the schema's restore, and the old files that would be removed. Rejects with the cause
 * and its remedy if the upgrade would fail. Removes the trial's files in either case.
 */
export async function checkUpgrade(host: UpgradedHost, isPrimary: boolean): Promise<UpgradeAnswer> {
  const { old, next } = host;
  if (isPrimary) await requireNoPrepared(host);
  const copied = await claimNext(host);
  try {
    requireRoom(host, FREE_BYTES_MIN);
    const notes = [
      ...copied,
      ...(await createNext(host)),
      ...dropInNotes(host.run, host.next.version),
    ];
    const isHeldBack = await host.withServer(old, ANSWER_MAX, (one) => one.ask(IS_HELD_BACK));
    await withPrivateServer(
      host,
      async (address) => isHeldBack || (await requireExtensions(host, address)),
    );
    if (isPrimary) await runPgUpgrade(host, 'check');
    const began = now();
    const risks = isHeldBack
      ? [UNTRIED]
      : await withPrivateServer(host, (address) => restoreSchema(host, address));
    const rehearsal = Math.round(now() - began);
    // pg_upgrade copies these two. The primary has everything twice, with the patch for the standbys.
    const bytes = await bytesIn(
      next.data,
      join(old.data, 'pg_xact'),
      join(old.data, 'pg_multixact'),
    );
    const removal = previewRemoval(host, undefined);
    await emptyNext(host);
    requireRoom(host, FREE_BYTES_MIN + 2 * bytes);
    const spaces = [...tablespacesOf(old).values()].map(decodePath).join(' and ');
    const early =
      'unless this host is the rollback standby, ' +
      `it will remove the old version's files in ${spaces} when the new version starts`;
    const losses = isPrimary ? await lossesOf(host) : [];
    return {
      notes: [...notes, ...risks, ...losses, ...(spaces === '' ? [] : [early])],
      rehearsal,
      removal,
    };
  } finally {
    await removeNext(host);
  }
}
