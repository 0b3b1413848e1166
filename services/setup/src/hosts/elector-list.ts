// Plans a change of the elector list by one elector (P1). Meanwhile nobody may lead for a moment, so it happens in
// maintenance, where that ends no lease.

import type { Duration } from '@koi/lib/base/time';
import { majorityOf } from '@koi/lib/config/timing-rules';
import { refused } from '@koi/lib/terminal/command-failure';
import { differingKeys, type WantedTimes } from '../own-host/wanted-times.ts';
import type { ChangeNote } from './change-note.ts';
import type { ElectorList, Member, Survey } from './cluster-survey.ts';
import { runs, UNFINISHED } from './host-facts.ts';
import type { Daemon, Step } from './host-work.ts';
import { remark } from './setup-steps.ts';
import type { Host } from './shell-host.ts';

/**
 * The time for a new elector to receive the charter. There is no failover during this wait, and a working host needs a
 * second.
 */
const JOINS_WITHIN: Duration = 60_000;

const NO_FAILOVER =
  'maintenance stays on until this change is complete, so no failover is possible';

/**
 * Returns the step that writes the note of an unfinished change on a host, so that an interrupted command can continue.
 */
export function noteChange(host: Host, note: ChangeNote): Step {
  return {
    kind: 'write-note',
    host,
    note,
    title: `records in ${UNFINISHED} that a change is in progress`,
  };
}

/** Returns the steps that remove the note of an unfinished change from `via` and from each member that has one. */
export function dropNotes({ members, via }: Survey): readonly Step[] {
  return members
    .filter((member) => member === via || member.facts.unfinished !== '')
    .map((host) => ({
      kind: 'remove-note',
      host,
      title: `records on ${host.name} that the change is complete`,
    }));
}

/** Returns the step that writes the elector list into a host's koi.yaml. */
export function writeList(host: Host, list: ElectorList): Step {
  return { kind: 'write-electors', host, list, title: `writes the elector list on ${host.name}` };
}

/** Returns the step that writes the protocol times into a host's koi.yaml. */
export function writeTimes(host: Host, wanted: WantedTimes): Step {
  return {
    kind: 'write-times',
    host,
    wanted,
    title: `writes the timeouts to koi.yaml on ${host.name}`,
  };
}

/** Returns the step that restarts koi-elector or koi-runner on a host. */
export function restart(host: Host, daemon: Daemon): Step {
  const title =
    `restarts koi-${daemon} on ` +
    `${host.name}${daemon === 'runner' ? ', while its services keep running' : ''}`;
  return { kind: 'restart', host, daemon, title };
}

/** Returns a remark step for each unreachable host, with the warning that it keeps the old elector list. */
export function absentHostRemarks({ absent }: Survey): readonly Step[] {
  return [...absent].map(([name, why]) =>
    remark(
      `skips ${name}, which keeps the old list until you run \`koi-setup add-host ${name}\`: ${why}`,
    ),
  );
}

interface ListChange {
  readonly wanted: ElectorList;
  readonly note: ChangeNote;
  /** The host that the change is about, unless it leaves. It is none of the survey's members. */
  readonly subject?: { readonly host: Host; readonly runsServices: boolean } | undefined;
}

/**
 * Returns the steps that change the elector list: they note the change, turn maintenance on, write the list, and
 * restart the daemons. The caller ends maintenance. Throws if the change would not be safe.
 */
export function changeList(seen: Survey, { wanted, note, subject }: ListChange): readonly Step[] {
  const { via, members, cluster } = seen;
  const votes = ({ name }: Host) => wanted.some((one) => one.name === name);
  const voters = members
    .filter(votes)
    .toSorted((a, b) => Number(a.name === cluster?.leader) - Number(b.name === cluster?.leader));
  const joining = subject && votes(subject.host) ? [subject.host] : [];
  requireSameTimes(seen);
  requireSafe(members, wanted, voters.length + joining.length);
  const runners = [
    ...members.filter(({ facts }) => runs(facts, 'runner')),
    ...(subject?.runsServices ? [subject.host] : []),
  ];
  const names = [...voters, ...joining].map(({ name }) => name);
  const inMaintenance: readonly Step[] = [
    ...[...members, ...(subject ? [subject.host] : [])].map((host) => writeList(host, wanted)),
    ...joining.flatMap(startElector),
    ...voters.map((host) => restart(host, 'elector')),
    {
      kind: 'await-list',
      // A host that has lost its vote would show its own view.
      host: voters[0] ?? via,
      list: wanted,
      voters: names,
      title: 'waits until all electors have the new list',
    },
    ...runners.map((host) => restart(host, 'runner')),
  ];
  return [
    ...absentHostRemarks(seen),
    noteChange(via, note),
    ...(cluster?.maintenance ? [] : [turnMaintenance(via, true)]),
    ...inMaintenance.map((step) => ({ ...step, leaves: NO_FAILOVER })),
  ];
}

/** Returns the step that turns maintenance off, or only a remark if it was on before the change. */
export function endMaintenance({ via }: Survey, { wasInMaintenance }: ChangeNote): Step {
  if (wasInMaintenance)
    return remark(
      'leaves maintenance on, as it was before: run `koi-admin maintenance off` to turn it off',
    );
  return turnMaintenance(via, false);
}

/** Returns the step that turns the cluster's maintenance on or off, by koi-admin on `host`. */
export function turnMaintenance(host: Host, isOn: boolean): Step {
  return { kind: 'maintenance', host, isOn, title: `turns maintenance ${isOn ? 'on' : 'off'}` };
}

/**
 * Returns the steps that start a joining elector and wait for its charter. They precede all other restarts, so that the
 * new majority has the charter.
 */
function startElector(host: Host): readonly Step[] {
  return [
    { kind: 'enable-and-restart-elector', host, title: `starts koi-elector on ${host.name}` },
    {
      kind: 'await-charter',
      host,
      limit: JOINS_WITHIN,
      title: `waits until ${host.name} has the cluster's state`,
    },
  ];
}

/**
 * Throws if the protocol times in a member's koi.yaml differ from those of `via`. Restarts would put an edited file in
 * force, and electors with different times do not vote for each other.
 */
export function requireSameTimes(
  { via, members }: Pick<Survey, 'via' | 'members'>,
  remedy = 'first run `koi-setup set-times` to make it the same on all hosts',
): void {
  for (const { name, config } of members) {
    const [key] = differingKeys(config.timing, via.config.timing);
    if (key === undefined) continue;
    throw refused(`timing.${key} in koi.yaml differs between ${via.name} and ${name}`, remedy);
  }
}

/**
 * Throws if a host's list would change by more than one elector, or if the `reached` electors are not a majority of the
 * new list.
 */
function requireSafe(members: readonly Member[], wanted: ElectorList, reached: number): void {
  for (const { name, config } of members) {
    const names = [config.electors, wanted].map((list) => list.map((one) => one.name));
    const different = names.flat().filter((one) => !names.every((list) => list.includes(one)));
    if (different.length <= 1) continue;
    throw refused(
      `the elector list on ${name} would change by more than one host at a time: ${different.join(', ')}`,
      `first run \`koi-setup add-host ${name}\` to bring its list in line with the other hosts`,
    );
  }
  if (reached >= majorityOf(wanted.length)) return;
  throw refused(
    `only ${reached} of the ${wanted.length} electors would be running, which is not a majority`,
    'repair or remove the other voting hosts first',
  );
}

/**
 * Returns a remark step if the list has an even number of electors, which is a poor choice. Otherwise returns no step.
 */
export function electorCountAdvice({ length }: readonly unknown[]): readonly Step[] {
  if (length === 2)
    return [
      remark(
        'warning: with two electors, no failover is possible if one of them fails: add a third voting host',
      ),
    ];
  return length % 2 === 0
    ? [remark(`note: ${length} electors tolerate no more failures than ${length - 1}`)]
    : [];
}
