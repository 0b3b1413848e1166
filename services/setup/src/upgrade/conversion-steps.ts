// The steps of a major upgrade: forward, back, and to its end.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Upgrade } from '@koi/lib/services/major-upgrade';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Step } from '../hosts/shell-steps.ts';
import { askGroup, type DatabaseGroup, serveAgain, untilReady } from './database-group.ts';
import { commandOf, hostsBefore } from './upgrade-course.ts';
import { notesOf, onAll, type UpgradeHosts } from './upgrade-hosts.ts';

/** What changes while the steps of a conversion are taken. */
export interface Conversion {
  upgrade: Upgrade;
  isCancelled: boolean;
}

function oldVersionOf({ moves, primary }: Upgrade): number | undefined {
  return moves[primary]?.old.version;
}

function leftOut(hosts: UpgradeHosts, upgrade: Upgrade, option: string): readonly Step[] {
  return [...hosts.absent]
    .filter(([name]) => name in upgrade.moves)
    .map(([name, why]) => ({
      title: `leaves out ${name} (${why}). When it is back, type: ${commandOf(upgrade, option)}`,
    }));
}

/** The steps while clients wait, up to the last moment at which going back loses nothing. */
export function convertSteps(
  hosts: UpgradeHosts,
  conversion: Conversion,
  before: DatabaseGroup,
  needsStandby: boolean,
): readonly Step[] {
  const { primary, wayBack, inSync, moves, service, version } = conversion.upgrade;
  const others = Object.keys(moves).filter((name) => name !== primary);
  const standbys = inSync.filter((name) => name !== primary);
  let linked: readonly string[] = [];
  const step = (title: string, work: (upgrade: Upgrade) => Promise<readonly string[]>): Step => ({
    title,
    work: async () => {
      if (conversion.isCancelled) throw refused('the command was interrupted');
      return await work(conversion.upgrade);
    },
  });
  return [
    step(`prepares PostgreSQL ${version} on all hosts`, async (upgrade) => {
      // A standby can only write what the primary's last checkpoint covers.
      await hosts.take(primary, 'prepare', upgrade);
      await hosts.takeOnAll(others, 'prepare', upgrade);
      return [];
    }),
    step(`demotes ${primary}: from now on nobody can write`, async (upgrade) => {
      await hosts.take(primary, 'hold', upgrade);
      return await hosts.order('demote', '--wait', ...before.option);
    }),
    step(`stops the servers, and compares their data`, async (upgrade) => {
      const { end, notes } = await hosts.take(primary, 'stop', upgrade);
      if (end === undefined) throw refused(`the server of ${primary} has not shut down in order`);
      conversion.upgrade = { ...upgrade, end };
      const answers = await hosts.takeOnAll(standbys, 'stop', conversion.upgrade);
      const differing = standbys.filter((name) => answers.get(name)?.end !== end);
      const differences = differing.map(
        (name) =>
          `${name} ends at ${answers.get(name)?.end ?? 'no shutdown in order'}, and ${primary} at ${end}`,
      );
      linked = standbys.filter((name) => name !== wayBack && !differing.includes(name));
      if (differing.includes(wayBack) || (needsStandby && linked.length === 0))
        throw refused(
          ['a standby that the upgrade needs is not identical', ...differences].join('\n'),
        );
      return [...notes, ...differences.map((text) => `${text}: it gets a copy`)];
    }),
    step(`converts the data of ${primary}`, async (upgrade) => {
      await hosts.take(primary, 'convert', upgrade);
      return [];
    }),
    step('links the data of the identical standbys', async (upgrade) => {
      const [group] = await Promise.all([
        askGroup(hosts, service),
        onAll(linked, (name) => hosts.link(name, upgrade)),
      ]);
      // All hosts in sync are held by now, so this stays true.
      if (group.epoch !== before.epoch || !group.manual)
        throw refused('another host has been master meanwhile, or is about to be');
      return linked.map((name) => `${name} has the new data`);
    }),
    step('notes on the hosts that the new data count', async (upgrade) => {
      const openedAt = `${new Date().toISOString().slice(0, 19).replace('T', ' ')} UTC`;
      conversion.upgrade = { ...upgrade, stage: 'open', openedAt };
      await hosts.takeOnAll(inSync, 'note', conversion.upgrade);
      return [`going back loses all writes from now on, ${openedAt}`];
    }),
  ];
}

/** For a host for which clients do not wait. If its data cannot be linked, the agent copies the primary. */
async function bringAlong(
  hosts: UpgradeHosts,
  name: string,
  upgrade: Upgrade,
): Promise<readonly string[]> {
  const { end } = await hosts.take(name, 'stop', upgrade);
  const isLinked = end === upgrade.end && hosts.facts.has(upgrade.primary);
  const failure = isLinked ? await hosts.link(name, upgrade).catch(messageOf) : undefined;
  await hosts.take(name, 'open', upgrade);
  await hosts.order('reconfigure', name);
  if (isLinked && failure === undefined) return [`${name} has linked its data`];
  return [`${name} copies the primary, unless it has the new data${failure ? `: ${failure}` : ''}`];
}

/** Makes the new version the primary. */
export function openSteps(hosts: UpgradeHosts, stored: Upgrade): readonly Step[] {
  const { primary, wayBack, inSync, service, version } = stored;
  const upgrade: Upgrade = { ...stored, stage: 'open' };
  const due = hostsBefore('upgraded', stored, hosts.stored);
  const first = due.filter((name) => inSync.includes(name) && name !== wayBack);
  const later = due.filter((name) => !inSync.includes(name));
  const open: Step = {
    title: `starts PostgreSQL ${version} on ${first.join(', ')}`,
    work: async () => {
      // No host may start it while another would still go back without asking.
      const unaware = hostsBefore('open', stored, hosts.stored).filter((one) =>
        inSync.includes(one),
      );
      await hosts.takeOnAll(unaware, 'note', upgrade);
      await hosts.takeOnAll(first, 'open', upgrade);
      return await hosts.order('reconfigure', '--all');
    },
  };
  const candidates = [primary, ...first].filter((name) => hosts.facts.has(name));
  const promote = serveAgain(hosts, service, 'waits for the new primary', { candidates });
  const rest: Step = {
    title: `PostgreSQL ${version} takes writes. Sees to the other hosts`,
    work: async () => {
      if (due.includes(wayBack)) await hosts.take(wayBack, 'keep', upgrade);
      const upgraded: Upgrade = { ...stored, stage: 'upgraded' };
      await hosts.takeOnAll(
        due.filter((one) => !later.includes(one)),
        'note',
        upgraded,
      );
      const notes = await onAll(later, async (name) => {
        const told = await bringAlong(hosts, name, upgrade);
        await hosts.take(name, 'note', upgraded);
        return told;
      });
      return [...notes.values()].flat();
    },
  };
  return [
    ...leftOut(hosts, stored, ''),
    ...(first.length === 0 ? [] : [open]),
    ...(stored.stage === 'open' ? [promote] : []),
    ...(due.length === 0 ? [] : [rest]),
  ];
}

/** What follows while clients work again. */
export function tendSteps(hosts: UpgradeHosts, stored: Upgrade): readonly Step[] {
  const { wayBack, service, openedAt, moves } = stored;
  const upgrade: Upgrade = { ...stored, stage: 'upgraded' };
  const left: string[] = [];
  const back =
    `\`${commandOf(upgrade, '--go-back')}\` returns to PostgreSQL ${oldVersionOf(upgrade)} on ${wayBack}, ` +
    `and loses all writes since ${openedAt}`;
  return [
    {
      title: 'makes statistics, and looks at the extensions and the archive',
      work: async () => {
        const { master, isServed } = await askGroup(hosts, service);
        if (!isServed)
          throw refused(`${service} has no primary`, '`koi-admin why` shows the cause');
        left.push(...(await hosts.take(master, 'tend', upgrade)).notes);
        return [];
      },
    },
    {
      title: 'left to do:',
      work: async () => [
        ...left,
        "koi has changed the service's koi-service.yaml: do the same wherever you keep copies of it",
        `when all is well, \`${commandOf(upgrade, '--finish')}\` removes the old data`,
        ...(wayBack === '' ? [] : [`until then, ${back}`]),
      ],
    },
    untilReady(
      hosts,
      Object.keys(moves).filter((name) => name !== wayBack && hosts.facts.has(name)),
    ),
  ];
}

export function backSteps(hosts: UpgradeHosts, stored: Upgrade): readonly Step[] {
  const { service, wayBack, inSync, openedAt } = stored;
  const isLossy = openedAt !== undefined;
  const upgrade: Upgrade = { ...stored, stage: 'going-back' };
  const isReturning = stored.stage === 'returning' || stored.stage === 'gone-back';
  if (isLossy && !isReturning && !hosts.facts.has(wayBack))
    throw refused(
      hosts.absent.get(wayBack) ?? `${wayBack} is gone`,
      `only ${wayBack} has the old data`,
    );
  // A command that still goes forward needs these, so it fails here or there.
  const due = hostsBefore('returning', stored, hosts.stored).toSorted(
    (one, other) => Number(inSync.includes(other)) - Number(inSync.includes(one)),
  );
  const undo: Step = {
    title: `goes back to PostgreSQL ${oldVersionOf(stored)} on ${due.join(', ')}`,
    work: async () => {
      for (const name of due) await hosts.take(name, 'note', upgrade);
      if (isLossy && !isReturning)
        await hosts.order('demote', '--wait', ...(await askGroup(hosts, service)).option);
      const answers = await hosts.takeOnAll(due, 'undo', upgrade);
      await hosts.takeOnAll(due, 'note', { ...stored, stage: 'returning' });
      await hosts.order('reconfigure', '--all');
      return notesOf(answers);
    },
  };
  const choice = isLossy ? { candidates: [wayBack], acceptsLoss: true } : { candidates: [] };
  const note: Step = {
    title: `notes that the cluster is back at PostgreSQL ${oldVersionOf(stored)}`,
    work: async () => {
      const names = hostsBefore('gone-back', stored, hosts.stored);
      await hosts.takeOnAll(names, 'note', { ...stored, stage: 'gone-back' });
      return [
        isLossy
          ? `the writes since ${openedAt} are lost. The other hosts copy ${wayBack}. Then take a new base backup`
          : 'no write is lost',
      ];
    },
  };
  return [
    ...leftOut(hosts, stored, '--go-back'),
    ...(due.length === 0 ? [] : [undo]),
    ...(stored.stage === 'gone-back'
      ? []
      : [serveAgain(hosts, service, 'waits for a primary', choice)]),
    note,
  ];
}

export function finishSteps(hosts: UpgradeHosts, stored: Upgrade): readonly Step[] {
  const { wayBack, version, service } = stored;
  const [absent] = [...hosts.absent].filter(([name]) => name in stored.moves);
  if (absent !== undefined)
    throw refused(absent[1], `all hosts take part: repair ${absent[0]}, or remove it`);
  const upgrade: Upgrade = { ...stored, stage: 'finishing' };
  const due = hostsBefore('finished', stored, hosts.stored);
  const along: Step = {
    title: `starts PostgreSQL ${version} on ${wayBack}`,
    work: () => bringAlong(hosts, wayBack, upgrade),
  };
  return [
    {
      title: 'gives up the way back',
      work: async () => {
        if (!(await askGroup(hosts, service)).isServed)
          throw refused(
            `${service} has no primary, so the old data stay`,
            '`koi-admin why` shows the cause',
          );
        // That host first: a command that goes back at the same time needs it.
        for (const name of due.toSorted((a, b) => Number(b === wayBack) - Number(a === wayBack)))
          await hosts.take(name, 'note', upgrade);
        return [];
      },
    },
    ...(due.includes(wayBack) ? [along] : []),
    {
      title: `removes the data and the configuration of PostgreSQL ${oldVersionOf(stored)}`,
      work: async () => {
        await hosts.takeOnAll(due, 'clean', upgrade);
        await hosts.takeOnAll(due, 'note', { ...stored, stage: 'finished' });
        return [];
      },
    },
    untilReady(
      hosts,
      Object.keys(stored.moves).filter((name) => hosts.facts.has(name)),
    ),
  ];
}
