// Everything that a major upgrade asks of hosts. ssh-upgrade.ts does it on real ones, and the tests on hosts in memory.
import type { StepRequest } from '@koi/lib/services/major-upgrade';
import type { Surveyor } from '../hosts/cluster-survey.ts';
import type { Clock } from '../hosts/setup-steps.ts';
import type { Host, Said } from '../hosts/shell-host.ts';
import type { GroupOption } from './upgrade-steps.ts';

/** A command of koi-admin. */
export type Order =
  | { readonly kind: 'end-maintenance' }
  /** `name`: undefined for all runners. */
  | { readonly kind: 'reconfigure'; readonly name?: string }
  | ({ readonly option: GroupOption } & (
      | { readonly kind: 'elect' | 'recover' }
      | { readonly kind: 'start' | 'stop'; readonly name: string }
      | { readonly kind: 'demote'; readonly waits: boolean }
      | { readonly kind: 'promote'; readonly name: string; readonly acceptsLoss: boolean }
    ));

export interface HostRequest {
  readonly host: Host;
  readonly request: StepRequest;
}

export interface UpgradeExecutor extends Surveyor {
  readonly clock: Clock;
  /** Prints `UpgradeFacts`. */
  describe(host: Host): Promise<Said>;
  /** Prints a `GetLocalResponse` for each daemon. */
  local(host: Host): Promise<Said>;
  /** Prints an `UpgradeAnswer`. */
  request(request: HostRequest): Promise<Said>;
  /** Takes two steps at once. The second reads the output of the first. */
  pipe(from: HostRequest, to: HostRequest): Promise<Said>;
  order(host: Host, order: Order): Promise<Said>;
  /** Touches a file on the host every few seconds, each time by a new login. Returns the function that ends that. */
  pulse(host: Host, file: string): () => void;
  /** From now on the command continues if its terminal is closed. */
  outlastTerminal(): void;
}
