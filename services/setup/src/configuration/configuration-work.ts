// The requests that take the primary's configuration to another host.
import { Findings } from '@koi/lib/services/configuration-copy';
import { answerFrom, type Request, type Requester } from '../hosts/host-request.ts';
import type { Host } from '../hosts/shell-host.ts';

/** The primary's files on their way to a host. */
export interface Transfer {
  readonly primary: Host;
  readonly host: Host;
  readonly service: string;
  /** The text of koi-service.yaml, if the primary does not have the service yet. */
  readonly serviceText?: string | undefined;
  /** Of the command that receives the files. */
  readonly options?: readonly string[];
}

/** Both ends of the pipe. A comparison changes nothing, so several run at once. */
export function endsOf(
  command: 'compare-config' | 'take-config',
  transfer: Transfer,
): readonly [Request, Request] {
  const { primary, host, service, serviceText, options = [] } = transfer;
  return [
    { host: primary, command: ['pack-config', service, ...(serviceText ? [serviceText] : [])] },
    { host, command: [command, ...options], locks: command === 'take-config' },
  ];
}

export async function compareOn(executor: Requester, transfer: Transfer): Promise<Findings> {
  const { primary, host } = transfer;
  const said = await executor.pipe(...endsOf('compare-config', transfer));
  return answerFrom(
    host === primary ? host.name : `${primary.name} or ${host.name}`,
    said,
    Findings,
  );
}

/** Each sentence with the host that it is about. */
export function about({ name }: Host, sentences: readonly string[]): readonly string[] {
  return sentences.map((sentence) => `${name}: ${sentence}`);
}

/** A host that gets the configuration before it becomes a standby. It keeps files that somebody has changed. */
export interface NewStandby {
  readonly primary: Host;
  /** It needs koi-setup and the database's package, but no koi.yaml, service or running server. */
  readonly standby: Host;
  readonly service: string;
  /** The text of koi-service.yaml, if the primary does not have the service yet. */
  readonly serviceText?: string | undefined;
  /** The files stay as they are, and koi only looks for what the host lacks. */
  readonly keepsFiles?: boolean | undefined;
}

function transferOf({ primary, standby, service, serviceText, keepsFiles }: NewStandby): Transfer {
  const options = ['--new', ...(keepsFiles ? ['--keep'] : [])];
  return { primary, host: standby, service, serviceText, options };
}

/** Changes nothing. `lacking`: why the step would fail, each with its remedy. `packages`: those to install. */
export async function checkNewStandby(
  executor: Requester,
  one: NewStandby,
): Promise<Readonly<Record<'lacking' | 'packages' | 'notes', readonly string[]>>> {
  const { obstacles, lacking, packages, notes } = await compareOn(executor, transferOf(one));
  return {
    lacking: about(one.standby, [...obstacles, ...lacking]),
    packages,
    notes: about(one.standby, notes),
  };
}

/** The pipe of the step. It checks again, can be repeated, and prints sentences for people. */
export function newStandbyEnds(one: NewStandby): readonly [Request, Request] {
  return endsOf('take-config', transferOf(one));
}
