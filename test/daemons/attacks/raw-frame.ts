// Builds HTTP/2 frames as bytes, for clients that break the rules. Node's own client respects windows and
// stream limits, which are the target of these attacks.

/** The first bytes of every HTTP/2 client. */
export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

/** The types of frames (RFC 9113, section 6). */
export const FrameType = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  ping: 6,
  goaway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

/** The flags of frames. */
export const END_STREAM = 0x1;
export const ACK = 0x1;
export const END_HEADERS = 0x4;

const CANCEL = 8;

/** One frame. */
export function frame(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head.writeUInt8(type, 3);
  head.writeUInt8(flags, 4);
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

/** The identifiers of settings. */
export const Setting = { initialWindowSize: 4 } as const;

/** A SETTINGS frame with these values. */
export function settings(values: Readonly<Record<number, number>> = {}): Buffer {
  const entries = Object.entries(values).map(([id, value]) => {
    const entry = Buffer.alloc(6);
    entry.writeUInt16BE(Number(id), 0);
    entry.writeUInt32BE(value, 2);
    return entry;
  });
  return frame(FrameType.settings, 0, 0, Buffer.concat(entries));
}

/** A literal header field without compression or indexing. */
export function headerField(name: string, value: string): Buffer {
  return Buffer.concat([Buffer.of(0x10), literal(name), literal(value)]);
}

function literal(text: string): Buffer {
  const bytes = Buffer.from(text, 'latin1');
  return Buffer.concat([integer(bytes.length), bytes]);
}

/** An HPACK integer with a prefix of seven bits. */
function integer(value: number): Buffer {
  if (value < 0x7f) return Buffer.of(value);
  const bytes = [0x7f];
  let rest = value - 0x7f;
  for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes.push((rest % 0x80) + 0x80);
  bytes.push(rest);
  return Buffer.from(bytes);
}

/** The header block of a gRPC call. */
export function callHeaders(
  path: string,
  more: readonly (readonly [string, string])[] = [],
): Buffer {
  const fields: readonly (readonly [string, string])[] = [
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', path],
    [':authority', 'localhost'],
    ['content-type', 'application/grpc+proto'],
    ['te', 'trailers'],
    ...more,
  ];
  return Buffer.concat(fields.map(([name, value]) => headerField(name, value)));
}

/** A HEADERS frame that opens a stream. */
export function openStream(stream: number, block: Uint8Array, flags = 0): Buffer {
  return frame(FrameType.headers, END_HEADERS | flags, stream, block);
}

/** A DATA frame. */
export function data(stream: number, payload: Uint8Array, flags = 0): Buffer {
  return frame(FrameType.data, flags, stream, payload);
}

/** A complete unary request: headers, message and end. */
export function unaryCall(
  stream: number,
  block: Uint8Array,
  message: Uint8Array = new Uint8Array(),
): Buffer {
  return Buffer.concat([openStream(stream, block), data(stream, grpcMessage(message), END_STREAM)]);
}

/** A RST_STREAM frame. */
export function reset(stream: number): Buffer {
  const code = Buffer.alloc(4);
  code.writeUInt32BE(CANCEL);
  return frame(FrameType.reset, 0, stream, code);
}

/** A PING frame. */
export function ping(): Buffer {
  return frame(FrameType.ping, 0, 0, Buffer.alloc(8));
}

/** A message with the prefix that gRPC requires. */
export function grpcMessage(message: Uint8Array): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}
