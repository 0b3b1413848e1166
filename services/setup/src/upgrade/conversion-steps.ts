// The plans of a major upgrade: forward, back, and to its end. They are pure.
import { commandOf, type Upgrade } from '@koi/lib/services/major-upgrade';
import { refused } from '@koi/lib/terminal/command-failure';
import { remark } from '../hosts/setup-steps.ts';
import { type DatabaseGroup, isStrict } from './database-group.ts';
import { hostsAt, hostsBefore, type Side, type StoredUpgrades } from './upgrade-course.ts';
import { type Step, untilReady } from './upgrade-steps.ts';

/** What the command knows of the hosts when it makes a plan. */
export interface KnownHosts {
  readonly stored: StoredUpgrades;
  /** The hosts that do not answer, each with the reason. */
  readonly absent: ReadonlyMap<string, string>;
}

function oldVersionOf({ moves, primary }: Upgrade): number | undefined {
  return moves[primary]?.old.version;
}

function answering({ stored }: KnownHosts, names: readonly string[]): readonly string[] {
  return names.filter((name) => stored.has(name));
}

/** Returns a remark for each host of the upgrade that does not answer, with the command to type when it is back. */
function leftOut({ absent }: KnownHosts, upgrade: Upgrade, option: string): readonly Step[] {
  return [...absent]
    .filter(([name]) => name in upgrade.moves)
    .map(([name, why]) =>
      remark(`skips ${name} (${why}). When it is back, run: ${commandOf(upgrade, option)}`),
    );
}

/**
 * Returns the step that starts a watcher on each host, which restores a primary if the command is interrupted. The step
 * fails if a host in `needed` gets none.
 */
export function watchStep(upgrade: Upgrade, needed: readonly string[] = []): Step {
  const isGoingBack = upgrade.stage === 'going-back';
  return {
    kind: 'watch',
    title: 'starts a watcher on each host, in case this command is interrupted',
    upgrade,
    acceptsLoss: isGoingBack && upgrade.openedAt !== undefined,
    needed,
  };
}

function versionStep(upgrade: Upgrade, side: Side): Step {
  return { kind: 'require-version', title: 'checks the version of the primary', upgrade, side };
}

/**
 * Returns the first part of an upgrade's plan: prepare, demote the primary, convert its data, and link the standbys'.
 * Clients wait from the demotion on. It ends at the last moment at which going back loses nothing.
 */
export function convertSteps(upgrade: Upgrade, group: DatabaseGroup): readonly Step[] {
  const { primary, inSync, moves, service, version } = upgrade;
  const standbys = inSync.filter((name) => name !== primary);
  return [
    {
      kind: 'prepare',
      title: `prepares PostgreSQL ${version} on all hosts`,
      upgrade,
      standbys: Object.keys(moves).filter((name) => name !== primary),
    },
    watchStep(upgrade, inSync),
    {
      kind: 'demote',
      title: `demotes ${primary}: from now on, clients cannot write`,
      upgrade,
      group: group.group,
    },
    {
      kind: 'compare',
      title: 'stops the servers, and compares their data',
      upgrade,
      standbys,
      needsStandby: isStrict(group, service),
    },
    { kind: 'convert', title: `converts the data on ${primary}`, upgrade },
    {
      kind: 'link',
      title: 'upgrades the standbys that have identical data, using hard links',
      upgrade,
      epoch: group.epoch,
    },
    {
      kind: 'note-open',
      title: 'records on the hosts that the new data is now authoritative',
      upgrade,
      standbys,
    },
  ];
}

/**
 * Returns the steps that start the new version on the hosts in sync, promote it, and then bring the other hosts along.
 * Steps that the hosts have completed are left out.
 */
export function openSteps(hosts: KnownHosts, stored: Upgrade): readonly Step[] {
  const { primary, wayBack, inSync, service, version } = stored;
  const upgrade: Upgrade = { ...stored, stage: 'open' };
  const due = hostsBefore('upgraded', stored, hosts.stored);
  // These run the old version, and might be promoted. They change only after the new one has been.
  const released = hostsAt('released', stored, hosts.stored);
  const ready = due.filter(
    (name) => inSync.includes(name) && (name === wayBack || !released.includes(name)),
  );
  const first = ready.filter((name) => name !== wayBack);
  const open: Step = {
    kind: 'open',
    title: `starts PostgreSQL ${version} on ${first.join(', ')}`,
    upgrade,
    unaware: hostsBefore('open', stored, hosts.stored).filter(
      (name) => inSync.includes(name) && !released.includes(name),
    ),
    names: first,
  };
  const promote: Step = {
    kind: 'serve',
    title: 'waits for the new primary',
    service,
    candidates: answering(hosts, [primary, ...first]).filter((name) => !released.includes(name)),
    acceptsLoss: false,
  };
  const rest: Step = {
    kind: 'note-upgraded',
    title: `PostgreSQL ${version} is accepting writes. Updates the remaining hosts`,
    upgrade,
    keeper: due.find((name) => name === wayBack),
    ready,
    later: due.filter((name) => !ready.includes(name)),
  };
  return [
    ...leftOut(hosts, stored, ''),
    ...(first.length === 0 ? [] : [open]),
    ...(stored.stage === 'open' ? [promote, versionStep(upgrade, 'next')] : []),
    ...(due.length === 0 ? [] : [rest]),
  ];
}

/**
 * Returns the steps after the new version takes writes: make statistics, list the administrator's remaining tasks, and
 * wait until the hosts are ready.
 */
export function tendSteps(hosts: KnownHosts, stored: Upgrade): readonly Step[] {
  const { wayBack, openedAt, moves } = stored;
  const upgrade: Upgrade = { ...stored, stage: 'upgraded' };
  const back =
    `you can run \`${commandOf(upgrade, '--go-back')}\` to return to PostgreSQL ` +
    `${oldVersionOf(upgrade)} on ${wayBack}, which loses all writes since ${openedAt}`;
  return [
    {
      kind: 'tend',
      title: 'updates the statistics, and checks the extensions and the archive',
      upgrade,
    },
    {
      kind: 'list-tasks',
      title: 'left to do:',
      tasks: [
        "koi has changed the service's koi-service.yaml: make the same change in any copies that you keep",
        `when everything works, run \`${commandOf(upgrade, '--finish')}\` to remove the old data`,
        ...(wayBack === '' ? [] : [`until then, ${back}`]),
      ],
    },
    untilReady(answering(hosts, Object.keys(moves)).filter((name) => name !== wayBack)),
  ];
}

/**
 * Returns the plan that rolls an upgrade back to the old version. If the new one may have taken writes, these are lost.
 * Throws if the only host with the old data is needed and does not answer.
 */
export function backSteps(hosts: KnownHosts, stored: Upgrade): readonly Step[] {
  const { service, wayBack, inSync, openedAt } = stored;
  const isLossy = openedAt !== undefined;
  const isReturning = stored.stage === 'returning' || stored.stage === 'gone-back';
  if (isLossy && !isReturning && !hosts.stored.has(wayBack))
    throw refused(
      hosts.absent.get(wayBack) ?? `${wayBack} is gone`,
      `only ${wayBack} has the old data`,
    );
  // The hosts in sync come first. A concurrent command that still goes forward needs them, so one of the two commands
  // fails.
  const due = hostsBefore('returning', stored, hosts.stored).toSorted(
    (one, other) => Number(inSync.includes(other)) - Number(inSync.includes(one)),
  );
  const undo: Step = {
    kind: 'undo',
    title: `rolls back to PostgreSQL ${oldVersionOf(stored)} on ${due.join(', ')}`,
    upgrade: { ...stored, stage: 'going-back' },
    names: due,
    demotes: isLossy && !isReturning,
  };
  const serve: Step = {
    kind: 'serve',
    title: 'waits for a primary',
    service,
    candidates: isLossy ? [wayBack] : [],
    acceptsLoss: isLossy,
  };
  const release: Step = {
    kind: 'release',
    title: 'lets koi use the old data again',
    upgrade: { ...stored, stage: 'released' },
    names: hostsBefore('open', stored, hosts.stored),
  };
  const undoing = due.length === 0 ? [] : [undo];
  const watch = watchStep({ ...stored, stage: 'going-back' });
  // A host that does not answer may start the new version. So no host stores `going-back` before the old one has won.
  const isUndecided = stored.stage === 'begun' || stored.stage === 'released';
  const back = isUndecided
    ? [watch, release, serve, versionStep(stored, 'old'), ...undoing]
    : [watch, ...undoing, serve];
  return [
    ...leftOut(hosts, stored, '--go-back'),
    ...(stored.stage === 'gone-back' ? undoing : back),
    {
      kind: 'note-gone-back',
      title: `records that the cluster is back on PostgreSQL ${oldVersionOf(stored)}`,
      upgrade: { ...stored, stage: 'gone-back' },
      names: hostsBefore('gone-back', stored, hosts.stored),
      result: isLossy
        ? `the writes since ${openedAt} are lost. The other hosts now copy the data from ${wayBack}. ` +
          'When they have finished, take a new base backup'
        : 'no writes were lost',
    },
  ];
}

/**
 * Returns the plan of `--finish`: give up the rollback, upgrade the host that has kept the old data, and remove the old
 * version's files everywhere. Throws if a host of the upgrade does not answer.
 */
export function finishSteps(hosts: KnownHosts, stored: Upgrade): readonly Step[] {
  const { number, version } = stored;
  const [absent] = [...hosts.absent].filter(([name]) => name in stored.moves);
  if (absent !== undefined)
    throw refused(
      absent[1],
      `this step needs all hosts: repair ${absent[0]}, or remove it from the cluster`,
    );
  // The way back cannot be brought along again after its old data are removed. So that step stores that there is none.
  const hasSwitched = [...hosts.stored.values()].some(
    (own) => own?.number === number && own.wayBack === '',
  );
  const wayBack = hasSwitched ? '' : stored.wayBack;
  const upgrade: Upgrade = { ...stored, stage: 'finishing', wayBack };
  const due = hostsBefore('finished', stored, hosts.stored);
  const along: Step = {
    kind: 'bring-along',
    title: `starts PostgreSQL ${version} on ${wayBack}`,
    upgrade,
    name: wayBack,
  };
  return [
    {
      kind: 'give-up-way-back',
      title: 'gives up the option to roll back',
      upgrade,
      // That host first: a command that goes back at the same time needs it.
      names: due.toSorted((a, b) => Number(b === wayBack) - Number(a === wayBack)),
    },
    ...(due.includes(wayBack) ? [along] : []),
    {
      kind: 'clean',
      title: `removes the data and the configuration of PostgreSQL ${oldVersionOf(stored)}`,
      upgrade: { ...upgrade, wayBack: '' },
      names: due,
    },
    untilReady(answering(hosts, Object.keys(stored.moves))),
  ];
}
