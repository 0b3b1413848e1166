// Tests koi-admin with programs between it and the elector, or instead of the elector: proxies with answers of their
// own, and connections that break during a command.
import { createServer as createHttp2Server, type OutgoingHttpHeaders } from 'node:http2';
import { type AddressInfo, connect, createServer } from 'node:net';
import anyTest, { type ExecutionContext } from 'ava';
import { type FakeElector, startFake } from './fake-elector.ts';
import { koiAdmin, writeConfig } from './koi-admin.ts';

// koi-admin waits only a second for an elector, and all tests here share one event loop with theirs.
const test = anyTest.serial;

/** Starts a server with the same answer to every call. */
async function startProxy(t: ExecutionContext, headers: OutgoingHttpHeaders, body = '') {
  const server = createHttp2Server((_, response) => {
    response.stream.respond(headers);
    response.stream.end(body);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function configOf(t: ExecutionContext, ...addresses: readonly string[]): string {
  const electors = addresses.map(
    (address, at) => `  - { name: e${at}, address: "${address}", priority: ${9 - at} }\n`,
  );
  return writeConfig(
    t,
    `cluster: shop\nname: x\nelectors:\n${electors.join('')}elector: { socket: /nonexistent/x.sock }\n`,
  );
}

const PAGE = `<html>${'upstream connect error '.repeat(100)}</html>`;

const FOREIGN: readonly (readonly [OutgoingHttpHeaders, string])[] = [
  [{ ':status': 503, 'content-type': 'text/plain' }, 'HTTP status 503 with text/plain'],
  [{ ':status': 404, 'content-type': 'text/html' }, 'HTTP status 404 with text/html'],
  [{ ':status': 200, 'content-type': 'text/html' }, 'HTTP status 200 with text/html'],
  [{ ':status': 302 }, 'HTTP status 302'],
  // The answer is not from gRPC.
  [
    { ':status': 502, 'content-type': 'application/grpc', 'grpc-status': 0 },
    'HTTP status 502 with application/grpc',
  ],
];

for (const [headers, sentence] of FOREIGN) {
  test(`${sentence}: koi-admin tries the next elector, or reports this if there is none`, async (t) => {
    const proxy = await startProxy(t, headers, PAGE);
    const elector = await startFake(t, {});
    const both = await koiAdmin(['elect', '--config', configOf(t, proxy, elector.address)]);
    t.deepEqual(both, { exit: 0, out: 'electing a master (revision 12)\n', err: '' });
    const alone = await koiAdmin(['get-cluster', '--elector', proxy]);
    t.is(alone.exit, 3);
    t.true(
      alone.err.startsWith(`koi-admin: error: ${proxy} answered ${sentence}, which is not gRPC\n`),
      alone.err,
    );
  });
}

test('an invalid gRPC answer gives a clear error', async (t) => {
  const proxy = await startProxy(t, { ':status': 200, 'content-type': 'application/grpc' }, PAGE);
  const { exit, err } = await koiAdmin(['get-cluster', '--elector', proxy]);
  t.is(exit, 1);
  t.regex(
    err,
    /^koi-admin: error: .* answered RESOURCE_EXHAUSTED: Received message larger than .*\n$/,
  );
});

/** Forwards a command, and breaks the connection before the answer. */
async function startBreaker(t: ExecutionContext, elector: FakeElector) {
  const server = createServer((near) => {
    const far = connect(Number(elector.address.split(':')[1]), '127.0.0.1');
    near.pipe(far).pipe(near);
    for (const socket of [near, far]) socket.on('error', () => {});
    void elector.received(1).then(() => near.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('if the connection breaks during a command, koi-admin does not claim a result', async (t) => {
  const elector = await startFake(t, { delay: 500 });
  const breaker = await startBreaker(t, elector);
  const alone = await koiAdmin(['elect', '--elector', breaker]);
  t.deepEqual(elector.commands, ['elect']);
  t.is(alone.exit, 3);
  t.is(
    alone.err,
    `koi-admin: error: ${breaker} is not available: the connection broke\n` +
      'koi-admin: hint: if you requested a change, it may have taken effect: check with `koi-admin get-cluster`\n',
  );
  // The next elector answers that nothing was changed, perhaps because the command had succeeded.
  const other = await startFake(t, { held: true });
  const again = await startFake(t, { delay: 500 });
  const config = configOf(t, await startBreaker(t, again), other.address);
  let result = await koiAdmin(['elect', '--config', config]);
  // On a busy machine the first may not have connected in time.
  for (let tries = 0; again.commands.length === 0 && tries < 5; tries += 1) {
    result = await koiAdmin(['elect', '--config', config]);
  }
  t.deepEqual(again.commands, ['elect']);
  t.deepEqual(result, { exit: 0, out: 'electing a master (revision 12)\n', err: '' });
});
