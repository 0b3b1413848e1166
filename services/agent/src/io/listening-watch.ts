// Notices that a running server listens on other addresses than it would after a restart.
import { type Duration, NEVER } from '@koi/lib/base/time';
import { checkOf } from '../core/facts/check.ts';
import type { Invocation } from '../core/facts/invocation.ts';
import {
  isWiderThanNeeded,
  judgeListening,
  type ListeningReport,
} from '../core/rules/listening.ts';
import { socketsAt } from './listening-addresses.ts';
import { neededAddresses } from './needed-addresses.ts';
import { RepeatedProbe } from './repeated-probe.ts';
import { now } from './waiting.ts';

/** How often koi looks for clients that a restart would lock out. */
const CLIENTS_EVERY: Duration = 10_000;

export interface WatchedServer {
  readonly process: number | undefined;
  readonly port: number;
  /** The addresses in its own configuration. */
  readonly configured: readonly string[];
}

export class ListeningWatch {
  readonly #setting: string;
  readonly #probe = new RepeatedProbe(() => this.#look());
  #last: { readonly server: WatchedServer; readonly invocation: Invocation } | undefined;
  #isWider = false;

  /** `setting` is the name under which the server's configuration lists addresses. */
  constructor(setting: string) {
    this.#setting = setting;
  }

  get report(): ListeningReport {
    const { value, result } = this.#probe;
    const why = result?.failure && `koi cannot list the server's sockets: ${result.failure.why}`;
    return (
      value ?? { pending: [], checks: why ? [checkOf('keeps-clients', 'warning', why, now())] : [] }
    );
  }

  /**
   * Looks at a server that answers, in the background. With many connections the kernel's tables are long, so they are
   * read again only after a change, or while clients are at risk.
   */
  refresh(server: WatchedServer, invocation: Invocation): void {
    const { host, members, clientAddresses } = invocation;
    const own = members.find(({ name }) => name === host)?.address;
    this.#last = { server, invocation };
    const circumstances = JSON.stringify([server, own, clientAddresses]);
    void this.#probe.refresh(this.#isWider ? CLIENTS_EVERY : NEVER, circumstances);
  }

  async #look(): Promise<ListeningReport | undefined> {
    if (this.#last === undefined) return undefined;
    const { server, invocation } = this.#last;
    const [needed, sockets] = await Promise.all([
      neededAddresses(invocation),
      socketsAt(server.port),
    ]);
    this.#isWider = isWiderThanNeeded(server.configured, sockets);
    return judgeListening(this.#setting, server.configured, needed, sockets, now());
  }
}
