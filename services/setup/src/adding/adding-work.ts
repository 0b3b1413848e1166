// The kinds of steps of `add-service`, and its questions to a host.
import type { AddingRequest, InventoryQuestion } from '@koi/lib/services/adding-request';
import { Catalog, Inventory } from '@koi/lib/services/host-inventory';
import type { NewStandby } from '../configuration/configuration-work.ts';
import { about, compareOn } from '../configuration/configuration-work.ts';
import { answerTo, type Request, type Requester } from '../hosts/host-request.ts';
import type { Action, Executor } from '../hosts/host-work.ts';
import type { StepOf } from '../hosts/setup-steps.ts';
import type { Host } from '../hosts/shell-host.ts';

type Of<Kind extends string, Fields = unknown> = Readonly<{ kind: Kind } & Fields>;

type Names = readonly string[];

export type HostRequest = Readonly<{ host: Host; request: AddingRequest }>;

type SharedKind =
  | 'copy-passwords'
  | 'stage-agents'
  | 'take-agents'
  | 'write-without'
  | 'promote'
  | 'reconfigure'
  | 'recover';

export type AddingAction =
  | Extract<Action, { kind: SharedKind }>
  | Of<'request', HostRequest>
  /** The output of one request is the input of the other. */
  | Of<'pipe', { from: HostRequest; to: HostRequest }>
  /** The requests run at the same time. */
  | Of<'together', { requests: readonly HostRequest[] }>
  | Of<'configure-standby', { standby: NewStandby }>;

/** They are judged by the leader's view, for which `host` is asked. `names`: the hosts that have the service. */
export type AddingWait = Of<
  'await-promotion' | 'await-hosts' | 'await-ready',
  { host: Host; service: string; group: string; names: Names }
>;

export type AddingStep = StepOf<AddingAction | AddingWait>;

export type FirstPrimary = Pick<NewStandby, 'primary' | 'service' | 'serviceText'>;

export type AddingExecutor = Requester & Pick<Executor, 'act'>;

/** A package manager that is interrupted leaves more work than one that ends. */
export function requestOf({ host, request: body }: HostRequest): Request {
  return {
    host,
    command: ['add-service-step'],
    body,
    locks: true,
    ...(body.kind === 'install' && { limit: 'uncut' }),
  };
}

export function askCatalog(executor: Requester, host: Host, agent: string): Promise<Catalog> {
  return answerTo(executor, requestOf({ host, request: { kind: 'catalog', agent } }), Catalog);
}

export function askInventory(
  executor: Requester,
  host: Host,
  request: InventoryQuestion,
): Promise<Inventory> {
  return answerTo(executor, requestOf({ host, request }), Inventory);
}

/** Why its server would not start with its present files. */
export async function tryPrimary(executor: Requester, first: FirstPrimary): Promise<Names> {
  // As a new standby, the host does not have the service yet.
  const { obstacles } = await compareOn(executor, {
    ...first,
    host: first.primary,
    options: ['--new'],
  });
  return about(first.primary, obstacles);
}

export function requestStep(host: Host, request: AddingRequest, title: string): AddingStep {
  return { kind: 'request', host, request, title };
}
