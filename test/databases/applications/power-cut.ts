// Takes all applications of a database through one power cut of the master, and records when each writes again.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { VIRTUAL_ADDRESS } from '../../daemons/cluster/agent-folder.ts';
import { timeoutError } from '../../suite/deadline.ts';
import { type ApplicationFleet, type FleetMember, startFleet } from './application-fleet.ts';
import type { ApplicationSite } from './application-site.ts';
import type { RetryingApplication } from './retrying-application.ts';

/** Far more than a slow machine needs, and far less than TCP takes to give up. */
const PATIENCE: Duration = 90_000;
/** Longer than a delayed ACK, before which a waiting client would still retransmit, and than koi takes to list it. */
export const QUIET_AFTER: Duration = 1_500;

export interface PowerCut {
  readonly dead: string;
  /** From the cut to the first write on the next master. */
  readonly outage: Duration;
  /** From that write to each application's first one. */
  readonly delays: readonly (FleetMember & { readonly delay: Duration })[];
  /** The applications whose confirmed write is not on the next master. */
  readonly unwritten: readonly string[];
  readonly controlHangs: boolean;
}

export async function playPowerCut(site: ApplicationSite): Promise<PowerCut> {
  const fleet = startFleet(site, (await site.untilSettled()).master);
  try {
    const { members, control } = fleet;
    const all = [control, ...members.map(({ application }) => application)];
    const connected = all.map((one) => one.untilConfirmed(site.database.write(randomUUID())));
    await inTime(site, fleet, 'all applications write', Promise.all(connected));
    return await cutUnder(site, fleet);
  } finally {
    fleet.end();
  }
}

async function cutUnder(site: ApplicationSite, fleet: ApplicationFleet): Promise<PowerCut> {
  const { write, longStatement } = site.database;
  const { members, control } = fleet;
  const dead = (await site.untilSettled()).master;
  const power = new AbortController();
  const busy = members.map(({ application, state }) => {
    const statement = () => (state === 'waiting' ? longStatement : write(randomUUID()));
    return state === 'idle' ? undefined : application.keepRunning(statement, power.signal);
  });
  void control.keepRunning(() => longStatement, power.signal);
  const waiting = members.filter(({ state }) => state === 'waiting').length + 1;
  await site.koi.until(
    'the long statements run',
    () => site.database.countWaiting((statement) => site.servers.ask(dead, statement)) >= waiting,
  );
  await sleep(QUIET_AFTER);

  const cutAt = site.cutPower(dead);
  power.abort();
  const round = randomUUID();
  const writeOnce = (one: RetryingApplication) => one.untilConfirmed(write(`${round}/${one.name}`));
  const probes = site.koi
    .others(dead)
    .map(async (host) => ({ host, at: await writeOnce(fleet.probe(host)) }));
  const served = Promise.race(probes);
  const recovered = members.map(async (member, index) => {
    // An idle application uses its old connection as soon as there is a new master.
    await (busy[index] ?? served);
    return { ...member, at: await writeOnce(member.application) };
  });
  const [next, ...writes] = await inTime(
    site,
    fleet,
    'all applications write again',
    Promise.all([served, ...recovered]),
  );
  // An application may be quicker than the probe.
  const firstAt = Math.min(next.at, ...writes.map(({ at }) => at));
  const keys = new Set(site.servers.keys(next.host));
  return {
    dead,
    outage: firstAt - cutAt,
    delays: writes.map(({ at, ...member }) => ({ ...member, delay: at - firstAt })),
    unwritten: members
      .map(({ application }) => application.name)
      .filter((name) => !keys.has(`${round}/${name}`)),
    controlHangs: control.isWaiting,
  };
}

async function inTime<T extends object>(
  site: ApplicationSite,
  fleet: ApplicationFleet,
  what: string,
  work: Promise<T>,
): Promise<T> {
  const result = await Promise.race([work, sleep(PATIENCE, undefined, { ref: false })]);
  if (result !== undefined) return result;
  const states = fleet.members.map(
    ({ application: { name, isWaiting, lastError } }) =>
      `${name}${isWaiting ? ' waits' : ''}: ${lastError}`,
  );
  throw timeoutError(
    [`waited in vain until ${what}`, ...states, site.koi.tell()].join('\n'),
    site.network.conflicts(VIRTUAL_ADDRESS),
  );
}
