// Plays one combination on a healthy cluster: the conditions, koi's claim, the failure, and the way back.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { TRIED_DATABASES } from './databases/tried-databases.ts';
import { type Combination, conditionsOf, type Place } from './plan/combination.ts';
import { NOTICED_WITHIN } from './plan/condition-list.ts';
import {
  type Claim,
  firstWriteAfter,
  isNamed,
  isTakeover,
  type Observation,
  outageBound,
  TAKEOVER_LIMIT,
} from './plan/takeover-judge.ts';
import { ConditionScene } from './site/condition-scene.ts';
import { claimOf } from './site/koi-claims.ts';
import { type Roles, STRIKES, type Struck } from './site/strikes.ts';
import type { TakeoverSite } from './site/takeover-site.ts';
import { waitFor, within } from './site/wait-for.ts';
import { awaitWayBack } from './site/way-back.ts';

const CONDITION_MAX: Duration = 30_000;

/** The run waits this much longer than koi may take, to tell a slow takeover from one that never comes. */
const BEYOND_BOUND: Duration = 20_000;

/** If koi was not READY, nothing is promised. A failure lasts at least until koi has tried a takeover. */
const UNPROMISED_MAX: Duration = 6_000;

/** The failure of a standby lasts until koi has noticed it, although the client may write all the time. */
const STANDBY_AWAY: Duration = 3_000;

/** A refusal comes at once, and the client must also write after it. */
const AFTER_DECLINE: Duration = 1_500;

export interface Played {
  readonly seen: Observation;
  readonly commands: readonly string[];
}

export async function playCombination(
  site: TakeoverSite,
  combination: Combination,
): Promise<Played> {
  const first = await site.view();
  site.client.begin(`${combination.number}`);
  const scene = new ConditionScene(site, first.master);
  for (const { name, place } of combination.conditions) {
    site.note(`${name} on the ${place}`);
    const begin = TRIED_DATABASES[combination.database].conditions[name];
    if (begin === undefined) throw new Error(`there is no condition ${name}`);
    await within(CONDITION_MAX, name, begin(scene, hostsAt(site, first.master, place)));
  }
  const view = await afterNotice(site, combination);
  // A condition may have moved the primary.
  const primary = view.master || first.master;
  const [standby = ''] = hostsAt(site, primary, 'standby');
  const lift = () => scene.lift();
  return await playFailure(site, combination, { first, view, primary, standby, lift });
}

interface Prelude extends Roles {
  /** The cluster before the client's first write, and just before the failure. */
  readonly first: Cluster;
  readonly view: Cluster;
  /** Ends the conditions. */
  lift(): Promise<void>;
}

/** Causes the failure, waits for the client's next write, repairs the failure, and waits until all hosts follow. */
export async function playFailure(
  site: TakeoverSite,
  combination: Combination,
  { first, view, primary, standby, lift }: Prelude,
): Promise<Played> {
  const { client } = site;
  const claim = claimOf(view);
  site.note(`${combination.failure} of ${primary} and ${standby}, after ${JSON.stringify(claim)}`);

  client.isEager = true;
  const struck = await STRIKES[combination.failure](site, { primary, standby }, combination);
  if (struck.isDeclined) await sleep(AFTER_DECLINE);
  else await untilServed(site, combination, claim, { ...struck, primary });
  client.isEager = false;

  const liftedAt = performance.now();
  site.note('the conditions are lifted, and the failure is repaired');
  await lift();
  struck.repair();
  const { commands, unsettled, lost } = await awaitWayBack(site);
  const writes = [...client.writes];
  const elections = Number((await site.view()).epoch - first.epoch);
  const { failedAt, isDeclined } = struck;
  const errors = client.errorsOf(primary);
  const course = { failedAt, liftedAt, isDeclined, writes, errors, elections };
  return { seen: { claim, primary, ...course, lost, unsettled }, commands };
}

function hostsAt(site: TakeoverSite, primary: string, place: Place): readonly string[] {
  const standbys = site.members.filter((host) => host !== primary);
  return { primary: [primary], standby: standbys.slice(0, 1), standbys }[place];
}

/** The cluster when koi has named a condition, or has had the time for that. */
async function afterNotice(site: TakeoverSite, combination: Combination): Promise<Cluster> {
  const times = conditionsOf(combination).map((one) => one.noticedWithin ?? NOTICED_WITHIN);
  const named = await waitFor(Math.max(...times), async () => {
    const view = await site.view();
    return isNamed(combination, claimOf(view)) ? view : undefined;
  });
  return named ?? (await site.view());
}

async function untilServed(
  { client }: TakeoverSite,
  { failure }: Combination,
  { isReady, time = 0, warnsOfOutage }: Claim,
  { failedAt, primary }: Struck & Pick<Roles, 'primary'>,
): Promise<void> {
  const takesOver = isTakeover(failure, { isDeclined: false });
  const unpromised = takesOver ? TAKEOVER_LIMIT : UNPROMISED_MAX;
  const isPromised = isReady && (takesOver || !warnsOfOutage);
  const patience = isPromised ? outageBound(failure, time) + BEYOND_BOUND : unpromised;
  if (failure.startsWith('standby')) await sleep(STANDBY_AWAY);
  const since = failure.startsWith('standby') ? performance.now() : failedAt;
  await waitFor(patience, () =>
    firstWriteAfter(failure, {
      writes: client.writes,
      errors: client.errorsOf(primary),
      failedAt: since,
      primary,
    }),
  );
}
