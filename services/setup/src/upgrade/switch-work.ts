// Takes the steps that give hosts the new data or the old ones again, and that remove the old ones.
import { unreachable } from '@koi/lib/base/assert';
import { messageOf } from '@koi/lib/base/caught-error';
import { commandOf, type Upgrade } from '@koi/lib/services/major-upgrade';
import { refused } from '@koi/lib/terminal/command-failure';
import { describeKept } from './removal-plan.ts';
import { sideOf } from './upgrade-course.ts';
import { notesOf, onAll, type UpgradeHosts } from './upgrade-hosts.ts';
import type { SwitchWork } from './upgrade-steps.ts';

type WorkOf<Kind> = Extract<SwitchWork, { kind: Kind }>;

/**
 * Switches a host to the new version while clients already work. If its data cannot be linked, the agent copies the
 * primary. Resolves with a note on which of the two happens.
 */
async function bringAlong(hosts: UpgradeHosts, name: string, upgrade: Upgrade) {
  const { end } = await hosts.take(name, 'stop', upgrade);
  const isLinked = end === upgrade.end && hosts.facts.has(upgrade.primary);
  const failure = isLinked ? await hosts.link(name, upgrade).catch(messageOf) : undefined;
  await hosts.take(name, 'open', upgrade);
  await hosts.order({ kind: 'reconfigure', name });
  if (isLinked && failure === undefined) return [`${name} has upgraded its data using hard links`];
  return [
    `${name} copies the data from the primary, unless it already has the new data${failure ? `: ${failure}` : ''}`,
  ];
}

/** Has the way back keep its old data, brings the remaining hosts along, and stores the stage `upgraded`. */
async function noteUpgraded(hosts: UpgradeHosts, work: WorkOf<'note-upgraded'>) {
  const { upgrade, keeper, ready, later } = work;
  if (keeper !== undefined) await hosts.take(keeper, 'keep', upgrade);
  const upgraded: Upgrade = { ...upgrade, stage: 'upgraded' };
  await hosts.takeOnAll(ready, 'note', upgraded);
  const notes = await onAll(later, async (name) => {
    const told = await bringAlong(hosts, name, upgrade);
    await hosts.take(name, 'note', upgraded);
    return told;
  });
  return [...notes.values()].flat();
}

async function undo(hosts: UpgradeHosts, { upgrade, names, demotes }: WorkOf<'undo'>) {
  for (const name of names) await hosts.take(name, 'note', upgrade);
  if (demotes) {
    const { group } = await hosts.group(upgrade.service);
    await hosts.order({ kind: 'demote', group });
  }
  const answers = await hosts.takeOnAll(names, 'undo', upgrade);
  await hosts.takeOnAll(names, 'note', { ...upgrade, stage: 'returning' });
  await hosts.order({ kind: 'reconfigure-all' });
  return notesOf(answers);
}

/** Returns the host on which the service is promoted. Throws with the message `refusal` if there is none. */
async function primaryOf(hosts: UpgradeHosts, service: string, refusal: string): Promise<string> {
  const { master, isServed } = await hosts.group(service);
  if (!isServed) throw refused(refusal, 'run `koi-admin why` to see the cause');
  return master;
}

async function requireVersion(hosts: UpgradeHosts, { upgrade, side }: WorkOf<'require-version'>) {
  const { service, moves } = upgrade;
  const primary = await primaryOf(hosts, service, `${service} has no primary`);
  const found = sideOf(primary, upgrade, hosts.stored);
  if (found === side) return;
  const again = `run \`${commandOf(upgrade)}\``;
  if (found === undefined)
    throw refused(
      `${primary} is accepting writes, but koi cannot query its version`,
      `when ${primary} is reachable over ssh, ${again}`,
    );
  throw refused(
    `${primary} is accepting writes with PostgreSQL ${moves[primary]?.[found].version}, and nothing was lost`,
    `${again} again`,
  );
}

/**
 * Takes one step after the conversion: one that switches hosts to the new data or back to the old ones, checks or tends
 * the primary, or removes the old data. Resolves with notes for the user.
 */
export async function switchData(
  hosts: UpgradeHosts,
  work: SwitchWork,
): Promise<readonly string[]> {
  const { upgrade } = work;
  const { service } = upgrade;
  switch (work.kind) {
    case 'open':
      // No host may start the new version while another would still go back without asking.
      await hosts.takeOnAll(work.unaware, 'note', upgrade);
      await hosts.takeOnAll(work.names, 'open', upgrade);
      await hosts.order({ kind: 'reconfigure-all' });
      return [];
    case 'note-upgraded':
      return await noteUpgraded(hosts, work);
    case 'tend': {
      const primary = await primaryOf(hosts, service, `${service} has no primary`);
      return (await hosts.take(primary, 'tend', upgrade)).notes;
    }
    case 'release':
      await hosts.takeOnAll(work.names, 'release', upgrade);
      return [];
    case 'require-version':
      await requireVersion(hosts, work);
      return [];
    case 'undo':
      return await undo(hosts, work);
    case 'note-gone-back':
      await hosts.takeOnAll(work.names, 'note', upgrade);
      return [work.result];
    case 'give-up-way-back':
      await primaryOf(hosts, service, `${service} has no primary, so koi keeps the old data`);
      for (const name of work.names) await hosts.take(name, 'note', upgrade);
      return [];
    case 'bring-along':
      return await bringAlong(hosts, work.name, upgrade);
    case 'clean': {
      const answers = await hosts.takeOnAll(work.names, 'clean', upgrade);
      await hosts.takeOnAll(work.names, 'note', { ...upgrade, stage: 'finished' });
      return describeKept(answers);
    }
    default:
      return unreachable(work);
  }
}
