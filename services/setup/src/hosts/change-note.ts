// The note by which a command finds a change of the hosts that was interrupted.
import { refused } from '@koi/lib/terminal/command-failure';
import type { Survey } from './cluster-survey.ts';
import { type Facts, UNFINISHED } from './host-facts.ts';

/** The `hosts` of a change that is about no single host. */
export const ALL_HOSTS = 'all hosts';

/** What a command has noted when it began a change. */
export interface ChangeNote {
  /** The names of the hosts that are added or removed, or `ALL_HOSTS`. */
  readonly hosts: string;
  /** Where ssh finds that host. The cluster may have forgotten it by now. */
  readonly destination: string;
  readonly wasInMaintenance: boolean;
  readonly command: string;
}

/** Returns the note that a host has of an interrupted change, if any. */
export function noteIn({ unfinished }: Facts): ChangeNote | undefined {
  if (unfinished === '') return undefined;
  const [command = '', hosts = '', maintenance, destination = ''] = unfinished.split('\n');
  return { hosts, destination, wasInMaintenance: maintenance === 'on', command };
}

/**
 * Returns the note of an interrupted change of the cluster, or undefined if no host has one. Throws if that change
 * concerns other hosts than `hosts`.
 */
export function unfinishedChange({ members }: Survey, hosts: string): ChangeNote | undefined {
  const holder = members.find(({ facts }) => facts.unfinished !== '');
  const note = holder && noteIn(holder.facts);
  if (holder === undefined || note === undefined || note.hosts === hosts) return note;
  const { command, hosts: about } = note;
  throw refused(
    `an earlier command has not finished: ${command}`,
    `run that command again first. It is recorded in ${UNFINISHED} on ${holder.name}`,
    ...(about === ALL_HOSTS
      ? []
      : [`if ${about} is gone for good, run \`koi-setup remove-host ${about}\` instead`]),
  );
}

/** Returns the lines of the file in which a host stores the note of an unfinished change. */
export function linesOfNote(note: ChangeNote): readonly string[] {
  return [note.command, note.hosts, note.wasInMaintenance ? 'on' : 'off', note.destination];
}
