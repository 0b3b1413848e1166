// An attack: sends messages as fast as possible, with valid certificates. As a runner it sends reports, empty,
// oversized, malformed and overfull messages, and one message byte by byte. As an administrator it calls
// GetCluster and asks for descriptions of the API.
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect as connectHttp2,
} from 'node:http2';
import { setTimeout as delay, setImmediate } from 'node:timers/promises';
import { create, toBinary } from '@bufbuild/protobuf';
import { ServerReflectionRequestSchema } from '@koi/gen/grpc/reflection/v1/reflection_pb';
import { RunnerMode, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { AttachRequestSchema } from '@koi/gen/koi/runner/v1/runner_service_pb';
import { PROTOCOL } from '@koi/lib/base/version';
import { type Attack, attack, shownOf } from './attack-orders.ts';
import { dial, type Shown } from './raw-caller.ts';
import { grpcMessage } from './raw-frame.ts';

/** The number of streams of each kind. */
const STREAMS_PER_KIND = 3;

/** How many unary calls run on one connection at a time. */
const CALLS_AT_ONCE = 40;

/** How many bytes are written at a time. */
const CHUNK = 60_000;

/** Produces the messages of a stream, as bytes that may be split anywhere. */
type Flood = (number: () => bigint) => Uint8Array;

function report(number: bigint): Uint8Array {
  const value = {
    number,
    // Every report contains a change.
    state: number % 2n === 0n ? RunnerState.LIVE : RunnerState.STOPPED,
    priority: Number(number),
    mode: RunnerMode.PASSIVE,
    uptime: { seconds: 1n, nanos: 0 },
  };
  return grpcMessage(
    toBinary(
      AttachRequestSchema,
      create(AttachRequestSchema, { message: { case: 'report', value } }),
    ),
  );
}

/**
 * A report with a hundred thousand services without names: two bytes each in the message, an object each in
 * memory.
 */
function stuffed(): Uint8Array {
  const services = Buffer.from('7200'.repeat(100_000), 'hex');
  const length = Buffer.alloc(4);
  // A varint of three bytes.
  length.writeUInt8((services.length & 0x7f) | 0x80, 0);
  length.writeUInt8(((services.length >> 7) & 0x7f) | 0x80, 1);
  length.writeUInt8(services.length >> 14, 2);
  return grpcMessage(Buffer.concat([Buffer.of(0x12), length.subarray(0, 3), services]));
}

const STUFFED = stuffed();
const EMPTY = Buffer.concat(Array.from({ length: 1_000 }, () => grpcMessage(new Uint8Array())));
const MALFORMED = grpcMessage(Buffer.alloc(1_000, 0xff));
const OVERSIZED = Buffer.from('0000200000', 'hex');

const FLOODS: Readonly<Record<string, Flood>> = {
  reports: (number) => Buffer.concat(Array.from({ length: 100 }, () => report(number()))),
  empty: () => EMPTY,
  stuffed: () => STUFFED,
  malformed: () => MALFORMED,
  oversized: () => OVERSIZED,
};

async function session(to: Attack, shown: Shown): Promise<ClientHttp2Session> {
  const socket = await dial(to.orders.target, shown);
  const made = connectHttp2('http://localhost', { createConnection: () => socket });
  made.on('error', () => {});
  to.count('connections');
  return made;
}

function call(on: ClientHttp2Session, path: string): ClientHttp2Stream {
  const stream = on.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc+proto',
    te: 'trailers',
  });
  stream.on('error', () => {}).setMaxListeners(0);
  stream.resume();
  return stream;
}

function ended(stream: ClientHttp2Stream): Promise<void> {
  return new Promise((resolve) => {
    if (stream.destroyed) resolve();
    else stream.once('close', () => resolve());
  });
}

/** Writes, and resolves when there is room for more or the stream has ended. */
async function write(stream: ClientHttp2Stream, bytes: Uint8Array): Promise<void> {
  if (stream.destroyed || stream.write(bytes)) return;
  await Promise.race([ended(stream), new Promise((resolve) => stream.once('drain', resolve))]);
}

function hello(cluster: string): Uint8Array {
  const value = {
    cluster,
    runner: 'mallory',
    protocol: PROTOCOL,
    version: '',
    digest: 'none',
    session: `${Math.random()}`,
  };
  return grpcMessage(
    toBinary(
      AttachRequestSchema,
      create(AttachRequestSchema, { message: { case: 'hello', value } }),
    ),
  );
}

/** Attaches again and again, and floods each stream until it is closed. */
async function attached(to: Attack, shown: Shown, kind: string, flood: Flood): Promise<void> {
  let last = 0n;
  const number = () => {
    last += 1n;
    return last;
  };
  while (performance.now() < to.end) {
    try {
      const on = await session(to, shown);
      while (performance.now() < to.end && !on.destroyed) {
        const stream = call(on, '/koi.runner.v1.RunnerService/Attach');
        to.count(`${kind}: streams`);
        stream.write(hello(to.orders.cluster));
        while (performance.now() < to.end && !stream.destroyed) {
          await write(stream, flood(number));
          to.count(`${kind}: writes`);
          await setImmediate();
        }
        stream.destroy();
      }
      on.destroy();
    } catch {
      to.count('refused');
      await delay(20);
    }
  }
}

/** Sends one endless message, with one byte in each frame. */
async function byteByByte(to: Attack, shown: Shown): Promise<void> {
  while (performance.now() < to.end) {
    try {
      const on = await session(to, shown);
      const stream = call(on, '/koi.runner.v1.RunnerService/Attach');
      stream.write(Buffer.from('00000fffff', 'hex'));
      while (performance.now() < to.end && !stream.destroyed) {
        for (let n = 0; n < 500 && !stream.destroyed; n += 1) {
          await new Promise<void>((resolve) => stream.write(Buffer.of(0), () => resolve()));
        }
        to.count('bytes: 500');
      }
      on.destroy();
    } catch {
      to.count('refused');
      await delay(20);
    }
  }
}

/** Makes unary calls, one after the other. */
async function asked(to: Attack, shown: Shown, path: string, message: Uint8Array): Promise<void> {
  while (performance.now() < to.end) {
    try {
      const on = await session(to, shown);
      const ask = async () => {
        while (performance.now() < to.end && !on.destroyed && !on.closed) {
          const stream = call(on, path);
          stream.end(message);
          await ended(stream);
          // A call that could not be opened ends at once, so the event loop needs a chance to continue.
          await setImmediate();
          to.count(`${path.split('/').at(-1)}: calls`);
        }
      };
      await Promise.all(Array.from({ length: CALLS_AT_ONCE }, ask));
      on.destroy();
    } catch {
      to.count('refused');
      await delay(20);
    }
  }
}

/** Asks for every description that one stream can return. */
async function described(to: Attack, shown: Shown): Promise<void> {
  const messageRequest = {
    case: 'fileContainingSymbol' as const,
    value: 'koi.admin.v1.AdminService',
  };
  const request = grpcMessage(
    toBinary(
      ServerReflectionRequestSchema,
      create(ServerReflectionRequestSchema, { messageRequest }),
    ),
  );
  const batch = Buffer.concat(
    Array.from({ length: Math.floor(CHUNK / request.length) }, () => request),
  );
  while (performance.now() < to.end) {
    try {
      const on = await session(to, shown);
      const stream = call(on, '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo');
      while (performance.now() < to.end && !stream.destroyed) {
        await write(stream, batch);
        to.count('descriptions: writes');
        await setImmediate();
      }
      on.destroy();
    } catch {
      to.count('refused');
      await delay(20);
    }
  }
}

await attack(async (to) => {
  const runner = shownOf(to.orders.runner);
  const admin = shownOf(to.orders.admin);
  const getCluster = '/koi.admin.v1.AdminService/GetCluster';
  const kinds = Object.entries(FLOODS).flatMap(([kind, flood]) =>
    Array.from({ length: STREAMS_PER_KIND }, () => attached(to, runner, kind, flood)),
  );
  const asking = Array.from({ length: STREAMS_PER_KIND }, () =>
    asked(to, admin, getCluster, grpcMessage(new Uint8Array())),
  );
  const others = Array.from({ length: STREAMS_PER_KIND }, () => [
    byteByByte(to, runner),
    described(to, admin),
  ]).flat();
  await Promise.all([...kinds, ...asking, ...others]);
});
