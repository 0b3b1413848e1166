// The kinds of steps of `add-service`, and what an executor must be able to do for them.

import type { AddingRequest, InventoryQuestion } from '@koi/lib/services/adding-request';
import type { Catalog, Inventory } from '@koi/lib/services/host-inventory';
import type { NewStandby } from '../configuration/new-standby.ts';
import type { Surveyor } from '../hosts/cluster-survey.ts';
import type { Action } from '../hosts/host-work.ts';
import type { Clock, StepOf } from '../hosts/setup-steps.ts';
import type { Host, Said } from '../hosts/shell-host.ts';

type Of<Kind extends string, Fields = unknown> = Readonly<{ kind: Kind } & Fields>;

type Names = readonly string[];

export type HostRequest = Readonly<{ host: Host; request: AddingRequest }>;

type SharedKind =
  | 'copy-passwords'
  | 'stage-agents'
  | 'take-agents'
  | 'write-without'
  | 'promote'
  | 'reconfigure';

export type AddingAction =
  | Extract<Action, { kind: SharedKind }>
  | Of<'request', HostRequest>
  /** The output of one request is the input of the other. */
  | Of<'pipe', { from: HostRequest; to: HostRequest }>
  /** The requests run at the same time. */
  | Of<'together', { requests: readonly HostRequest[] }>
  | Of<'configure-standby', { standby: NewStandby }>
  /** Lets a service that has failed on that host try again at once. */
  | Of<'recover', { host: Host; name: string; group: string }>;

/** They are judged by the leader's view, for which `host` is asked. `names`: the hosts that have the service. */
export type AddingWait = Of<
  'await-promotion' | 'await-hosts' | 'await-ready',
  { host: Host; service: string; group: string; names: Names }
>;

export type AddingStep = StepOf<AddingAction | AddingWait>;

export type FirstPrimary = Pick<NewStandby, 'primary' | 'service' | 'serviceText'>;

export interface StandbyVerdict {
  /** Sentences with the host and the remedy. */
  readonly lacking: Names;
  readonly notes: Names;
  /** Their installation would remove entries of `lacking`. */
  readonly packages: Names;
}

/** The only way from `add-service` to the hosts. */
export interface AddingExecutor extends Surveyor {
  readonly clock: Clock;
  catalog(host: Host, agent: string): Promise<Catalog>;
  inventory(host: Host, question: InventoryQuestion): Promise<Inventory>;
  /** Why its server would not start with its present files. */
  tryPrimary(first: FirstPrimary): Promise<Names>;
  checkStandby(standby: NewStandby): Promise<StandbyVerdict>;
  act(action: AddingAction): Promise<Said>;
}

export function requestStep(host: Host, request: AddingRequest, title: string): AddingStep {
  return { kind: 'request', host, request, title };
}
