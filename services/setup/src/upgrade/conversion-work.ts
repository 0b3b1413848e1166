// Takes the steps while clients wait, and keeps what each of them finds for the next ones.
import { unreachable } from '@koi/lib/base/assert';
import type { WallTime } from '@koi/lib/base/time';
import type { Upgrade, UpgradeAnswer } from '@koi/lib/services/major-upgrade';
import { refused } from '@koi/lib/terminal/command-failure';
import { onAll, type UpgradeHosts } from './upgrade-hosts.ts';
import type { ConversionWork } from './upgrade-steps.ts';

/** Which standbys can link their data, and how the others differ. Throws if the upgrade needs one of the others. */
function compareEnds(
  { primary, wayBack, end }: Upgrade,
  answers: ReadonlyMap<string, UpgradeAnswer>,
  needsStandby: boolean,
) {
  const standbys = [...answers.keys()];
  const differing = standbys.filter((name) => answers.get(name)?.end !== end);
  const differences = differing.map(
    (name) =>
      `${name} stopped at ${answers.get(name)?.end ?? 'an unknown position'}, and ${primary} at ${end}`,
  );
  const identical = standbys.filter((name) => name !== wayBack && !differing.includes(name));
  if (differing.includes(wayBack) || (needsStandby && identical.length === 0))
    throw refused(
      [
        'a standby that the upgrade needs does not have exactly the same data as the primary',
        ...differences,
      ].join('\n'),
    );
  return { identical, differences };
}

/**
 * Takes the steps of an upgrade from its preparation to the stage `open`, and keeps their findings for the next ones.
 */
export class Conversion {
  /** Once this is set, `take` refuses further steps. */
  isCancelled = false;
  readonly #hosts: UpgradeHosts;
  readonly #wall: () => WallTime;
  #found: Partial<Pick<Upgrade, 'end' | 'stage' | 'openedAt'>> = {};
  /** The standbys that have exactly the primary's data, and so can link them. */
  #identical: readonly string[] = [];

  constructor(hosts: UpgradeHosts, wall: () => WallTime) {
    this.#hosts = hosts;
    this.#wall = wall;
  }

  /** The planned upgrade with what the steps have found so far. */
  withFindings(planned: Upgrade): Upgrade {
    return { ...planned, ...this.#found };
  }

  /** Takes one step on the hosts. Resolves with notes for the user. */
  async take(work: ConversionWork): Promise<readonly string[]> {
    if (this.isCancelled) throw refused('the command was interrupted');
    const hosts = this.#hosts;
    const upgrade = this.withFindings(work.upgrade);
    switch (work.kind) {
      case 'prepare':
        // A standby can only write what the primary's last checkpoint covers.
        await hosts.take(upgrade.primary, 'prepare', upgrade);
        await hosts.takeOnAll(work.standbys, 'prepare', upgrade);
        return [];
      case 'demote':
        await hosts.take(upgrade.primary, 'hold', upgrade);
        await hosts.order({ kind: 'demote', group: work.group });
        return [];
      case 'compare':
        return await this.#compare(upgrade, work.standbys, work.needsStandby);
      case 'convert':
        await hosts.take(upgrade.primary, 'convert', upgrade);
        return [];
      case 'link':
        return await this.#link(upgrade, work.epoch);
      case 'note-open':
        return await this.#noteOpen(upgrade, work.standbys);
      default:
        return unreachable(work);
    }
  }

  /** Stops the primary and the standbys, and compares their shutdown checkpoints. */
  async #compare(upgrade: Upgrade, standbys: readonly string[], needsStandby: boolean) {
    const { primary } = upgrade;
    const { end, notes } = await this.#hosts.take(primary, 'stop', upgrade);
    if (end === undefined) throw refused(`the server on ${primary} did not shut down cleanly`);
    this.#found = { end };
    const ended = this.withFindings(upgrade);
    const answers = await this.#hosts.takeOnAll(standbys, 'stop', ended);
    const { identical, differences } = compareEnds(ended, answers, needsStandby);
    this.#identical = identical;
    return [...notes, ...differences.map((text) => `${text}: that standby will get a full copy`)];
  }

  /** Sends the patch to the identical standbys. Throws if the group has left manual mode or the old primary's epoch. */
  async #link(upgrade: Upgrade, epoch: bigint) {
    const [group] = await Promise.all([
      this.#hosts.group(upgrade.service),
      onAll(this.#identical, (name) => this.#hosts.link(name, upgrade)),
    ]);
    // All hosts in sync are held by now, so this stays true.
    if (group.epoch !== epoch || !group.manual)
      throw refused('another host has been master in the meantime, or is about to become master');
    return this.#identical.map((name) => `${name} has the new data`);
  }

  /** Stores the stage `open` on the primary, then on the standbys. */
  async #noteOpen(upgrade: Upgrade, standbys: readonly string[]) {
    const openedAt = `${new Date(this.#wall()).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
    this.#found = { ...this.#found, stage: 'open', openedAt };
    const open = this.withFindings(upgrade);
    // The primary comes first. If it is gone, it may have the only new data, and the others can still go back.
    await this.#hosts.take(open.primary, 'note', open);
    await this.#hosts.takeOnAll(standbys, 'note', open);
    return [`a rollback loses all writes from now on (${openedAt})`];
  }
}
