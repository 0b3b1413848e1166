// Plays one drill on a new cluster: work by hand, a failure while the drilled standby is behind, and the way back.
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Combination } from './plan/combination.ts';
import type { Drill } from './plan/drill.ts';
import { type Played, playFailure } from './play-combination.ts';
import { stepsOn } from './site/drilled-server.ts';
import type { Roles } from './site/strikes.ts';
import type { TakeoverSite } from './site/takeover-site.ts';
import { waitFor } from './site/wait-for.ts';
import { awaitWayBack } from './site/way-back.ts';

/** Longer than the lease and its grace. */
const OUTAGE: Duration = 8_000;

/** Scripts that run at the start of maintenance still finish. */
const LAST_SCRIPTS: Duration = 2_000;

/** The standby misses this many confirmed rows. An only standby misses none, since commits wait for it. */
const MISSED_ROWS = 5;
const MISSING_MAX: Duration = 1_000;

/** Too short for koi to give the standby up. */
const LAG: Duration = 4_000;

export async function playDrill(
  site: TakeoverSite,
  combination: Combination,
  drill: Drill,
): Promise<Played> {
  const first = await site.view();
  site.client.begin(`${combination.number}`);
  if (drill.followsOutage) {
    site.note('the switch forwards nothing');
    const restore = site.network.stopSwitch();
    await sleep(OUTAGE);
    restore();
  }
  const typed = [...(await settle(site, 'before the drill'))];
  const { master } = await site.view();
  const other = (primary: string) => site.members.find((host) => host !== primary) ?? '';
  const drilled = drill.isOnPrimary ? master : other(master);
  await workByHand(site, drill, drilled, master);
  if (!drill.isSudden) typed.push(...(await settle(site, 'after the drill')));

  const view = await site.view();
  const primary = view.master || master;
  const roles = { primary, standby: drilled === primary ? other(primary) : drilled };
  const lag = holdBack(site, roles);
  const enough = site.client.writes.length + MISSED_ROWS;
  await waitFor(MISSING_MAX, () => site.client.writes[enough]);
  const failure = playFailure(site, combination, { first, view, ...roles, lift: () => lag });
  const [{ seen, commands }] = await Promise.all([failure, lag]);
  return { seen, commands: [...typed, ...commands] };
}

/** Returns the commands that koi has asked for. */
async function settle(site: TakeoverSite, when: string): Promise<readonly string[]> {
  const { commands, unsettled } = await awaitWayBack(site);
  if (unsettled !== undefined) throw new Error(`not all hosts follow ${when}: ${unsettled}`);
  return commands;
}

async function workByHand(site: TakeoverSite, drill: Drill, host: string, primary: string) {
  const steps = stepsOn(site, host, primary);
  if (drill.shelter === 'maintenance') {
    await setMaintenance(site, true);
    await sleep(LAST_SCRIPTS);
  }
  if (drill.shelter === 'stopped') await site.type(`koi-admin stop ${host}`);
  for (const [index, step] of drill.steps.entries()) {
    site.note(`by hand on ${host}: ${step}`);
    try {
      await steps[step]();
    } catch (error) {
      // koi may stop the server first. And an administrator whose last start fails leaves the rest to koi.
      const isLastStart = step === 'start' && index === drill.steps.length - 1;
      if (drill.shelter !== 'none' && !isLastStart) throw error;
      site.note(`that has failed: ${messageOf(error)}`);
    }
  }
  if (drill.shelter === 'maintenance') await setMaintenance(site, false);
  if (drill.shelter === 'stopped') await site.type(`koi-admin start ${host}`);
}

async function setMaintenance(site: TakeoverSite, on: boolean): Promise<void> {
  await site.type(`koi-admin maintenance ${on ? 'on' : 'off'}`);
  await site.koi.until(`maintenance is ${on} on all hosts`, ({ runners }) =>
    runners.every(({ maintenance }) => maintenance === on),
  );
}

/** Drops what the primary's server sends to the standby, and resolves when that has ended. */
async function holdBack({ network, database }: TakeoverSite, { primary, standby }: Roles) {
  const nft = (...lines: string[]) => network.run(standby, '/usr/sbin/nft', lines.join('; '));
  nft(
    'add table ip lag',
    'add chain ip lag in { type filter hook input priority 0; }',
    `add rule ip lag in ip saddr ${network.addressOf(primary)} tcp sport ${database.port} drop`,
  );
  await sleep(LAG);
  nft('delete table ip lag');
}
