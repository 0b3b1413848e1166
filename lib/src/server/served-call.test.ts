// Tests calls as other clients may make them: raw HTTP/2, compressed, with deadlines, and without a request.
import { once } from 'node:events';
import { connect, type IncomingHttpHeaders } from 'node:http2';
import { gzipSync } from 'node:zlib';
import test, { type ExecutionContext } from 'ava';
import { Status } from '../rpc/status-code.ts';
import { EchoService } from './echo-service.fixture.ts';
import { createServer, listen } from './server.ts';

/** A caller of a server that answers `unary` at once, and other calls for as long as somebody listens. */
async function begin(t: ExecutionContext) {
  const server = createServer();
  const heard: string[] = [];
  const lasting = async function* (_: unknown, { signal }: { readonly signal: AbortSignal }) {
    yield { value: 'begun' };
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
  };
  server.add(EchoService, {
    async unary({ value }) {
      heard.push(value);
      return { value };
    },
    countUp: lasting,
    countAll: async () => ({ value: 0 }),
    converse: lasting,
  });
  const listener = await listen(server, '127.0.0.1:0');
  const session = connect(`http://${listener.address}`);
  t.teardown(async () => {
    session.destroy();
    await listener.stop(0);
  });
  const call = (method: string, headers: IncomingHttpHeaders, request?: Buffer) => {
    const stream = session.request({
      ':method': 'POST',
      ':path': `/koi.test.v1.EchoService/${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...headers,
    });
    const told: IncomingHttpHeaders = {};
    stream.on('response', (more) => Object.assign(told, more));
    stream.on('trailers', (more) => Object.assign(told, more));
    stream.resume();
    stream.end(request);
    return { stream, told, closed: once(stream, 'close') };
  };
  return { call, heard };
}

test('a compressed request is read', async (t) => {
  const { call, heard } = await begin(t);
  const message = gzipSync(Buffer.from([0x0a, 2, 0x68, 0x69]));
  const head = Buffer.from([1, 0, 0, 0, message.length]);
  const request = Buffer.concat([head, message]);
  const { told, closed } = call('Unary', { 'grpc-encoding': 'gzip' }, request);
  await closed;
  t.is(told['grpc-status'], String(Status.OK));
  t.deepEqual(heard, ['hi']);
});

test('the caller itself ends a call after its deadline', async (t) => {
  const { call } = await begin(t);
  for (const method of ['CountUp', 'Converse']) {
    for (const timeout of ['99999999H', '1n', 'soon']) {
      const { stream } = call(method, { 'grpc-timeout': timeout }, Buffer.alloc(5));
      await once(stream, 'data');
      await new Promise((resolve) => setTimeout(resolve, 20));
      t.false(stream.closed, `${method} ${timeout}`);
      stream.close();
    }
  }
});

test('a call without its request is refused', async (t) => {
  const { call } = await begin(t);
  const { told, closed } = call('Unary', {});
  await closed;
  t.is(told['grpc-status'], String(Status.INVALID_ARGUMENT));
});
