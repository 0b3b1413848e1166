// Decides what the command does, from what the administrator asks and what the hosts have stored. It is pure.
import { STAGES, type Stage, type Upgrade } from '@koi/lib/services/major-upgrade';

export type Wish = 'upgrade' | 'finish' | 'go-back';

export type Course =
  | { readonly kind: 'begin'; readonly number: number }
  | { readonly kind: 'open' | 'go-back' | 'finish'; readonly upgrade: Upgrade }
  | { readonly kind: 'nothing'; readonly text: string }
  | { readonly kind: 'refuse'; readonly text: string; readonly remedy: string };

/** What each host that answers has stored. */
export type Stored = ReadonlyMap<string, Upgrade | undefined>;

function rankOf(stage: Stage): number {
  return STAGES.indexOf(stage);
}

/** The newest upgrade, as the host has it that has come furthest. */
export function furthestOf(stored: Stored): Upgrade | undefined {
  const all = [...stored.values()].filter((one) => one !== undefined);
  return all.toSorted((a, b) => b.number - a.number || rankOf(b.stage) - rankOf(a.stage))[0];
}

/** Those of an upgrade's hosts that answer, and have not reached a stage of it. */
export function hostsBefore(stage: Stage, upgrade: Upgrade, stored: Stored): readonly string[] {
  return Object.keys(upgrade.moves).filter((host) => {
    const own = stored.get(host);
    return (
      stored.has(host) && (own?.number !== upgrade.number || rankOf(own.stage) < rankOf(stage))
    );
  });
}

export function commandOf({ version }: Pick<Upgrade, 'version'>, option = ''): string {
  return `koi-setup upgrade-postgresql ${version} ${option}`.trim();
}

function afterTheEnd(wish: Wish, last: Upgrade | undefined): Course {
  if (wish === 'upgrade') return { kind: 'begin', number: (last?.number ?? 0) + 1 };
  if (last === undefined)
    return { kind: 'refuse', text: 'no upgrade has begun', remedy: `leave out --${wish}` };
  const isFinished = last.stage === 'finished';
  const text = `the upgrade to ${last.version} ${isFinished ? 'is finished' : 'has gone back'}`;
  if (isFinished === (wish === 'finish')) return { kind: 'nothing', text };
  const remedy = isFinished
    ? 'the old data are removed, so only a backup leads back'
    : `\`${commandOf(last)}\` begins anew`;
  return { kind: 'refuse', text, remedy };
}

export function courseOf(wish: Wish, version: number, stored: Stored): Course {
  const upgrade = furthestOf(stored);
  const hasEnded = upgrade?.stage === 'finished' || upgrade?.stage === 'gone-back';
  if (
    upgrade === undefined ||
    (hasEnded && hostsBefore(upgrade.stage, upgrade, stored).length === 0)
  )
    return afterTheEnd(wish, upgrade);
  const refuse = (text: string, option = ''): Course => ({
    kind: 'refuse',
    text: `the upgrade to ${upgrade.version} ${text}`,
    remedy: `type \`${commandOf(upgrade, option)}\``,
  });
  if (version !== upgrade.version)
    return refuse('has not ended', upgrade.stage === 'upgraded' ? '--finish' : '');
  switch (upgrade.stage) {
    // Nobody has written to new data, and going back is quicker than finding out what is left of them.
    case 'begun':
    case 'going-back':
    case 'returning':
    case 'gone-back':
      return wish === 'finish' ? refuse('has to go back') : { kind: 'go-back', upgrade };
    case 'open':
    case 'upgraded':
      if (wish === 'upgrade') return { kind: 'open', upgrade };
      if (wish === 'go-back') {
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
        ? refuse('has given up the way back', '--finish')
        : { kind: 'finish', upgrade };
  }
}
