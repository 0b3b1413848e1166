// Attacks with bytes that no gRPC client would send: invalid HTTP/2, floods of frames, endless headers, and
// wrong gRPC lengths. Each attack has its own connection, and may only affect that connection or a stream on
// it.
import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { SEED } from '../../suite/seed.ts';
import {
  callHeaders,
  data,
  END_HEADERS,
  END_STREAM,
  FrameType,
  frame,
  grpcMessage,
  headerField,
  openStream,
  PREFACE,
  ping,
  reset,
  settings,
} from '../attacks/raw-frame.ts';

let drawn = 0;

/** The same seed gives the same bytes. */
function randomBytes(length: number): Buffer {
  drawn += 1;
  return createHash('shake128', { outputLength: length }).update(`${SEED} ${drawn}`).digest();
}

export interface RawAttack {
  readonly name: string;
  /** The bytes to send, including the preface. Some are random. */
  readonly pieces: () => readonly Uint8Array[];
  /** Whether the server must close the connection. Otherwise it may only end the stream. */
  readonly closes: boolean;
}

const ATTACH = callHeaders('/koi.runner.v1.RunnerService/Attach');
const CHECK = callHeaders('/grpc.health.v1.Health/Check');
const EMPTY = Buffer.alloc(0);
const MANY = 2_000;

/** Frames after the preface and our settings. */
function session(...frames: readonly Uint8Array[]): () => readonly Uint8Array[] {
  return () => [PREFACE, settings(), ...frames];
}

function times(count: number, make: (index: number) => Uint8Array): Buffer {
  return Buffer.concat(Array.from({ length: count }, (_, index) => make(index)));
}

function word(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** A call whose message has a wrong length. */
function lying(length: number, held: number, compressed = 0): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt8(compressed, 0);
  head.writeUInt32BE(length, 1);
  return Buffer.concat([head, Buffer.alloc(held, 7)]);
}

/** Sixty-four megabytes of zeros, compressed. */
const BOMB = gzipSync(Buffer.alloc(64 * 1024 * 1024));

const contentType = (type: string) =>
  Buffer.concat([
    headerField(':method', 'POST'),
    headerField(':scheme', 'http'),
    headerField(':path', '/grpc.health.v1.Health/Check'),
    headerField('content-type', type),
  ]);

export const RAW_ATTACKS: readonly RawAttack[] = [
  { name: 'random bytes', pieces: () => [randomBytes(4_096)], closes: true },
  {
    name: 'random bytes after the preface',
    pieces: () => [PREFACE, settings(), randomBytes(16_384)],
    closes: true,
  },
  {
    name: 'random frames of every type',
    pieces: () => [
      PREFACE,
      settings(),
      times(300, (index) => frame(index % 16, index % 256, index % 7, randomBytes(index % 64))),
    ],
    closes: true,
  },
  { name: 'half a preface', pieces: () => [PREFACE.subarray(0, 12)], closes: false },
  {
    name: 'HTTP/1.1',
    pieces: () => [Buffer.from('GET / HTTP/1.1\r\nHost: koi\r\n\r\n')],
    closes: true,
  },
  {
    name: 'a frame longer than any may be',
    pieces: session(frame(FrameType.data, 0, 1, Buffer.alloc(70_000))),
    closes: true,
  },
  {
    name: 'settings that are not allowed',
    pieces: () => [PREFACE, settings({ 4: 0xffff_ffff, 5: 1, 2: 7 })],
    closes: true,
  },
  {
    name: 'settings of a wrong size',
    pieces: session(frame(4, 0, 0, Buffer.alloc(5))),
    closes: true,
  },
  {
    name: 'a flood of settings',
    pieces: session(times(MANY, () => settings({ 4: 1 }))),
    closes: false,
  },
  { name: 'a flood of pings', pieces: session(times(MANY, ping)), closes: false },
  {
    name: 'windows that overflow',
    pieces: session(
      times(3, () => frame(FrameType.windowUpdate, 0, 0, word(0x7fff_ffff))),
      openStream(1, ATTACH),
      frame(FrameType.windowUpdate, 0, 1, word(0)),
    ),
    closes: true,
  },
  {
    name: 'data of a stream that nobody opened',
    pieces: session(data(9, Buffer.alloc(100))),
    closes: true,
  },
  { name: 'streams with even numbers', pieces: session(openStream(2, ATTACH)), closes: true },
  {
    name: 'streams that go backwards',
    pieces: session(openStream(9, ATTACH), openStream(3, ATTACH)),
    closes: false,
  },
  {
    name: 'headers on stream 0',
    pieces: session(frame(FrameType.headers, END_HEADERS, 0, ATTACH)),
    closes: true,
  },
  {
    name: 'headers that cannot be unpacked',
    pieces: session(frame(FrameType.headers, END_HEADERS, 1, Buffer.alloc(200, 0xff))),
    closes: true,
  },
  {
    name: 'a header of a megabyte',
    pieces: session(
      frame(FrameType.headers, 0, 1, ATTACH),
      times(64, () => frame(FrameType.continuation, 0, 1, headerField('x', 'x'.repeat(16_000)))),
      frame(FrameType.continuation, END_HEADERS, 1, EMPTY),
    ),
    closes: false,
  },
  {
    name: 'continuations without end',
    pieces: session(
      frame(FrameType.headers, 0, 1, ATTACH),
      times(20_000, () => frame(FrameType.continuation, 0, 1, EMPTY)),
    ),
    closes: true,
  },
  {
    name: 'ten thousand header fields',
    pieces: session(
      frame(FrameType.headers, 0, 1, ATTACH),
      times(100, () =>
        frame(
          FrameType.continuation,
          0,
          1,
          times(100, (index) => headerField(`h${index}`, '')),
        ),
      ),
      frame(FrameType.continuation, END_HEADERS, 1, EMPTY),
    ),
    closes: false,
  },
  {
    name: 'a continuation of nothing',
    pieces: session(frame(FrameType.continuation, END_HEADERS, 1, ATTACH)),
    closes: true,
  },
  {
    name: 'other frames amid headers',
    pieces: session(frame(FrameType.headers, 0, 1, ATTACH), ping()),
    closes: true,
  },
  {
    name: 'rapid resets',
    pieces: session(
      times(5_000, (index) =>
        Buffer.concat([openStream(2 * index + 1, CHECK), reset(2 * index + 1)]),
      ),
    ),
    closes: true,
  },
  {
    name: 'ten thousand streams',
    pieces: session(times(10_000, (index) => openStream(2 * index + 1, ATTACH))),
    closes: true,
  },
  {
    name: 'empty data frames',
    pieces: session(
      openStream(1, ATTACH),
      times(MANY, () => data(1, EMPTY)),
    ),
    closes: false,
  },
  {
    name: 'a push of the client',
    pieces: session(frame(5, END_HEADERS, 1, Buffer.concat([word(2), ATTACH]))),
    closes: true,
  },
  {
    name: 'a stream that depends on itself',
    pieces: session(frame(2, 0, 1, Buffer.concat([word(1), Buffer.of(255)]))),
    closes: false,
  },
  {
    name: 'goodbyes',
    pieces: session(times(200, () => frame(FrameType.goaway, 0, 0, Buffer.alloc(8)))),
    closes: false,
  },
  {
    name: 'frames of the future',
    pieces: session(times(500, (index) => frame(0x20 + (index % 64), 0, 0, randomBytes(20)))),
    closes: false,
  },
  {
    name: 'a content type that is none of gRPC',
    pieces: session(openStream(1, contentType('text/html'), END_STREAM)),
    closes: false,
  },
  {
    name: 'a method without a path',
    pieces: session(openStream(1, headerField(':method', 'POST'), END_STREAM)),
    closes: false,
  },
  {
    name: 'a message that says it is four gigabytes long',
    pieces: session(openStream(1, ATTACH), data(1, lying(0xffff_ffff, 5_000))),
    closes: false,
  },
  {
    name: 'a message that ends before it is whole',
    pieces: session(openStream(1, ATTACH), data(1, lying(1_000, 10), END_STREAM)),
    closes: false,
  },
  {
    name: 'a message that says it is shorter than it is',
    pieces: session(openStream(1, ATTACH), data(1, lying(1, 500), END_STREAM)),
    closes: false,
  },
  {
    name: 'a compressed message that nobody can unpack',
    pieces: session(openStream(1, ATTACH), data(1, lying(20, 20, 1), END_STREAM)),
    closes: false,
  },
  {
    name: 'a compression flag of 255',
    pieces: session(openStream(1, ATTACH), data(1, lying(20, 20, 255), END_STREAM)),
    closes: false,
  },
  {
    name: 'a compressed message that unpacks to very much',
    pieces: session(
      openStream(1, callHeaders('/grpc.health.v1.Health/Check', [['grpc-encoding', 'gzip']])),
      data(1, Buffer.concat([Buffer.of(1), word(BOMB.length), BOMB]), END_STREAM),
    ),
    closes: false,
  },
  {
    name: 'many messages in one call that takes one',
    pieces: session(
      openStream(1, CHECK),
      data(
        1,
        times(500, () => grpcMessage(EMPTY)),
        END_STREAM,
      ),
    ),
    closes: false,
  },
  {
    name: 'a deadline that is no number',
    pieces: session(
      openStream(1, callHeaders('/grpc.health.v1.Health/Check', [['grpc-timeout', '9e99Y']])),
      data(1, grpcMessage(EMPTY), END_STREAM),
    ),
    closes: false,
  },
  {
    name: 'a binary header that is none',
    pieces: session(
      openStream(1, callHeaders('/grpc.health.v1.Health/Check', [['x-bin', '%%%not base64%%%']])),
      data(1, grpcMessage(EMPTY), END_STREAM),
    ),
    closes: false,
  },
];
