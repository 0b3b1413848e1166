// Tests links that share a connection, over loopback sockets.

import { connect, createServer as createProxy } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { until } from '../base/until.fixture.ts';
import { PRESETS } from '../config/timing-rules.ts';
import { createClock } from '../loop/clock.ts';
import { EchoService } from '../server/echo-service.fixture.ts';
import { type ServedStream, serveStream } from '../server/served-stream.ts';
import { createServer, listen } from '../server/server.ts';
import { Link } from './link.ts';
import { reconnectPolicyOf } from './reconnect-policy.ts';
import { SharedConnection } from './shared-connection.ts';

interface Word {
  value: string;
}

const clock = createClock();
/** A link that gets answers must not miss them for this long, even on a busy machine. */
const SILENCE_MAX = 2_000;
const WAIT_MAX = 10_000;

/** Answers every link except the silent ones, and counts connections and the streams of each link. */
async function startPeer(t: ExecutionContext, mute: readonly string[] = []) {
  const streams: string[] = [];
  const server = createServer();
  server.add(EchoService, {
    unary: async (request) => request,
    async *countUp() {},
    countAll: async () => ({ value: 0 }),
    converse(requests, context) {
      const answer = ({ value }: Word, stream: ServedStream<Word>) => {
        if (!mute.includes(value)) stream.send({ value });
      };
      return serveStream<Word, Word>({
        requests,
        context,
        clock,
        onMessage: answer,
        onEnd: () => {},
        onFirst(word, stream) {
          streams.push(word.value);
          answer(word, stream);
        },
      });
    },
  });
  const listener = await listen(server, '127.0.0.1:0');
  t.teardown(() => listener.stop(0));
  let connections = 0;
  const proxy = createProxy((socket) => {
    connections += 1;
    const onward = connect(listener.port, '127.0.0.1');
    for (const side of [socket, onward]) side.on('error', () => {});
    socket.pipe(onward).pipe(socket);
  });
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  t.teardown(() => proxy.close());
  const address = proxy.address();
  if (address === null || typeof address === 'string') throw new Error('it has a port');
  return {
    address: `127.0.0.1:${address.port}`,
    connections: () => connections,
    streamsOf: (link: string) => streams.filter((one) => one === link).length,
  };
}

function startLinks(
  t: ExecutionContext,
  address: string,
  names: readonly string[],
  { dial } = new SharedConnection(),
) {
  return names.map((name) => {
    const heard: string[] = [];
    const link = new Link({
      address,
      clock,
      dial,
      reconnect: {
        ...reconnectPolicyOf(PRESETS.default),
        silenceMax: SILENCE_MAX,
        attemptMax: 5_000,
      },
      method: EchoService.method.converse,
      onOpen: () => link.send({ value: name }),
      onMessage: ({ value }) => heard.push(value),
      onLost: () => heard.push('lost'),
      onTrouble: () => {},
    });
    link.start();
    const beat = setInterval(() => link.send({ value: name }), 50);
    t.teardown(async () => {
      clearInterval(beat);
      await link.stop(0);
    });
    return { link, heard };
  });
}

test('two links have one connection, and one continues if the other stops', async (t) => {
  const { address, connections, streamsOf } = await startPeer(t);
  const [first, second] = startLinks(t, address, ['first', 'second']);
  if (first === undefined || second === undefined) throw new Error('two were started');
  await until(() => first.heard.length > 0 && second.heard.length > 0);
  t.is(connections(), 1);
  await first.link.stop(WAIT_MAX);
  const before = second.heard.length;
  await until(() => second.heard.length > before + 5);
  t.false(second.heard.includes('lost'));
  t.is(streamsOf('second'), 1);
});

test('a link without answers tries another connection, and the others stay', async (t) => {
  const { address, connections, streamsOf } = await startPeer(t, ['deaf']);
  const [well] = startLinks(t, address, ['well', 'deaf']);
  await until(() => streamsOf('deaf') >= 3);
  // Its first stream is on the connection of the other link.
  t.is(connections(), streamsOf('deaf'));
  t.is(streamsOf('well'), 1);
  t.false(well?.heard.includes('lost'));
});

test('a link that is stopped while it connects does not stop the others', async (t) => {
  const { address, streamsOf } = await startPeer(t);
  const [early, late] = startLinks(t, address, ['early', 'late']);
  await early?.link.stop(0);
  await until(() => (late?.heard.length ?? 0) > 0);
  t.is(streamsOf('early'), 0);
});

test('the first link takes a prepared connection, and dials itself if that has failed', async (t) => {
  const { address, connections, streamsOf } = await startPeer(t);
  const [prepared, failed] = [new SharedConnection(), new SharedConnection()];
  await prepared.prepare(address, { within: WAIT_MAX });
  t.is(connections(), 1);
  startLinks(t, address, ['first'], prepared);
  await until(() => streamsOf('first') === 1);
  t.is(connections(), 1);
  await t.throwsAsync(failed.prepare('unix:/nonexistent/socket', { within: WAIT_MAX }));
  const { signal } = new AbortController();
  (await failed.dial(address, { within: WAIT_MAX, signal })).close();
  t.is(connections(), 2);
});
