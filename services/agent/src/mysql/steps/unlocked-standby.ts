// A standby of MySQL refuses changes of accounts even from koi, unless it lets all administrators write.
import type { KeptConnection } from '../../io/kept-connection.ts';
import { variableOf } from '../server/questions.ts';
import type { MysqlSession } from '../server/session.ts';

/**
 * Runs `work` on a MySQL standby with `super_read_only` and the event scheduler off. Turns `super_read_only` on again
 * and restores the scheduler, even if `work` fails or loses the connection.
 */
export async function whileUnlocked(
  kept: KeptConnection<MysqlSession>,
  work: () => Promise<void>,
): Promise<void> {
  const set = async (assignment: string) => (await kept.get()).run(`set global ${assignment}`);
  // A copy has the primary's events enabled, and one of root would write as soon as it may.
  const hasEvents = (await variableOf(await kept.get(), 'event_scheduler')) === 'ON';
  try {
    if (hasEvents) await set('event_scheduler = OFF');
    await set('super_read_only = 0');
    await work();
  } finally {
    await set('super_read_only = 1');
    if (hasEvents) await set('event_scheduler = ON');
  }
}
