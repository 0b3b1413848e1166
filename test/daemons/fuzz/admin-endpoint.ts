// Serves the admin API of a simulated elector inside the fuzzer's process, with the production service, the
// production access rights and a real core.

import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { createChangeSignal } from '@koi/lib/base/change-signal';
import type { Identity } from '@koi/lib/base/identity';
import { KoiError, koiError } from '@koi/lib/rpc/errors';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import type { CallContext } from '@koi/lib/server/caller';
import { createAdminService } from '../../../services/elector/src/io/admin/admin-service.ts';
import type { Relay } from '../../../services/elector/src/io/admin/relay.ts';
import type { SimElector } from '../../sim/hosts/sim-elector.ts';
import { CLUSTER } from '../../sim/network/packet.ts';
import { callBy, requireRight } from './caller-context.ts';
import { ELECTORS } from './calm-plan.ts';
import type { HostileTally } from './hostile-tally.ts';

const adminDefinition = grpcDefinition(AdminService);

/** All methods of the admin API. */
export const ADMIN_METHODS = Object.keys(adminDefinition) as readonly AdminMethod[];
export type AdminMethod = keyof typeof adminDefinition;

/** A watch is read for this many answers, then its caller leaves. */
const WATCHED_ANSWERS = 2;

const noRelay = (): never => {
  throw koiError('LEADER_UNREACHABLE', 'nothing is relayed in process');
};

const RELAY: Relay = { call: noRelay, watchEvents: noRelay };

export interface AdminEndpointOptions {
  readonly elector: SimElector;
  readonly tally: HostileTally;
  /** Called with a description if a call has an effect that no call may have. */
  readonly onOffence: (text: string) => void;
}

/** The result of a finished call. */
export type Asked = 'answered' | 'refused';

export class AdminEndpoint {
  readonly #options: AdminEndpointOptions;
  readonly #service: ReturnType<typeof createAdminService>;
  readonly #changes = createChangeSignal();
  /** Functions that end the running calls. */
  readonly #calls = new Set<() => void>();

  constructor(options: AdminEndpointOptions) {
    const { elector } = options;
    const { process, core } = elector;
    if (process === undefined || core === undefined) {
      throw new Error(`${elector.name} does not run`);
    }
    this.#options = options;
    this.#service = createAdminService({
      self: { cluster: CLUSTER, name: elector.name },
      relay: RELAY,
      electors: ELECTORS,
      changes: this.#changes,
      clock: process.clock,
      // Without the leader's state there are no forecasts, which would take too long.
      core: {
        get leader() {
          return core.leader;
        },
        get events() {
          return core.events;
        },
        cluster: (now) => core.cluster(now),
        explain: (...asked) => core.explain(...asked),
        present: () => undefined,
      },
      book: {
        order: (command) =>
          new Promise((resolve, reject) => {
            elector.order(command, ({ reason, text = '', revision = 0, held = false }) => {
              if (reason === undefined) resolve({ revision, held });
              else reject(koiError(reason, text));
            });
          }),
      },
    });
  }

  /** Makes one call as a given caller. Resolves when it has ended, which may take some time for a command. */
  async ask(
    method: AdminMethod,
    bytes: Uint8Array,
    identities: readonly Identity[],
    metadata: Readonly<Record<string, string>> = {},
  ): Promise<Asked> {
    const { tally } = this.#options;
    const { context, hangUp } = callBy(identities, metadata);
    this.#calls.add(hangUp);
    let fate: 'refused' | 'undecoded' | 'taken' = 'undecoded';
    try {
      const request = adminDefinition[method].requestDeserialize(bytes);
      fate = 'refused';
      requireRight(AdminService.typeName, identities);
      fate = 'taken';
      await this.#answer(method, request, context);
      return 'answered';
    } catch (error) {
      if (fate !== 'undecoded') this.#look(method, error);
      return 'refused';
    } finally {
      tally.note(fate);
      hangUp();
      this.#calls.delete(hangUp);
    }
  }

  /** Ends all calls. Otherwise a watch without a leader would wait forever. */
  close(): void {
    for (const hangUp of this.#calls) hangUp();
  }

  /** Every answer must be a valid message of its type. */
  async #answer(method: AdminMethod, request: unknown, context: CallContext): Promise<void> {
    // TypeScript only knows for each method which request and response belong together.
    const call = this.#service[method] as (request: unknown, context: CallContext) => unknown;
    const encode = adminDefinition[method].responseSerialize as (response: unknown) => unknown;
    const answer = call.call(this.#service, request, context);
    if (!isStream(answer)) {
      encode(await answer);
      return;
    }
    let answers = 0;
    for await (const response of answer) {
      encode(response);
      answers += 1;
      if (answers >= WATCHED_ANSWERS) return;
      this.#changes.raise();
    }
  }

  #look(method: AdminMethod, error: unknown): void {
    const { tally, elector, onOffence } = this.#options;
    if (error instanceof KoiError && error.message.length > 10) {
      tally.say(error.message);
      return;
    }
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    onOffence(`${elector.name} ended ${method} without a sentence: ${text}`);
  }
}

function isStream(value: unknown): value is AsyncIterable<unknown> {
  return typeof value === 'object' && value !== null && Symbol.asyncIterator in value;
}
