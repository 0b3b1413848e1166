// Simulates one stream between two processes. If it breaks, each end may learn of that at a different time, or only
// when the other host refuses what it sends.

import type { SimProcess } from '../simulation/sim-process.ts';
import { type Exit, Window } from './flow-control.ts';
import { type Network, Pipe } from './network.ts';

/** The host of one end, which refuses packets for unknown streams while it is up. */
export interface Station {
  readonly name: string;
  readonly up: boolean;
}

/** `read` is a window update: the number of bytes that were read in the other direction. */
type Packet<Content> =
  { readonly content: Content; readonly bytes: number } | { readonly read: number } | 'end';

/** How one end handles what arrives. */
export interface End<Incoming> {
  /** If this end limits its reading speed: calls `read` when it is the message's turn. */
  inTurn?(read: () => void): void;
  onMessage(message: Incoming): void;
  /** The other side has closed the stream, or the transport has reported its loss. Called once. */
  onEnd(): void;
}

interface Side {
  readonly process: SimProcess;
  readonly station: Station;
  open: boolean;
}

/** The sending half of one end: a pipe, and the bytes that the other end has not read yet. */
class Writing<Content> implements Exit<Content> {
  readonly window: Window;
  readonly pipe: Pipe<Packet<Content>>;
  readonly #side: Side;
  onRoom: (() => void) | undefined;

  constructor(side: Side, pipe: Pipe<Packet<Content>>, window: number) {
    this.#side = side;
    this.pipe = pipe;
    this.window = new Window(window);
  }

  get room(): boolean {
    return this.window.room;
  }

  write(content: Content, bytes: number): void {
    if (!this.#side.open) return;
    this.window.write(bytes);
    this.pipe.push({ content, bytes });
  }

  /** The other end has read `bytes` bytes. */
  wasRead(bytes: number): void {
    this.window.restore(bytes);
    const { onRoom } = this;
    if (onRoom === undefined || !this.room) return;
    this.onRoom = undefined;
    onRoom();
  }
}

/** A stream: requests go from client to server, responses back. */
export class Connection<Up, Down> {
  readonly client: Side;
  readonly server: Side;
  readonly #up: Writing<Up>;
  readonly #down: Writing<Down>;
  clientEnd: End<Down> | undefined;
  serverEnd: End<Up> | undefined;

  /** `window` limits the unread bytes in each direction. */
  constructor(
    network: Network,
    client: { readonly process: SimProcess; readonly station: Station },
    server: { readonly process: SimProcess; readonly station: Station },
    window = Number.POSITIVE_INFINITY,
  ) {
    this.client = { process: client.process, station: client.station, open: true };
    this.server = { process: server.process, station: server.station, open: true };
    const one = client.station.name;
    const other = server.station.name;
    const up = new Pipe<Packet<Up>>(network, one, other, (packet) => this.#arriveUp(packet));
    const down = new Pipe<Packet<Down>>(network, other, one, (packet) => this.#arriveDown(packet));
    this.#up = new Writing(this.client, up, window);
    this.#down = new Writing(this.server, down, window);
  }

  /** The client's sending half. */
  get up(): Exit<Up> {
    return this.#up;
  }

  /** The server's sending half. */
  get down(): Exit<Down> {
    return this.#down;
  }

  #arriveUp(packet: Packet<Up>): void {
    this.#arrive(packet, this.server, () => this.serverEnd, this.#up, this.#down);
  }

  #arriveDown(packet: Packet<Down>): void {
    this.#arrive(packet, this.client, () => this.clientEnd, this.#down, this.#up);
  }

  #arrive<Content, Other>(
    packet: Packet<Content>,
    side: Side,
    end: () => End<Content> | undefined,
    incoming: Writing<Content>,
    outgoing: Writing<Other>,
  ): void {
    if (!side.station.up) return;
    if (!side.process.alive || !side.open) {
      // A reset: this host does not know the stream.
      if (packet !== 'end') outgoing.pipe.push('end');
      return;
    }
    if (packet !== 'end' && 'read' in packet) {
      outgoing.wasRead(packet.read);
      return;
    }
    const read = () => {
      if (!side.open) return;
      if (packet === 'end') {
        side.open = false;
        end()?.onEnd();
        return;
      }
      end()?.onMessage(packet.content);
      const bytes = packet.bytes === 0 ? 0 : incoming.window.read(packet.bytes);
      if (bytes > 0 && side.open) outgoing.pipe.push({ read: bytes });
    };
    side.process.deliver(() => {
      const pace = end()?.inTurn;
      if (pace === undefined) read();
      else pace(read);
    });
  }

  /** The client closes the stream. With `lostToo`, messages that are still under way are lost. */
  closeClient(lostToo: boolean): void {
    if (!this.client.open) return;
    this.client.open = false;
    if (lostToo) this.#up.pipe.close();
    else this.#up.pipe.push('end');
  }

  /** The server closes the stream. */
  closeServer(): void {
    if (!this.server.open) return;
    this.server.open = false;
    this.#down.pipe.push('end');
  }

  /** The transport breaks. The given ends learn of it at once, the others only when they send. */
  snap(client: boolean, server: boolean): void {
    if (client) this.#tell(this.client, () => this.clientEnd);
    if (server) this.#tell(this.server, () => this.serverEnd);
  }

  #tell(side: Side, end: () => End<never> | undefined): void {
    side.process.deliver(() => {
      if (!side.open) return;
      side.open = false;
      end()?.onEnd();
    });
  }

  stall(up: boolean, until: number, felt: () => void): void {
    if (up) this.#up.pipe.stall(until, felt);
    else this.#down.pipe.stall(until, felt);
  }

  /** A process has died. If its host is still up, the host closes the stream. */
  processEnded(process: SimProcess): void {
    if (this.client.process === process) {
      if (this.client.station.up) this.closeClient(false);
      this.client.open = false;
    }
    if (this.server.process === process) {
      if (this.server.station.up) this.closeServer();
      this.server.open = false;
    }
  }

  get over(): boolean {
    return !this.client.open && !this.server.open;
  }
}

/** A stream for code that does not read its messages, such as a fault that breaks or stalls it. */
export type AnyConnection = Pick<
  Connection<unknown, unknown>,
  'client' | 'server' | 'snap' | 'stall' | 'processEnded' | 'over'
>;
