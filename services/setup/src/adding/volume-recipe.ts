// The recipe for the agent `drbd`: it creates a volume from the master's directory, or prepares a replaced disk.

import { dirname } from 'node:path';
import { groupOption } from '@koi/lib/base/group-name';
import { listIn, textIn } from '@koi/lib/services/host-inventory';
import { fullUnitName } from '@koi/lib/services/unit-name';
import { isDatabase } from '@koi/lib/settings/databases';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import { countOfFiles } from '../hosts/files-services.ts';
import { type User, type Volume, volumeStep } from '../hosts/volume-request.ts';
import {
  labelStep,
  mountPointStep,
  sizeOnMaster,
  toolsStep,
  volumeIn,
} from '../volumes/standby-steps.ts';
import {
  howToStartAgain,
  judgeFirstDevice,
  judgeStandbyDevice,
  keptPathOf,
  needsLabel,
  requireModule,
  requireMovable,
  requireNoUsers,
  requireRoom,
  sizeText,
  sourceOf,
  stateOf,
} from '../volumes/volume-rules.ts';
import type { AddingStep } from './adding-work.ts';
import type { Obstacles } from './obstacles.ts';
import { type Draft, withAgent } from './service-draft.ts';
import type { Holder, VolumeSurvey } from './service-recipe.ts';
import { namesOf, type Recipe, type Situation } from './service-recipe.ts';
import { orderOf, startsAfter } from './start-order.ts';
import { textInForce } from './typed-settings.ts';

type VolumeSituation = Situation & VolumeSurvey;

/** Runs a check of one host, and records its refusal with the host's name. */
function checkOn<Value>({ name }: Holder, obstacles: Obstacles, check: () => Value) {
  try {
    return check();
  } catch (error) {
    const named =
      error instanceof Failure && refused(`on ${name}: ${error.message}`, ...error.hints);
    return obstacles.add(named || error, { name });
  }
}

/**
 * Returns the host on which an interrupted command has started to create the volume, unless its device has been erased
 * since.
 */
function begunOn({ holders }: VolumeSurvey): Holder | undefined {
  return holders.find(
    ({ facts }) =>
      facts.note !== undefined &&
      facts.note.stage !== 'labelling' &&
      stateOf(facts, facts.note.volume) !== 'blank',
  );
}

function describeFiles({ name, facts: { directory } }: Holder): string {
  return `${name} has ${countOfFiles(directory.files)} (${sizeText(directory.bytes)})`;
}

/** Returns the host whose files go onto the volume. Throws if another host may have the right ones. */
function chooseFirst(situation: VolumeSituation): Holder {
  const { holders, master, usual, draft } = situation;
  const option = groupOption(draft.group);
  const begun = begunOn(situation);
  if (begun !== undefined) {
    if (master === '' || master === begun.name) return begun;
    throw refused(
      'an interrupted command started to create the volume from the files on ' +
        `${begun.name}, but ${master} is now the master and may have newer files`,
      `to continue with the files of ${begun.name}, run \`koi-admin demote${option}\`, and then this command again`,
      ...howToStartAgain(volumeIn(draft.settings)),
    );
  }
  const filled = holders.filter(({ facts }) => facts.directory.files > 0);
  const name = master || (filled[0] ?? usual).name;
  const first = holders.find((one) => one.name === name);
  const remedy = `to make the host with the right files the master, run \`koi-admin promote HOST${option}\``;
  if (first === undefined)
    throw refused(`the master ${name} is not one of the volume's hosts`, remedy);
  const isClear = master === '' ? filled.length < 2 : filled.length === 0 || filled.includes(first);
  if (isClear || first.facts.directory.fault !== undefined) return first;
  throw refused(
    `koi fills the volume with the master's files, but ${master || 'no host'} is ` +
      `master, and ${holders.map(describeFiles).join(' and ')}`,
    remedy,
    'or move the files on the other host out of the way',
  );
}

/** Returns the typed port or minor, or else the first free one. */
function chooseNumber({ draft, holders }: VolumeSituation, key: 'port' | 'minor'): string {
  const { agent, settings, others } = draft;
  const used = [
    ...withAgent(others, 'drbd').map(({ written }) => Number(textInForce(agent, written, key))),
    ...(key === 'port' ? others.map(({ written }) => Number(textIn(written, key))) : []),
    ...holders.flatMap(({ host, facts }) =>
      key === 'port' ? [...facts.ports, ...host.inventory.ports] : facts.minors,
    ),
  ];
  let number = Number(textInForce(agent, settings, key));
  if (key in settings && used.includes(number))
    throw refused(
      `${key} ${number} is already in use`,
      `leave out ${key}=, so that koi chooses a free one`,
    );
  while (used.includes(number)) number += 1;
  return `${number}`;
}

/** Returns the services of the group that may use the directory. Throws if one would start before the volume. */
function applicationsOf(draft: Draft) {
  const found = draft.others.filter(
    ({ group, written }) => group === draft.group && orderOf(written) === 'after',
  );
  const early = found.find((one) => !startsAfter(one, { ...draft, written: {} }));
  if (early === undefined) return found;
  throw refused(
    `${early.name} would not wait until the volume is mounted`,
    `give ${early.name} a higher priority than the volume's ${draft.priority}, or choose a lower one with --priority`,
  );
}

/** Whether a process belongs to a service that the demotion of the group stops. */
function isStoppedByDemotion({ unit }: User, { others, group }: Draft): boolean {
  const units = others
    .filter((one) => one.group === group)
    .map(({ written }) => fullUnitName(textIn(written, 'unit')));
  return unit !== '' && (unit.startsWith('koi-') || units.includes(unit));
}

/** Returns the state of a standby's device. Throws if koi may not prepare that device or the directory. */
function checkStandby({ facts }: Holder, subject: Volume, bytes: number) {
  const state = judgeStandbyDevice(facts, subject, bytes);
  requireMovable(facts.directory, subject.directory);
  requireNoUsers(facts.directory.users, subject.directory);
  return state;
}

/** Returns the steps that install DRBD's tools where they are missing, and turn off their usage counter. */
function preparationOf(holders: readonly Holder[]): readonly AddingStep[] {
  return holders
    .filter(({ facts }) => facts.packages.length > 0 || facts.countsUsage)
    .map(({ host, facts }) => toolsStep(host, facts.packages));
}

function finishStep({ host, name }: Holder, subject: Volume): AddingStep {
  return volumeStep(
    host,
    { kind: 'finish', ...subject },
    `records on ${name} that the volume is in service`,
  );
}

/** Throws all reasons why the volume cannot be created. */
function requireCreatable(
  situation: VolumeSituation,
  first: Holder,
  subject: Volume,
  obstacles: Obstacles,
): void {
  const { facts } = first;
  for (const one of situation.holders)
    checkOn(one, obstacles, () => requireModule(one.facts.module));
  checkOn(first, obstacles, () => {
    judgeFirstDevice(facts, subject);
    requireRoom(facts.device, facts.directory, subject);
  });
  checkOn(first, obstacles, () => {
    sourceOf(facts, subject);
    const otherUsers = facts.directory.users.filter(
      (user) => !isStoppedByDemotion(user, situation.draft),
    );
    requireNoUsers(otherUsers, subject.directory);
  });
  for (const one of situation.holders.filter((other) => other !== first))
    checkOn(one, obstacles, () => {
      const state = checkStandby(one, subject, facts.device.bytes);
      if (state === 'live' || state === 'formatted')
        throw refused(
          `${subject.device} already contains this volume's data`,
          ...howToStartAgain(subject),
        );
    });
  obstacles.requireNone();
}

/** Returns the recipe for a new volume, which is filled with the files of one host. */
function creationRecipe(situation: VolumeSituation, obstacles: Obstacles): Recipe {
  const { draft, holders, isManual, master } = situation;
  if (situation.maintenance)
    throw refused(
      'a volume cannot be added while maintenance is on',
      'run `koi-admin maintenance off` first',
    );
  const first = chooseFirst(situation);
  const standbys = holders.filter((one) => one !== first);
  const found = {
    volume: begunOn(situation)?.facts.note?.volume ?? situation.newId,
    port: chooseNumber(situation, 'port'),
    minor: chooseNumber(situation, 'minor'),
  };
  const subject = volumeIn({ ...draft.settings, ...found });
  const { device, directory } = subject;
  const isUsed = applicationsOf(draft).length > 0 || first.facts.directory.users.length > 0;
  requireCreatable(situation, first, subject, obstacles);
  const stops = isUsed && !isManual;
  const { group } = draft;
  const stopped = draft.others.filter((one) => one.group === group);
  const leaves = isUsed
    ? 'the application stays stopped until this command has finished. ' +
      `If ${directory} on ${first.name} still contains its files, ` +
      `you can run \`koi-admin promote ${first.name}${groupOption(group)}\` to start it without the volume`
    : `the original files are in ${directory} or in ${keptPathOf(directory)}`;
  const demote: AddingStep = {
    kind: 'demote',
    host: first.host,
    group,
    title: `stops the services on ${master || first.name}, without a failover`,
    leaves,
  };
  const hasDatabase = stopped.some(({ written }) => isDatabase(textIn(written, 'agent')));
  return {
    first: first.host,
    found,
    port: Number(found.port),
    remarks: [
      `the hosts mirror the volume over TCP port ${found.port}. ` +
        'DRBD does not encrypt its traffic, so use a network that you trust',
      ...(dirname(device) === '/dev'
        ? [
            `warning: ${device} can name another disk after a boot, and that host then cannot use its copy. ` +
              'A logical volume, or a partition named as /dev/disk/by-partlabel/NAME, keeps its name',
          ]
        : []),
    ],
    losses: [
      `koi will overwrite ${device} on ${listIn(draft.settings, 'hosts').join(' and ')}.`,
      `The files in ${directory} on ${first.name} are copied onto the volume. ` +
        `Each host keeps its original directory as ${keptPathOf(directory)}.`,
      ...(stops
        ? [
            `These services will be down during the copy${hasDatabase ? ', including the databases' : ''}: ` +
              `${namesOf(stopped)}.`,
          ]
        : []),
    ],
    preparation: preparationOf(holders),
    takeover: [
      volumeStep(
        first.host,
        { kind: 'format', ...subject },
        `creates the volume and its file system on ${device} on ${first.name}`,
      ),
      ...standbys.map(({ host }) => labelStep(host, subject, first.facts.device.bytes)),
      ...(stops ? [demote] : []),
      {
        ...volumeStep(
          first.host,
          { kind: 'fill', ...subject },
          first.facts.directory.hasKept
            ? `finishes moving ${directory} onto the volume`
            : `copies ${directory} onto the volume: ${describeFiles(first)}`,
        ),
        leaves,
      },
      ...standbys.map(({ host }) => ({ ...mountPointStep(host, subject), leaves })),
    ],
    volume: { isDemoted: stops || isManual, closing: [finishStep(first, subject)] },
    advice: holders
      .filter(({ facts }) => facts.directory.hasEntries || facts.directory.hasKept)
      .map(
        ({ name }) =>
          `The original files remain in ${keptPathOf(directory)} on ${name} until you remove them.`,
      ),
  };
}

/**
 * Returns the recipe for a service that exists already. It only prepares a standby's blank device, and neither formats
 * nor copies anything.
 */
function repairRecipe(situation: VolumeSituation, obstacles: Obstacles): Recipe {
  const { draft, holders, promoted, isManual } = situation;
  const subject = volumeIn(draft.settings);
  const begun = begunOn(situation);
  const master = holders.find(({ name }) => name === situation.master);
  const unready = holders.filter(
    ({ facts }) =>
      facts.note?.stage === 'labelling' ||
      !['labelled', 'formatted', 'live'].includes(stateOf(facts, subject.volume)),
  );
  const serving = master !== undefined && (promoted !== undefined || unready.includes(master));
  const bytes = unready.length === 0 ? 0 : sizeOnMaster(serving ? master : undefined, subject);
  const standbys = unready.filter((one) => one !== master);
  for (const one of standbys)
    checkOn(one, obstacles, () => {
      requireModule(one.facts.module);
      checkStandby(one, subject, bytes);
    });
  obstacles.requireNone();
  return {
    first: promoted ?? (begun ?? master)?.host,
    losses: standbys
      .filter(({ facts }) => needsLabel(stateOf(facts, subject.volume)))
      .map(
        ({ name }) =>
          `koi will overwrite ${subject.device} on ${name} with a copy of the volume on ${master?.name}.`,
      ),
    preparation: preparationOf(standbys),
    // The agent attaches the device as soon as it has the label, so that comes last.
    takeover: standbys.flatMap(({ host }) => [
      mountPointStep(host, subject),
      labelStep(host, subject, bytes),
    ]),
    volume: {
      isDemoted: isManual && begun !== undefined,
      closing: begun === undefined ? [] : [finishStep(begun, subject)],
    },
  };
}

/** Returns the part of the `add-service` plan that is specific to a DRBD volume. */
export function volumeRecipe(situation: Situation, obstacles: Obstacles): Recipe {
  if (situation.volume === undefined) throw new Error('the survey has not examined the volume');
  const recipe = situation.draft.existing === undefined ? creationRecipe : repairRecipe;
  return recipe({ ...situation, ...situation.volume }, obstacles);
}
