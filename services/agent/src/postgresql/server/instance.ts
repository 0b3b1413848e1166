// This host's server: where it is, what koi has last asked of it, and the ways to reach it and its peers.

import { homedir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { Invocation, Member } from '../../core/facts/invocation.ts';
import type { PostgresqlSettings } from '../../io/agent-settings.ts';
import { BackgroundJob } from '../../io/background-job.ts';
import { Crashes } from '../../io/crashes.ts';
import type { Agent } from '../../io/database.ts';
import { ListeningWatch } from '../../io/listening-watch.ts';
import { mayAccess, rareTextOf, writtenAt } from '../../io/owned-files.ts';
import { within } from '../../io/waiting.ts';
import {
  type LocalAddress,
  type LocalConnection,
  LocalSession,
  openLocal,
  withLocal,
} from './local-session.ts';
import { openPeer, type PeerSettings } from './peer-connection.ts';
import { findPlaces, type Places, placesText } from './places.ts';
import { type Postmaster, postmasterOf } from './postmaster.ts';
import { SERVER_STATUS, type ServerStatus } from './questions.ts';
import type { RunFiles } from './run-files.ts';
import type { Session } from './session.ts';
import { StandIn } from './stand-in-standby.ts';
import { StandbyNamesProof } from './standby-names-proof.ts';
import { TimelineWatch } from './wal-files.ts';

/** The mode of the server's log file. Its output has statements and commands, and so may have secrets. */
export const OUTPUT_MODE = 0o640;

/** The parameters of koi-runner's latest call. They hold until the next call. */
export interface Orders {
  readonly invocation: Invocation;
  readonly settings: PostgresqlSettings;
  /** In `before-demote`: the host that will take over, or empty. */
  readonly successor: string;
}

/** This host's PostgreSQL server, with the paths, connections and jobs that the observer and all steps share. */
export class Instance {
  readonly #timeline = new TimelineWatch();
  readonly agent: Agent;
  readonly run: RunFiles;
  readonly local: LocalSession;
  readonly repair: BackgroundJob;
  readonly archiving: BackgroundJob;
  readonly standIn: StandIn;
  readonly crashes = new Crashes();
  readonly listening = new ListeningWatch('listen_addresses');
  readonly standbyNames: StandbyNamesProof;
  /**
   * The last archive_command that koi has started. Resolves with the file's name if it succeeds. It may outlive its
   * job.
   */
  lastArchiving: Promise<string | undefined> = Promise.resolve(undefined);
  /** The file for which that command has failed. */
  refusedFile: string | undefined;
  orders: Orders;
  places: Places;

  constructor(
    agent: Agent,
    run: RunFiles,
    first: Pick<Instance, 'orders' | 'places'>,
    connect: (address: LocalAddress, onEnd: () => void) => Promise<LocalConnection> = openLocal,
  ) {
    this.agent = agent;
    this.run = run;
    this.orders = first.orders;
    this.places = first.places;
    this.repair = new BackgroundJob(agent);
    this.archiving = new BackgroundJob(agent);
    this.standIn = new StandIn((text) => agent.log(text));
    this.standbyNames = new StandbyNamesProof(this);
    this.local = new LocalSession(
      (onEnd) => connect(this.address, onEnd),
      () => agent.wake(),
    );
  }

  get invocation(): Invocation {
    return this.orders.invocation;
  }

  /** How this host logs in to the others. */
  get peerSettings(): PeerSettings {
    const offersTls = this.run.flags.offersTls ?? false;
    return { ...this.settings, version: this.places.version, offersTls };
  }

  get settings(): PostgresqlSettings {
    return this.orders.settings;
  }

  get data(): string {
    return this.places.data;
  }

  get address(): LocalAddress {
    return {
      sockets: this.settings.sockets,
      port: this.settings.port,
      version: this.places.version,
    };
  }

  get postmaster(): Postmaster | undefined {
    return postmasterOf(this.data);
  }

  /** The file for what the server prints. */
  get output(): string {
    const name = this.settings.cluster.replace(/^[^/]*\//, '');
    const debian = `/var/log/postgresql/postgresql-${this.places.version}-${name}.log`;
    // Only Debian has that directory.
    return (
      this.settings.log ||
      (mayAccess(dirname(debian), 'read') ? debian : join(homedir(), 'koi.log'))
    );
  }

  /** The file with its latest messages. With logging_collector, it writes them to files of its own after its start. */
  get log(): string {
    const named = /^\S+ (.+)$/m.exec(rareTextOf(this.inData('current_logfiles')) ?? '')?.[1];
    if (named === undefined) return this.output;
    const own = isAbsolute(named) ? named : this.inData(named);
    return writtenAt(own) > writtenAt(this.output) ? own : this.output;
  }

  /** Returns a path inside the data directory. */
  inData(...names: readonly string[]): string {
    return join(this.data, ...names);
  }

  /** Returns the path of one of PostgreSQL's programs. */
  program(name: string): string {
    return join(this.places.bin, name);
  }

  async findPlaces(): Promise<void> {
    this.places = await findPlaces(this.settings);
    this.keepPlaces();
  }

  /**
   * Saves the server's paths, unless they are in doubt. They hold until the next start, even if the configuration gets
   * a mistake meanwhile.
   */
  keepPlaces(): void {
    if (this.places.doubt === undefined) this.run.write('places', placesText(this.places));
  }

  /** Returns the host with this name. Its address is empty if koi does not know it. */
  memberOf(name: string): Member {
    const { master, members } = this.invocation;
    return master?.name === name
      ? master
      : (members.find((one) => one.name === name) ?? { name, address: '' });
  }

  /**
   * Queries the server's status, for work that no snapshot has preceded. Returns undefined if no server answers, which
   * a status call reports.
   */
  async tryServerStatus(): Promise<ServerStatus | undefined> {
    return this.postmaster && (await this.serverStatus().catch(() => undefined));
  }

  async serverStatus(limit?: Duration): Promise<ServerStatus> {
    return this.#timeline.statusAfter(
      await this.local.ask(SERVER_STATUS, undefined, limit),
      this.data,
    );
  }

  /** Uses a connection of its own to this host's server, for a statement that may take long. */
  async withServer<Value>(
    limit: Duration,
    work: (session: Session) => Promise<Value>,
  ): Promise<Value> {
    return await within(limit, withLocal(this.address, limit, work));
  }

  /** Runs `work` in a new session with another host's server, as the role koi, and then closes the session. */
  async withPeer<Value>(
    host: string,
    limit: Duration,
    work: (session: Session) => Promise<Value>,
  ): Promise<Value> {
    const session = await openPeer(this.peerSettings, this.memberOf(host));
    return await session.use(limit, work);
  }
}
