// Decides what the command does, from what the administrator asks and what the hosts have stored. It is pure.
import { commandOf, STAGES, type Stage, type Upgrade } from '@koi/lib/services/major-upgrade';

/** What the administrator has asked for. */
export type RequestedAction = 'upgrade' | 'finish' | 'go-back';

/** What the command does. `open` continues an upgrade whose data are converted. */
export type Course =
  | { readonly kind: 'begin'; readonly number: number }
  | { readonly kind: 'open' | 'go-back' | 'finish'; readonly upgrade: Upgrade }
  | { readonly kind: 'nothing'; readonly text: string }
  | { readonly kind: 'refuse'; readonly text: string; readonly remedy: string };

/** The upgrade record of each host that answers; undefined for a host that has none. */
export type StoredUpgrades = ReadonlyMap<string, Upgrade | undefined>;

function rankOf(stage: Stage): number {
  return STAGES.indexOf(stage);
}

/**
 * Returns the record of the newest upgrade from the host with the latest stage, or undefined if no host has stored one.
 */
export function furthestOf(stored: StoredUpgrades): Upgrade | undefined {
  const all = [...stored.values()].filter((one) => one !== undefined);
  return all.toSorted((a, b) => b.number - a.number || rankOf(b.stage) - rankOf(a.stage))[0];
}

/** Returns the upgrade's hosts that answer, and have not reached this stage of it yet. */
export function hostsBefore(
  stage: Stage,
  upgrade: Upgrade,
  stored: StoredUpgrades,
): readonly string[] {
  return Object.keys(upgrade.moves).filter((host) => {
    const own = stored.get(host);
    return (
      stored.has(host) && (own?.number !== upgrade.number || rankOf(own.stage) < rankOf(stage))
    );
  });
}

/** Returns the hosts that have stored exactly this stage of the upgrade. */
export function hostsAt(stage: Stage, upgrade: Upgrade, stored: StoredUpgrades): readonly string[] {
  return [...stored].flatMap(([host, own]) =>
    own?.number === upgrade.number && own.stage === stage ? host : [],
  );
}

/** One of the two PostgreSQL versions of an upgrade. */
export type Side = 'old' | 'next';

/**
 * Returns whether the host `primary` runs the 'old' or the 'next' version, or undefined if it does not answer. Valid as
 * long as no host has stored that the upgrade goes back: a host stores `open` before it starts new data, and never
 * starts old ones afterwards.
 */
export function sideOf(
  primary: string,
  upgrade: Upgrade,
  stored: StoredUpgrades,
): Side | undefined {
  if (!stored.has(primary)) return undefined;
  return primary === upgrade.wayBack || hostsBefore('open', upgrade, stored).includes(primary)
    ? 'old'
    : 'next';
}

/** Whether an upgrade is finished or has gone back, and all its hosts that answer know that. */
export function hasEnded(upgrade: Upgrade, stored: StoredUpgrades): boolean {
  const { stage } = upgrade;
  const isLast = stage === 'finished' || stage === 'gone-back';
  return isLast && hostsBefore(stage, upgrade, stored).length === 0;
}

/** Decides what the command does if no upgrade is under way. */
function afterTheEnd(wish: RequestedAction, last: Upgrade | undefined): Course {
  if (wish === 'upgrade') return { kind: 'begin', number: (last?.number ?? 0) + 1 };
  if (last === undefined)
    return { kind: 'refuse', text: 'no upgrade has been started', remedy: `leave out --${wish}` };
  const isFinished = last.stage === 'finished';
  const text = `the upgrade to ${last.version} ${isFinished ? 'is finished' : 'was rolled back'}`;
  if (isFinished === (wish === 'finish')) return { kind: 'nothing', text };
  const remedy = isFinished
    ? 'the old data has been removed, so you can go back only by restoring a backup'
    : `to start again, run \`${commandOf(last)}\``;
  return { kind: 'refuse', text, remedy };
}

/**
 * Returns the record that decides the course: the furthest one. If the watchers have promoted the old version, the new
 * one has taken no writes, so the record counts as `released`, and the upgrade goes back.
 */
function decisiveOf(stored: StoredUpgrades, primary: string | undefined): Upgrade | undefined {
  const upgrade = furthestOf(stored);
  if (upgrade?.stage !== 'open' || primary === undefined) return upgrade;
  const isOvertaken = sideOf(primary, upgrade, stored) === 'old';
  return isOvertaken ? { ...upgrade, stage: 'released', openedAt: undefined } : upgrade;
}

/**
 * Decides from the request and the hosts' stored stages what the upgrade command does: begin, continue (`open`), go
 * back, finish, nothing, or refuse. `primary`: the host whose server takes writes now.
 */
export function courseOf(
  wish: RequestedAction,
  version: number,
  stored: StoredUpgrades,
  primary?: string,
): Course {
  const upgrade = decisiveOf(stored, primary);
  if (upgrade === undefined || hasEnded(upgrade, stored)) return afterTheEnd(wish, upgrade);
  const refuse = (text: string, option = ''): Course => ({
    kind: 'refuse',
    text: `the upgrade to ${upgrade.version} ${text}`,
    remedy: `run \`${commandOf(upgrade, option)}\``,
  });
  if (version !== upgrade.version)
    return refuse('has not finished', upgrade.stage === 'upgraded' ? '--finish' : '');
  switch (upgrade.stage) {
    // Nobody has written to new data, and going back is quicker than finding out what is left of them.
    case 'begun':
    case 'released':
    case 'going-back':
    case 'returning':
    case 'gone-back':
      return wish === 'finish' ? refuse('has to be rolled back') : { kind: 'go-back', upgrade };
    case 'open':
    case 'upgraded':
      if (wish === 'upgrade') return { kind: 'open', upgrade };
      if (wish === 'go-back') {
        if (upgrade.stage === 'open' && primary !== undefined && !stored.has(primary))
          return refuse(
            `may have ended on either version, and the primary ${primary} is not responding`,
            '--go-back',
          );
        return upgrade.wayBack === ''
          ? { kind: 'refuse', text: 'no host has kept the old data', remedy: 'restore a backup' }
          : { kind: 'go-back', upgrade };
      }
      return hostsBefore('upgraded', upgrade, stored).length > 0
        ? refuse('has not reached all hosts')
        : { kind: 'finish', upgrade };
    case 'finishing':
    case 'finished':
      return wish === 'go-back'
        ? refuse('can no longer be rolled back', '--finish')
        : { kind: 'finish', upgrade };
  }
}
