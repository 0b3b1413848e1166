// Waits until all hosts follow again. If they do not, it types the commands that koi names.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { settling } from '../../common/settled.ts';
import type { Write } from '../plan/takeover-judge.ts';
import { commandsIn, complaintsOf } from './koi-claims.ts';
import type { TakeoverSite } from './takeover-site.ts';
import { waitFor } from './wait-for.ts';

/** MySQL tries a full disk again only after a minute. It may then wait as long for the rest of a transaction. */
const ALONE_MAX: Duration = 150_000;

/** A failure shows in koi's view within this time. So a view that is healthy for as long is up to date. */
const STEADY_FOR: Duration = 1_000;

export interface WayBack {
  readonly commands: readonly string[];
  readonly unsettled: string | undefined;
  readonly lost: readonly Write[];
}

export async function awaitWayBack(site: TakeoverSite): Promise<WayBack> {
  const alone = await settle(site);
  const commands = alone.unsettled === undefined ? [] : commandsIn(await site.view());
  for (const command of commands) await site.type(command);
  return { commands, ...(commands.length === 0 ? alone : await settle(site)) };
}

async function settle(site: TakeoverSite): Promise<Omit<WayBack, 'commands'>> {
  const isSettled = settling(site.servers, site.members);
  let problem = '';
  let isTidy = false;
  let troubledAt = performance.now();
  const lost = await waitFor(ALONE_MAX, async () => {
    try {
      const view = await site.view();
      const complaints = () => new Error(complaintsOf(view).join('; ') || 'a host is not in sync');
      if (view.master === '') throw complaints();
      // A prepared transaction is the one condition that only a primary can lift.
      if (!isTidy) await site.tidy(view.master);
      isTidy = true;
      if (!isSettled(view) || view.blocked.length > 0) throw complaints();
      if (performance.now() - troubledAt < STEADY_FOR) return undefined;
      return lostRows(site, view.master);
    } catch (error) {
      problem = messageOf(error);
      troubledAt = performance.now();
      return undefined;
    }
  });
  return { unsettled: lost === undefined ? problem : undefined, lost: lost ?? [] };
}

/** Asks the servers themselves. Throws unless the client writes, and each standby has all that the primary had. */
function lostRows({ client, servers, members }: TakeoverSite, master: string): readonly Write[] {
  const writes = [...client.writes];
  const last = writes.at(-1);
  if (last?.host !== master || performance.now() - last.confirmedAt > STEADY_FOR) {
    throw new Error(`the client cannot write to ${master}: ${client.lastErrorOf(master)}`);
  }
  const lackedBy = (host: string) => {
    const keys = new Set(servers.keys(host));
    return writes.filter(({ key }) => !keys.has(key));
  };
  const lost = lackedBy(master);
  for (const host of members.filter((one) => one !== master)) {
    const { length } = lackedBy(host);
    if (length !== lost.length)
      throw new Error(`${host} lacks ${length} rows, and ${master} ${lost.length}`);
  }
  return lost;
}
