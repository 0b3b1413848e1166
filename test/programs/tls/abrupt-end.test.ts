// Tests callers that reset their connection, at every stage of a call. The daemon serves others, keeps no data of the
// lost callers, and throws no uncaught error.
import { connect as connectSocket, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import test from 'ava';
import { Status } from 'nice-grpc';
import { dial, RawCaller } from '../../daemons/attacks/raw-caller.ts';
import {
  callHeaders,
  data,
  grpcMessage,
  openStream,
  PREFACE,
  unaryCall,
} from '../../daemons/attacks/raw-frame.ts';
import { type BoundedServer, CHECK, call, ECHO, serveBounded, WATCH } from './bounded-server.ts';
import { WAIT_MAX } from './tls-stage.ts';

const EMPTY = grpcMessage(new Uint8Array());
const HALF_HELLO = Buffer.from('1603010200010001fc0303', 'hex');

function plain({ target }: BoundedServer): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connectSocket(target);
    socket.once('error', reject).once('connect', () => {
      socket.off('error', reject).on('error', () => {});
      resolve(socket);
    });
  });
}

async function secured({ target, shown }: BoundedServer, name: string): Promise<Socket> {
  const socket = await dial(target, shown(name));
  return socket.on('error', () => {});
}

/** Brings a caller to some stage, and returns its connection. */
type Stage = (server: BoundedServer) => Promise<Socket>;

function saying(...bytes: readonly Uint8Array[]): Stage {
  return async (server) => {
    const socket = await secured(server, 'r');
    for (const some of bytes) socket.write(some);
    return socket;
  };
}

const headers = callHeaders(`${ECHO}/Converse`);

const STAGES: Readonly<Record<string, Stage>> = {
  'before it sends anything': plain,
  'in the middle of its ClientHello': async (server) => {
    const socket = await plain(server);
    socket.write(HALF_HELLO);
    return socket;
  },
  'after an invalid ClientHello': async (server) => {
    const socket = await plain(server);
    socket.write(Buffer.concat([HALF_HELLO, Buffer.alloc(600, 0xee)]));
    return socket;
  },
  'after the preface in plain text': async (server) => {
    const socket = await plain(server);
    socket.write(PREFACE);
    return socket;
  },
  'after its handshake': (server) => secured(server, 'r'),
  'after its handshake, refused': (server) => secured(server, 'x'),
  'in the middle of the preface': saying(PREFACE.subarray(0, 10)),
  'in the middle of a frame': saying(PREFACE, Buffer.from([0, 0, 4])),
  'after an invalid frame': saying(PREFACE, Buffer.alloc(100, 0xff)),
  'in the middle of a stream': async (server) => {
    const caller = new RawCaller(await secured(server, 'r'));
    caller.write(openStream(caller.nextStream(), headers), data(1, grpcMessage(Buffer.of())));
    return caller.socket;
  },
  'in the middle of a message': async (server) => {
    const caller = new RawCaller(await secured(server, 'r'));
    caller.write(
      openStream(caller.nextStream(), headers),
      data(1, Buffer.from([0, 0, 0, 9, 9, 1])),
    );
    return caller.socket;
  },
  'while it watches': async (server) => {
    const caller = new RawCaller(await secured(server, 'r'));
    caller.write(unaryCall(caller.nextStream(), callHeaders(WATCH)));
    return caller.socket;
  },
  'before its answer': async (server) => {
    const caller = new RawCaller(await secured(server, 'r'));
    for (let n = 0; n < 10; n += 1)
      caller.write(unaryCall(caller.nextStream(), callHeaders(CHECK)));
    return caller.socket;
  },
};

/** Resets a connection: it ends with RST instead of FIN. */
function breakOff(socket: Socket): void {
  // With TLS, the connection below has to be reset.
  const below: unknown = Object(socket)._parent;
  const lowest = below instanceof Object && 'resetAndDestroy' in below ? (below as Socket) : socket;
  lowest.resetAndDestroy();
  socket.destroy();
}

for (const tls of [true, false]) {
  for (const [stage, reach] of Object.entries(STAGES)) {
    test(`${tls ? 'TLS' : 'plain text'}: a caller resets its connection ${stage}`, async (t) => {
      const nodes = [
        { name: 'r', roles: ['runner'] },
        { name: 'b', roles: ['elector', 'runner'] },
        { name: 'x', roles: ['runner'], flaw: 'other-ca' },
      ] as const;
      const server = await serveBounded(t, { tls, nodes });
      const bystander = await server.session('b');
      for (const pause of [0, 0, 1, 5, 20]) {
        const socket = await reach(server);
        await delay(pause);
        breakOff(socket);
      }
      t.is((await call(bystander, CHECK, EMPTY)).status, Status.OK);
      t.is((await call(await server.session('b'), CHECK, EMPTY)).status, Status.OK);
      // The server stops as soon as the last connection is closed, so none of theirs is left.
      bystander.destroy();
      const end = performance.now();
      await server.stop();
      t.true(performance.now() - end < WAIT_MAX);
    });
  }
}
