// Describes what an upgrade removes on each host, and refuses an adoption that would replace other data. It is pure.
import { formatBytes } from '@koi/lib/base/byte-size';
import type { Removal, Upgrade, UpgradeAnswer } from '@koi/lib/services/major-upgrade';
import { refused } from '@koi/lib/terminal/command-failure';
import { notesOf } from './upgrade-hosts.ts';

type Answers = ReadonlyMap<string, UpgradeAnswer>;

/** How many kept files are named for one reason. An archive that has failed for days lacks thousands of files. */
const NAMED_MAX = 20;

function keptIn({ kept }: Removal): readonly string[] {
  return [...Map.groupBy(kept, ({ reason }) => reason)].flatMap(([reason, own]) => [
    ...own.slice(0, NAMED_MAX).map(({ path }) => `keeps ${path}: ${reason}`),
    ...(own.length > NAMED_MAX ? [`keeps ${own.length - NAMED_MAX} more for the same reason`] : []),
  ]);
}

function describeEach(answers: Answers, describe: (removal: Removal) => readonly string[]) {
  const described = [...answers].map(([name, { removal }]): [string, UpgradeAnswer] => {
    if (removal === undefined)
      throw refused(`${name} has not reported which files it would remove`);
    return [name, { notes: [...describe(removal)] }];
  });
  return notesOf(new Map(described));
}

/**
 * Returns sentences on which old files each host would remove and keep. `start` follows the hosts' names in each.
 * Throws if a host has not reported that.
 */
export function describeRemoval(answers: Answers, start = ''): readonly string[] {
  return describeEach(answers, (removal) =>
    [
      ...removal.removed.map(({ path, bytes }) => `removes ${formatBytes(bytes)} in ${path}`),
      ...keptIn(removal),
    ].map((sentence) => `${start}${sentence}`),
  );
}

/** Returns sentences on which old files each host has kept, and why. Throws if a host has not reported that. */
export function describeKept(answers: Answers): readonly string[] {
  return describeEach(answers, keptIn);
}

/**
 * Throws if a host's new data directory has a user's databases that are neither the adopted data of `primary` nor
 * managed by koi. The copy of the adopted data would replace them.
 */
export function requireReplaceable(
  answers: Answers,
  primary: string,
  moves: Upgrade['moves'],
): void {
  const adopted = answers.get(primary)?.found?.system;
  for (const [name, { found }] of answers) {
    if (found === undefined || found.isManaged || found.system === adopted) continue;
    throw refused(
      `on ${name}, ${moves[name]?.next.data} contains different databases from those on ${primary}`,
      'move them elsewhere, because a copy would replace them',
    );
  }
}
