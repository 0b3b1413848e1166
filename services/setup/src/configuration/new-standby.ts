// Gives a host the primary's configuration before it becomes a standby. It keeps files that somebody has changed.

import type { Request, Requester } from '../hosts/host-request.ts';
import type { Host } from '../hosts/shell-host.ts';
import { about, compareOn, endsOf, type Transfer } from './configuration-work.ts';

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
