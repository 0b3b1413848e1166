// Finds which extensions, libraries and locales the databases of this host's server use (T5).
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Usage } from '../core/installed-differences.ts';
import type { Usages } from '../core/primary-installation.ts';
import type { Profile } from '../core/server-profile.ts';
import { type LocalAddress, withLocal } from './local-session.ts';
import { USED } from './profile-questions.ts';
import { codeOf, type Session } from './session.ts';

const ANSWER_MAX: Duration = 10_000;

const INVALID_VALUE = '22023';
const NO_DATABASE = '3D000';

/**
 * Returns those of the locales that the server cannot load. The server itself tries each: one that was generated after
 * its start may be in `locale -a`, and yet fail.
 */
export async function unusableAmong(
  session: Session,
  locales: readonly string[],
): Promise<readonly string[]> {
  const unusable: string[] = [];
  for (const locale of new Set(locales)) {
    if (locale === 'C' || locale === 'POSIX') continue;
    await session.run(`select set_config('lc_time', $1, true)`, [locale]).catch((error) => {
      if (codeOf(error) !== INVALID_VALUE) throw error;
      unusable.push(locale);
    });
  }
  return unusable;
}

/**
 * Runs `work` in a new local session for at most 10 s, and closes the session. Its lock_timeout is shorter, since a
 * backend that waits for a lock does not notice that koi has left.
 */
export async function withShortSession<Value>(
  address: LocalAddress,
  work: (session: Session) => Promise<Value>,
): Promise<Value> {
  return await withLocal(address, ANSWER_MAX, async (session) => {
    await session.run(`set lock_timeout = ${ANSWER_MAX / 2}`);
    return await work(session);
  });
}

/**
 * Connects to each database, and returns the extensions, libraries and collations that it uses. A database that cannot
 * be read keeps its usage from `before`, so that a known difference stays known.
 */
export async function readUsages(
  address: LocalAddress,
  own: Profile,
  before: readonly Usage[],
): Promise<Usages> {
  const usages: Usage[] = [];
  let failure: string | undefined;
  for (const { name: database, locales } of own.databases) {
    if (locales.some((locale) => own.unusableLocales.includes(locale))) continue;
    await withShortSession({ ...address, database }, async (session) => {
      const used = await session.ask(USED);
      const wanted = used.collations.flatMap(({ locale }) => locale ?? []);
      usages.push({ ...used, database, unusableLocales: await unusableAmong(session, wanted) });
    }).catch((error) => {
      if (codeOf(error) === NO_DATABASE) return;
      failure ??= `the database ${database}: ${messageOf(error)}`;
      usages.push(...before.filter((usage) => usage.database === database));
    });
  }
  return { usages, failure };
}
