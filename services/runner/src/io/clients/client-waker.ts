// Carries out the decisions of `ClientWatch` for one group of services: the master tells the electors who is connected
// to its virtual addresses, and the next one lets the agent's program `wake` send each of them a packet.
import { execFile } from 'node:child_process';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Clock, Duration, Instant } from '@koi/lib/base/time';
import { SCRIPT_PATH } from '@koi/lib/config/script-check';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import type { Client } from '@koi/lib/protocol/client-list';
import type { Report } from '@koi/lib/protocol/report';
import type { FolderEntry } from '@koi/lib/services/service-place';
import { ClientWatch, type Holding } from '../../core/client-watch.ts';
import type { ClientKeeper, Listing } from './client-keeper.ts';
import { acceptedConnections, clientsOf, createAddressMatcher } from './connection-table.ts';

/** On a host with very many sockets, reading the tables takes this share of the time. */
const READING_SHARE = 0.05;

/**
 * Limits the pause between two readings, per socket. A reading of few sockets is slow only if a busy host holds it up,
 * which must not delay the next one.
 */
const PAUSE_PER_SOCKET_MAX: Duration = 0.5;

const WAKE_MAX: Duration = 5_000;

interface AddressService {
  readonly name: string;
  readonly agent: string;
  readonly addresses: readonly string[];
}

type Keeper = Pick<ClientKeeper, 'keep' | 'listBefore' | 'close'>;
type Log = Pick<SentenceLog, 'info' | 'warn'>;

export class ClientWaker {
  readonly #keepers: readonly Keeper[];
  readonly #clock: Pick<Clock, 'now'>;
  readonly #log: Log;
  readonly #watch = new ClientWatch();
  #services: readonly AddressService[] = [];
  #listing: Listing | undefined;
  /**
   * The epoch, the addresses and the count of accepted connections at the last reading. The tables are read again only
   * if these change.
   */
  #listed = '';
  #readsAt: Instant = 0;
  /** The epoch of the running lease; 0: none. */
  #epoch = 0;
  /** The last epoch whose first round was logged. */
  #wokenIn = 0;

  constructor(keepers: readonly Keeper[], clock: Pick<Clock, 'now'>, log: Log) {
    this.#keepers = keepers;
    this.#clock = clock;
    this.#log = log;
  }

  /** Picks the services of the agent virtual-ip, with their addresses, from the services directory. */
  place(entries: readonly FolderEntry[]): void {
    this.#services = entries.flatMap(({ name, place, objection }) => {
      const settings = place.kind === 'directory' ? place.settings : undefined;
      if (settings === undefined || settings.isLocalAgent || objection !== undefined) return [];
      const { agent, variables } = settings;
      if (basename(agent) !== 'virtual-ip') return [];
      return { name, agent, addresses: variables['KOI_SET_ADDRESSES']?.match(/\S+(?=\/)/g) ?? [] };
    });
  }

  /** Wakes or lists clients if that is due, according to the report that was just sent. */
  onReport({ services, epoch, leaseEnded }: Report): void {
    const promoted = this.#services.filter(({ name }) =>
      services.some((one) => one.name === name && one.state === 'promoted'),
    );
    const addresses = promoted.flatMap((service) => service.addresses);
    const holding = { epoch: leaseEnded ? 0 : epoch, addresses };
    this.#epoch = holding.epoch;
    const effects = this.#watch.step(holding, this.#clock.now());
    if (effects.includes('wake')) this.#wake(holding, promoted[0]?.agent ?? '');
    if (effects.includes('list')) this.#list(holding).catch(this.#warn('list its clients'));
  }

  close(): void {
    for (const keeper of this.#keepers) keeper.close();
  }

  #warn(what: string): (error: unknown) => void {
    return (error) => this.#log.warn(`this host cannot ${what}: ${messageOf(error)}`);
  }

  /** Reads the connected clients if there may be new ones, and sends the list to the electors. */
  async #list({ epoch, addresses }: Holding): Promise<void> {
    const began = this.#clock.now();
    const listed = `${epoch} ${addresses} ${acceptedConnections()}`;
    if (listed !== this.#listed && began >= this.#readsAt) {
      this.#readsAt = Number.POSITIVE_INFINITY;
      const { clients, isCut, sockets } = await clientsOf(addresses).finally(() => {
        this.#readsAt = began + (this.#clock.now() - began) / READING_SHARE;
      });
      this.#readsAt = Math.min(this.#readsAt, began + sockets * PAUSE_PER_SOCKET_MAX);
      this.#listed = listed;
      if (isCut)
        this.#log.warn(
          'there are too many clients: the next master will not be able to wake them all',
        );
      if (!deepEqual({ epoch, clients }, this.#listing)) this.#listing = { epoch, clients };
    }
    const listing = this.#listing;
    if (listing?.epoch !== epoch) return;
    await this.#untilAny(
      epoch,
      this.#keepers.map((keeper) => keeper.keep(listing)),
    );
  }

  /**
   * Fetches the last master's clients from each elector, and wakes them. The lists may differ. None waits for another,
   * and no connection is woken twice in a round.
   */
  #wake({ epoch, addresses }: Holding, agent: string): void {
    const isHeld = createAddressMatcher(addresses);
    const woken = new Set<string>();
    const wake = async (clients: readonly Client[]) => {
      const lines = clients.filter(({ serverAddress }) => isHeld(serverAddress)).flatMap(linesOf);
      const fresh = lines.filter((line) => !woken.has(line));
      if (fresh.length === 0) return;
      for (const line of fresh) woken.add(line);
      if (epoch > this.#wokenIn) this.#log.info(`waking ${fresh.length} client connections`);
      this.#wokenIn = epoch;
      await sendPackets(agent, fresh);
    };
    const warn = this.#warn('wake the clients of the last master');
    const asked = this.#keepers.map((keeper) =>
      keeper.listBefore(epoch).then((clients) => wake(clients).catch(warn)),
    );
    this.#untilAny(epoch, asked).catch(warn);
  }

  /**
   * Waits until one call succeeds. Rejects only if all fail while the lease of `epoch` still runs: an unreachable
   * elector, and an outage that ends the lease, have their own warnings.
   */
  async #untilAny(epoch: number, calls: readonly Promise<void>[]): Promise<void> {
    await Promise.any(calls).catch(({ errors }: AggregateError) => {
      if (epoch === this.#epoch) throw errors[0];
    });
  }
}

/** Returns the input for the program `wake`: one line per connection. */
function linesOf({ serverAddress, serverPort, address, ports }: Client): readonly string[] {
  return ports.map((port) => `${serverAddress} ${serverPort} ${address} ${port}\n`);
}

async function sendPackets(agent: string, lines: readonly string[]): Promise<void> {
  const options = { cwd: '/', env: { PATH: SCRIPT_PATH }, timeout: WAKE_MAX };
  const running = promisify(execFile)('perl', [join(agent, 'wake')], options);
  // If the program ends early, its exit code gives the reason.
  running.child.stdin?.on('error', () => {}).end(lines.join(''));
  await running;
}
