// A TCP proxy that simulates a network cable. When it is cut, it neither delivers nor refuses anything: open
// connections stay silent, and new ones hang.
import { connect, createServer, type Server, type Socket } from 'node:net';

/** Forwards connections from its own loopback port to one address. */
export class CutProxy {
  readonly #sockets = new Set<Socket>();
  readonly #server: Server;
  readonly #target: number;
  #cut = false;
  #port = 0;

  private constructor(target: number) {
    this.#target = target;
    this.#server = createServer((near) => this.#forward(near));
  }

  /** Opens a proxy to a loopback port. */
  static async open(target: number): Promise<CutProxy> {
    const proxy = new CutProxy(target);
    await new Promise<void>((resolve, reject) => {
      proxy.#server.once('error', reject);
      proxy.#server.listen(0, '127.0.0.1', resolve);
    });
    const address = proxy.#server.address();
    proxy.#port = typeof address === 'object' && address !== null ? address.port : 0;
    return proxy;
  }

  /** The port to use instead of the target's. */
  get port(): number {
    return this.#port;
  }

  /** Stops all traffic. */
  cut(): void {
    this.#cut = true;
    for (const socket of this.#sockets) {
      socket.unpipe();
      socket.pause();
    }
  }

  /** Lets new connections through. Those that were cut are closed, as after a long interruption. */
  mend(): void {
    this.#cut = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Closes all connections. */
  close(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }

  #forward(near: Socket): void {
    this.#keep(near);
    if (this.#cut) {
      near.pause();
      return;
    }
    const far = connect(this.#target, '127.0.0.1');
    this.#keep(far);
    near.pipe(far).pipe(near);
    near.on('close', () => far.destroy());
    far.on('close', () => near.destroy());
  }

  #keep(socket: Socket): void {
    this.#sockets.add(socket);
    socket.setNoDelay(true);
    // The other end notices the closed connection; nothing else needs to be done.
    socket.on('error', () => socket.destroy());
    socket.on('close', () => this.#sockets.delete(socket));
  }
}
