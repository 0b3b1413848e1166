// The kinds of steps of `add-service`, and its questions to a host.
import type { AddingRequest, InventoryQuestion } from '@koi/lib/services/adding-request';
import { Catalog, Inventory } from '@koi/lib/services/host-inventory';
import type { NewStandby } from '../configuration/configuration-work.ts';
import { compareOn, prefixWithHost } from '../configuration/configuration-work.ts';
import { answerTo, type Request, type Requester } from '../hosts/host-request.ts';
import type { Action, Executor } from '../hosts/host-work.ts';
import type { StepOf } from '../hosts/setup-steps.ts';
import type { Host } from '../hosts/shell-host.ts';
import type { VolumeWork } from '../hosts/volume-request.ts';
import { FROM_INPUT, secretsInText, withoutChecks } from './check-privacy.ts';

type Of<Kind extends string, Fields = unknown> = Readonly<{ kind: Kind } & Fields>;

type Names = readonly string[];

export type HostRequest = Readonly<{ host: Host; request: AddingRequest }>;

type SharedKind =
  | 'copy-passwords'
  | 'stage-agents'
  | 'take-agents'
  | 'write-without'
  | 'promote'
  | 'demote'
  | 'reconfigure'
  | 'restart-all'
  | 'recover';

export type AddingAction =
  | Extract<Action, { kind: SharedKind }>
  | VolumeWork
  | Of<'request', HostRequest>
  /** The output of one request is the input of the other. */
  | Of<'pipe', { from: HostRequest; to: HostRequest }>
  /** The requests run at the same time. */
  | Of<'together', { requests: readonly HostRequest[] }>
  | Of<'configure-standby', { standby: NewStandby }>;

/**
 * A wait for a state in the leader's view, which is fetched from `host`. `names`: the hosts that have the service.
 * `fallback`: what else the user can do if that state does not come.
 */
export type AddingWait = Of<
  'await-start' | 'await-promotion' | 'await-loading' | 'await-hosts' | 'await-ready',
  { host: Host; service: string; group: string; names: Names; fallback?: string | undefined }
>;

export type AddingStep = StepOf<AddingAction | AddingWait>;

/** The host that becomes the first primary, with the service that it gets. */
export type FirstPrimary = Pick<NewStandby, 'primary' | 'service' | 'serviceText'>;

export type AddingExecutor = Requester & Pick<Executor, 'act'>;

/**
 * Builds the call of `add-service-step` for a request, under the host's lock. An installation has no time limit and
 * ignores Ctrl-C: an interrupted package manager leaves more work than one that finishes. Every user of a host can read
 * a command line, so a request with a secret goes to the standard input.
 */
export function requestOf({ host, request: body }: HostRequest): Request {
  const { credentials = [], values = [] } = 'text' in body ? secretsInText(body.text) : {};
  if (credentials.length + values.length > 0)
    return {
      host,
      command: ['add-service-step', FROM_INPUT],
      input: JSON.stringify(body),
      locks: true,
    };
  return {
    host,
    command: ['add-service-step'],
    body: 'settings' in body ? { ...body, settings: withoutChecks(body.settings) } : body,
    locks: true,
    ...(body.kind.startsWith('install') && { limit: 'uncut' }),
  };
}

/** Asks a host for its agents and its installed services, and for the settings of `agent`. */
export function askCatalog(executor: Requester, host: Host, agent: string): Promise<Catalog> {
  return answerTo(executor, requestOf({ host, request: { kind: 'catalog', agent } }), Catalog);
}

/** Asks a host what it has for a new service: servers, data, password files, used ports and missing packages. */
export function askInventory(
  executor: Requester,
  host: Host,
  request: InventoryQuestion,
): Promise<Inventory> {
  return answerTo(executor, requestOf({ host, request }), Inventory);
}

/**
 * Checks the first primary's configuration files. Returns the reasons why its server would not start with them, or an
 * empty list.
 */
export async function checkPrimaryConfiguration(
  executor: Requester,
  first: FirstPrimary,
): Promise<Names> {
  // As a new standby, the host does not have the service yet.
  const { obstacles } = await compareOn(executor, {
    ...first,
    host: first.primary,
    options: ['--new'],
  });
  return prefixWithHost(first.primary, obstacles);
}

/** Returns the step that sends one `add-service-step` request to a host. */
export function requestStep(host: Host, request: AddingRequest, title: string): AddingStep {
  return { kind: 'request', host, request, title };
}
