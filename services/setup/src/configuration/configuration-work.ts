// The requests that take the primary's configuration to another host.
import { Findings } from '@koi/lib/services/configuration-copy';
import { listOf } from '@koi/lib/services/host-inventory';
import * as v from 'valibot';
import { answerFrom, answerTo, type Request, type Requester } from '../hosts/host-request.ts';
import type { Host } from '../hosts/shell-host.ts';

/** A transfer of a service's configuration files from the primary to one host. */
export interface Transfer {
  readonly primary: Host;
  readonly host: Host;
  readonly service: string;
  /** The text of koi-service.yaml, if the primary does not have the service yet. */
  readonly serviceText?: string | undefined;
  /** The options of the command that receives the files. */
  readonly options?: readonly string[];
}

/**
 * Returns the two requests of a pipe: the primary packs its configuration, and the host runs `command` on it. A
 * comparison changes nothing and takes no lock, so several can run at once.
 */
export function transferRequests(
  command: 'compare-config' | 'take-config',
  transfer: Transfer,
): readonly [Request, Request] {
  const { primary, host, service, serviceText, options = [] } = transfer;
  return [
    { host: primary, command: ['pack-config', service, ...(serviceText ? [serviceText] : [])] },
    { host, command: [command, ...options], locks: command === 'take-config' },
  ];
}

/**
 * Compares a host's configuration files with the primary's, and returns the differences and obstacles. Changes nothing.
 */
export async function compareOn(executor: Requester, transfer: Transfer): Promise<Findings> {
  const { primary, host } = transfer;
  const said = await executor.pipe(...transferRequests('compare-config', transfer));
  return answerFrom(
    host === primary ? host.name : `${primary.name} or ${host.name}`,
    said,
    Findings,
  );
}

/** The part of a parcel that names the packages of the primary's extensions and libraries. */
const Needs = v.nullable(
  v.object({
    source: v.object({ needs: v.optional(listOf(v.object({ package: v.string() })), []) }),
  }),
);

/** Returns the packages with the extensions and libraries that a service's server uses on the primary. */
export async function packagesUsedOn(
  executor: Requester,
  host: Host,
  service: string,
): Promise<readonly string[]> {
  const parcel = await answerTo(executor, { host, command: ['pack-config', service] }, Needs);
  return parcel?.source.needs.flatMap((need) => need.package || []) ?? [];
}

/** Prefixes each sentence with the host's name. */
export function prefixWithHost({ name }: Host, sentences: readonly string[]): readonly string[] {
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

/**
 * Checks whether a new standby could take the primary's configuration, and changes nothing. `lacking`: why it could
 * not, each with its remedy. `packages`: those to install. `notes`: remarks for the user.
 */
export async function checkNewStandby(
  executor: Requester,
  one: NewStandby,
): Promise<Readonly<Record<'lacking' | 'packages' | 'notes', readonly string[]>>> {
  const { obstacles, lacking, packages, notes } = await compareOn(executor, transferOf(one));
  return {
    lacking: prefixWithHost(one.standby, [...obstacles, ...lacking]),
    packages,
    notes: prefixWithHost(one.standby, notes),
  };
}

/**
 * Returns the sending and the receiving request of the pipe that gives a new standby the primary's configuration. The
 * receiver checks again, can be repeated, and prints sentences for the user.
 */
export function newStandbyRequests(one: NewStandby): readonly [Request, Request] {
  return transferRequests('take-config', transferOf(one));
}
