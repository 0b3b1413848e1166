// Passes a client's bytes to HTTP/2 in small pieces. By itself Node reads all that has arrived on all connections in
// one turn of the loop, and makes a stream for each call before koi can refuse it. Thousands of those outlast a lease.
import { Duplex } from 'node:stream';
import { CLIENT_BYTES_IN_ROW_MAX as PIECE } from '../rpc/limits.ts';

/**
 * Wraps a socket in a stream that delivers incoming bytes in small pieces, so that a client cannot hog the event loop.
 * Each piece waits for `turn`, except those of a first short call.
 */
export function paceSocket(socket: Duplex, turn: () => Promise<unknown>): Duplex {
  let wake = () => {};
  let passed = 0;
  const paced = new Duplex({
    read: () => wake(),
    writev(chunks, done) {
      // An error also closes the socket, and that is passed on in its turn.
      socket.write(Buffer.concat(chunks.map(({ chunk }) => chunk)), () => done());
    },
    final: (done) => void socket.end(() => done()),
    destroy(error, done) {
      socket.destroy();
      done(error);
    },
  });

  async function pass(bytes: Buffer): Promise<void> {
    socket.pause();
    for (let at = 0; at < bytes.length; at += PIECE) {
      const piece = bytes.subarray(at, at + PIECE);
      passed += piece.length;
      if (passed > PIECE) await turn();
      if (socket.destroyed) return;
      // HTTP/2 stops reading while its client does not read.
      await new Promise<void>((resolve) => {
        wake = resolve;
        if (paced.push(piece)) resolve();
      });
    }
    socket.resume();
  }

  socket.on('data', (bytes: Buffer) => void pass(bytes));
  // Ending the open calls of a connection costs as much as starting them.
  socket.once('close', () => void turn().then(() => paced.destroy()));
  return paced;
}
