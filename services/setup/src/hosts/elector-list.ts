// Plans a change of the elector list by one elector (P1). Meanwhile nobody may lead for a moment, so it happens in
// maintenance, where that ends no lease.
import type { Duration } from '@koi/lib/base/time';
import type { ProtocolTimes } from '@koi/lib/config/lost-lease-times';
import { majorityOf, PRESETS } from '@koi/lib/config/timing-rules';
import { refused } from '@koi/lib/terminal/command-failure';
import { isSameList, type List, type Member, type Survey } from './cluster-survey.ts';
import { runs, UNFINISHED } from './host-facts.ts';
import { waitFor, whyNoVote } from './host-readiness.ts';
import { ask, type Host, on, words } from './shell-host.ts';
import type { Step } from './shell-steps.ts';

/** There is no failover during this wait, and a host that works needs a second. */
const JOINS_WITHIN: Duration = 60_000;

const NO_FAILOVER = 'maintenance is on until this change is complete, so there is no failover';

/** What a command has noted when it began a change. */
export interface Unfinished {
  /** The hosts that it is about. */
  readonly hosts: string;
  /** Where ssh finds that host. The cluster may have forgotten it by now. */
  readonly destination: string;
  readonly wasInMaintenance: boolean;
  readonly command: string;
}

/** The change that was interrupted, if any. Throws if it is about other hosts. */
export function unfinishedChange({ members }: Survey, hosts: string): Unfinished | undefined {
  const holder = members.find(({ facts }) => facts.unfinished !== '');
  if (holder === undefined) return undefined;
  const [command = '', about = '', maintenance, destination = ''] =
    holder.facts.unfinished.split('\n');
  if (about === hosts)
    return { hosts, destination, wasInMaintenance: maintenance === 'on', command };
  throw refused(
    `another change is not complete: ${command}`,
    `type that command again first. ${UNFINISHED} on ${holder.name} notes it`,
    `if ${about} is gone for good, \`koi-setup remove-host ${about}\` ends the change`,
  );
}

export function noteChange(
  via: Host,
  { command, hosts, wasInMaintenance, destination }: Unfinished,
): Step {
  const lines = [command, hosts, wasInMaintenance ? 'on' : 'off', destination];
  return {
    title: `notes the change in ${UNFINISHED}`,
    line: on(via, `${words('printf', '%s\\n', ...lines)} >${UNFINISHED} && sync ${UNFINISHED}`),
  };
}

export function dropNotes({ members, via }: Survey): readonly Step[] {
  return members
    .filter((member) => member === via || member.facts.unfinished !== '')
    .map((member) => ({
      title: `removes the note on ${member.name}`,
      line: on(member, `rm -f ${UNFINISHED}`),
    }));
}

export function writeList(host: Host, list: List): Step {
  const entries = list.map(({ name, address, priority }) => `${name}=${address},${priority}`);
  return {
    title: `writes the elector list on ${host.name}`,
    line: on(host, words('koi-setup', 'write-electors', ...entries)),
  };
}

export function restart(host: Host, daemon: 'elector' | 'runner'): Step {
  const title = `restarts koi-${daemon} on ${host.name}${daemon === 'runner' ? ', whose services go on' : ''}`;
  return { title, line: on(host, `systemctl restart koi-${daemon}`) };
}

interface ListChange {
  readonly wanted: List;
  readonly note: Unfinished;
  /** The host that the change is about, unless it leaves. It is none of the survey's members. */
  readonly subject?: { readonly host: Host; readonly runsServices: boolean } | undefined;
}

/** The steps from the start of maintenance to its end. Throws if the change would not be safe. */
export function changeList(seen: Survey, { wanted, note, subject }: ListChange): readonly Step[] {
  const { via, members, cluster, absent } = seen;
  const votes = ({ name }: Host) => wanted.some((one) => one.name === name);
  const voters = members
    .filter(votes)
    .toSorted((a, b) => Number(a.name === cluster?.leader) - Number(b.name === cluster?.leader));
  const joining = subject && votes(subject.host) ? [subject.host] : [];
  requireSameTimes(via, members);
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
    // A host that has lost its vote would show its own view.
    waitFor(voters[0] ?? via, 'waits until all electors have the new list', (now) => {
      const list = now.electors.map(({ name, address, priority }) => ({ name, address, priority }));
      if (!names.includes(now.leader) || !isSameList(list, wanted))
        return `${now.leader} leads with the old list`;
      return names.map((name) => whyNoVote(now, name)).find(Boolean);
    }),
    ...runners.map((host) => restart(host, 'runner')),
  ];
  return [
    ...[...absent].map(([name, why]) => ({
      title: `leaves out ${name}, which keeps the old list until \`koi-setup add-host ${name}\`: ${why}`,
    })),
    noteChange(via, note),
    ...(cluster?.maintenance
      ? []
      : [{ title: 'turns maintenance on', line: on(via, 'koi-admin maintenance on --wait') }]),
    ...inMaintenance.map((step) => ({ ...step, leaves: NO_FAILOVER })),
  ];
}

export function endMaintenance({ via }: Survey, { wasInMaintenance }: Unfinished): Step {
  if (wasInMaintenance)
    return { title: 'leaves maintenance on, as it was: `koi-admin maintenance off` ends it' };
  return { title: 'turns maintenance off', line: on(via, 'koi-admin maintenance off --wait') };
}

/** It comes before any other restart, so that the new majority has the charter. */
function startElector(host: Host): readonly Step[] {
  const wayBack = `\`koi-setup remove-host ${host.name}\` gives it up, and ends maintenance`;
  const awaited = async () => {
    const { out } = await ask(host, 'koi-admin local -o json');
    return /"charterTerm":"[1-9]/.test(out)
      ? undefined
      : `${host.name} has no charter yet: the hosts must reach each other's port. ${wayBack}`;
  };
  return [
    {
      title: `starts koi-elector on ${host.name}`,
      line: on(host, 'systemctl enable koi-elector && systemctl restart koi-elector'),
    },
    { title: `waits until ${host.name} has the cluster's state`, awaited, limit: JOINS_WITHIN },
  ];
}

/** The restarts would put an edited file in force, and electors with other times do not vote for each other. */
function requireSameTimes(via: Member, members: readonly Member[]): void {
  const keys = Object.keys(PRESETS.default) as (keyof ProtocolTimes)[];
  for (const { name, config } of members) {
    const key = keys.find((one) => config.timing[one] !== via.config.timing[one]);
    if (key === undefined) continue;
    throw refused(
      `timing.${key} in koi.yaml differs between ${via.name} and ${name}`,
      'make it the same on all hosts first',
    );
  }
}

function requireSafe(members: readonly Member[], wanted: List, reached: number): void {
  for (const { name, config } of members) {
    const names = [config.electors, wanted].map((list) => list.map((one) => one.name));
    const different = names.flat().filter((one) => !names.every((list) => list.includes(one)));
    if (different.length <= 1) continue;
    throw refused(
      `the elector list on ${name} would change by ${different.join(' and ')} at once`,
      `\`koi-setup add-host ${name}\` gives it the list of the others first`,
    );
  }
  if (reached >= majorityOf(wanted.length)) return;
  throw refused(
    `only ${reached} of the ${wanted.length} electors would work, which is no majority`,
    'repair or remove the others first',
  );
}

/** A remark if a list is a poor choice. */
export function adviceOn({ length }: List): readonly Step[] {
  if (length === 2)
    return [
      { title: 'warning: with two electors, nobody takes over if a host fails: add a third vote' },
    ];
  return length % 2 === 0
    ? [{ title: `note: ${length} electors survive no more failures than ${length - 1}` }]
    : [];
}
