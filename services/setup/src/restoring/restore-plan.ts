// Turns what the hosts have found into the steps of `restore-files`.
import { randomBytes } from 'node:crypto';
import { formatBytes } from '@koi/lib/terminal/byte-size';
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
interface Journey {
  readonly host: Member;
  readonly parcel: Parcel;
  readonly id: string;
}

/** The latest parcel comes first, so its version is added if several hosts have a file that the master lacks. */
export function journeysOf(finds: readonly Find[]): readonly Journey[] {
  const latestOf = ({ parcel }: Journey) => parcel.times[0] ?? '';
  return finds
    .flatMap(({ host, parcels }) =>
      parcels.map((parcel) => ({ host, parcel, id: randomBytes(8).toString('hex') })),
    )
    .toSorted((one, other) => latestOf(other).localeCompare(latestOf(one), 'en'));
}

/** tar does not notice an archive that ends between two files. So the merge waits until this pipe has succeeded. */
export function copyStep(restore: ServiceRestore, { host, parcel, id }: Journey): StepOf<Work> {
  const amount = `${countOfFiles(parcel.files)} (${formatBytes(BigInt(parcel.bytes))})`;
  return {
    kind: 'request',
    from: restore.requestTo(host, { step: 'pack', parcel, id }),
    request: restore.requestTo(restore.master, { step: 'receive', parcel, id }),
    title: `copies ${amount} from ${restore.stateOn(host)}/${parcel.shelf} on ${host.name}`,
    leaves: `the files are still on ${host.name}`,
  };
}

export function mergeSteps(
  restore: ServiceRestore,
  { host, parcel, id }: Journey,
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

/** The steps name the entries that were shown, so whatever the agent sets aside later stays there. */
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
