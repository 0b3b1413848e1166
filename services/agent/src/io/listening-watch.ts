// Notices that a running server listens on other addresses than it would after a restart.

import { isOfThisHost, plainAddress } from '@koi/lib/base/host-addresses';
import { type Duration, NEVER } from '@koi/lib/base/time';
import { LISTENING_CHECKS } from '@koi/lib/protocol/listening-checks';
import { checkOf } from '../core/facts/check.ts';
import { adminCommand, type Invocation } from '../core/facts/invocation.ts';
import { judgeListening, type ListeningReport } from '../core/rules/listening.ts';
import { resolveEntries } from './bind-list.ts';
import { socketsAt } from './listening-addresses.ts';
import { neededAddresses } from './needed-addresses.ts';
import { RepeatedProbe } from './repeated-probe.ts';
import { now } from './waiting.ts';

/** How often koi looks for clients that a restart would lock out. */
const CLIENTS_EVERY: Duration = 10_000;

/** How often koi tries again to resolve a name in the server's configuration, and how long it waits each time. */
const NAMES_EVERY: Duration = 60_000;
const LOOKUP_MAX: Duration = 3_000;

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
  #every: Duration = NEVER;
  /** The addresses at which a server's process has had clients. A job may connect only once a night. */
  #used: { readonly process?: number | undefined; readonly addresses: readonly string[] } = {
    addresses: [],
  };

  /** `setting` is the name under which the server's configuration lists addresses. */
  constructor(setting: string) {
    this.#setting = setting;
  }

  get report(): ListeningReport {
    const { value, result } = this.#probe;
    const why = result?.failure && `koi cannot list the server's sockets: ${result.failure.why}`;
    const checks = why ? [checkOf(LISTENING_CHECKS.clients, 'warning', why, now())] : [];
    return value ?? { pending: [], checks, isWider: false };
  }

  /**
   * Looks at a server that answers, in the background. With many connections the kernel's tables are long, so they are
   * read again only after a change, or while clients are at risk.
   */
  refresh(server: WatchedServer, invocation: Invocation): void {
    const { host, members, clientAddresses, groupAddresses } = invocation;
    const own = members.find(({ name }) => name === host)?.address;
    this.#last = { server, invocation };
    const circumstances = JSON.stringify([server, own, clientAddresses, groupAddresses]);
    void this.#probe.refresh(this.#every, circumstances);
  }

  async #look(): Promise<ListeningReport | undefined> {
    if (this.#last === undefined) return undefined;
    const { server, invocation } = this.#last;
    const { configured } = server;
    const [entries, needed, { bound, used }] = await Promise.all([
      resolveEntries(configured, LOOKUP_MAX),
      neededAddresses(invocation),
      socketsAt(server.port, process.getuid?.()),
    ]);
    const earlier = this.#used.process === server.process ? this.#used.addresses : [];
    this.#used = { process: server.process, addresses: [...new Set([...earlier, ...used])] };
    const next = {
      setting: this.#setting,
      configured,
      resolved: entries.map(({ addresses }) => addresses),
      named: entries
        .filter(({ isName }) => isName)
        .map((one) => one.addresses.filter(isOfThisHost)),
      needed,
      ofGroup: (invocation.groupAddresses ?? []).map(plainAddress),
      restart: adminCommand(invocation, 'restart'),
    };
    const report = judgeListening(next, { bound, used: this.#used.addresses }, now());
    const isUnresolved = entries.some(({ addresses }) => addresses.length === 0);
    this.#every = report.isWider ? CLIENTS_EVERY : isUnresolved ? NAMES_EVERY : NEVER;
    return report;
  }
}
