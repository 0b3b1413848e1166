// Turns what the hosts have found into the steps of `restore-files`.
import { randomBytes } from 'node:crypto';
import { formatBytes } from '@koi/lib/base/byte-size';
import type { Member, SurveyOptions } from '../hosts/cluster-survey.ts';
import { countOfFiles } from '../hosts/files-services.ts';
import type { StepOf } from '../hosts/setup-steps.ts';
import { ENTRIES_MAX, type Parcel, type RestoreAnswer } from './restore-request.ts';
import type { ServiceRestore, Work } from './service-restore.ts';

/** The value of --from. */
export interface Source {
  readonly host: string;
  readonly directory: string;
}

export interface RestoreOptions extends SurveyOptions {
  readonly all?: boolean;
  readonly from?: Source;
  readonly replace?: boolean;
  readonly dismiss?: boolean;
  readonly yes?: boolean;
}

/** A host's answer to the survey. */
export type Find = RestoreAnswer & { readonly host: Member };

/** A parcel on its way from a host to the master. */
interface Transfer {
  readonly host: Member;
  readonly parcel: Parcel;
  readonly id: string;
}

/**
 * Returns a transfer for each parcel. The latest comes first, so its version is added if several hosts have a file that
 * the master lacks.
 */
export function transfersOf(finds: readonly Find[]): readonly Transfer[] {
  const latestOf = ({ parcel }: Transfer) => parcel.times[0] ?? '';
  return finds
    .flatMap(({ host, parcels }) =>
      parcels.map((parcel) => ({ host, parcel, id: randomBytes(8).toString('hex') })),
    )
    .toSorted((one, other) => latestOf(other).localeCompare(latestOf(one), 'en'));
}

/**
 * Returns the step that copies a parcel to the master. Merging is a separate step, because tar does not notice an
 * archive that was cut off between two files.
 */
export function copyStep(restore: ServiceRestore, { host, parcel, id }: Transfer): StepOf<Work> {
  const amount = `${countOfFiles(parcel.files)} (${formatBytes(BigInt(parcel.bytes))})`;
  return {
    kind: 'request',
    from: restore.requestTo(host, { step: 'pack', parcel, id }),
    request: restore.requestTo(restore.master, { step: 'receive', parcel, id }),
    title: `copies ${amount} from ${restore.stateOn(host)}/${parcel.shelf} on ${host.name}`,
    leaves: `the files are still on ${host.name}`,
  };
}

/** Returns the steps that merge a parcel into the live files, and then remove the restored files from `aside`. */
export function mergeSteps(
  restore: ServiceRestore,
  { host, parcel, id }: Transfer,
): readonly StepOf<Work>[] {
  const { master } = restore;
  const merge: StepOf<Work> = {
    kind: 'request',
    request: restore.requestTo(master, { step: 'merge', parcel, id }),
    title: `restores the files from ${host.name} to ${parcel.directory} on ${master.name}`,
    leaves: `the files are still on ${host.name}`,
  };
  const drop: StepOf<Work> = {
    kind: 'request',
    from: restore.requestTo(master, { step: 'receipt', parcel, id }),
    request: restore.requestTo(host, { step: 'drop', parcel, id }),
    title: `removes the files that the master now has from ${restore.stateOn(host)}/aside on ${host.name}`,
  };
  return parcel.shelf === 'aside' ? [merge, drop] : [merge];
}

/** Returns the steps that move the listed entries to `kept`. Whatever the agent sets aside later stays in `aside`. */
export function dismissSteps(
  restore: ServiceRestore,
  { host, entries }: Find,
): readonly StepOf<Work>[] {
  const steps: StepOf<Work>[] = [];
  for (let at = 0; at < entries.length; at += ENTRIES_MAX)
    steps.push({
      kind: 'request',
      request: restore.requestTo(host, {
        step: 'dismiss',
        entries: entries.slice(at, at + ENTRIES_MAX),
      }),
      title: `moves the files to ${restore.stateOn(host)}/kept on ${host.name}`,
    });
  return steps;
}
