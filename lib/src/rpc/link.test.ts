// Tests links over loopback sockets: the first messages, silence, refusals, losses, and a clean stop.

import { once } from 'node:events';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import type { StringValueSchema } from '@bufbuild/protobuf/wkt';
import test, { type ExecutionContext } from 'ava';
import { until } from '../base/until.fixture.ts';
import { PRESETS } from '../config/timing-rules.ts';
import { createClock } from '../loop/clock.ts';
import { EchoService } from '../server/echo-service.fixture.ts';
import { type ServedStream, serveStream } from '../server/served-stream.ts';
import { createServer, type Listener, listen } from '../server/server.ts';
import type { TlsMaterial } from '../tls/tls-files.ts';
import { koiError } from './errors.ts';
import { Link, type LinkOptions } from './link.ts';
import { renewOnChange } from './link-renewal.ts';
import { reconnectPolicyOf } from './reconnect-policy.ts';

const clock = createClock();
const SILENCE_MAX = 200;
/** Longer than anybody waits on a busy machine. */
const BUSY = 10_000;

interface Word {
  value: string;
}

/** A daemon that answers each message as the test tells it, and remembers the messages and its streams. */
async function startPeer(t: ExecutionContext, answer: (word: string) => string | undefined) {
  const heard: string[] = [];
  const streams = new Set<ServedStream<Word>>();
  const server = createServer();
  const speak = (word: Word, stream: ServedStream<Word>) => {
    heard.push(word.value);
    const value = answer(word.value);
    if (value !== undefined) stream.send({ value });
  };
  server.add(EchoService, {
    unary: async (request) => request,
    async *countUp() {},
    countAll: async () => ({ value: 0 }),
    converse: (requests, context) =>
      serveStream<Word, Word>({
        requests,
        context,
        clock,
        onFirst: (word, stream) => {
          streams.add(stream);
          speak(word, stream);
        },
        onMessage: speak,
        onEnd: (stream) => streams.delete(stream),
      }),
  });
  const listener: Listener = await listen(server, '127.0.0.1:0');
  t.teardown(() => listener.stop(0));
  return { heard, streams, address: listener.address };
}

function startLink(
  t: ExecutionContext,
  address: string,
  hello = 'hello',
  silenceMax = SILENCE_MAX,
) {
  const events: string[] = [];
  const settings: LinkOptions<typeof StringValueSchema, typeof StringValueSchema> = {
    address,
    clock,
    // A busy machine may take long to connect, and these tests are not about that.
    reconnect: { ...reconnectPolicyOf(PRESETS.default), silenceMax, attemptMax: 5_000 },
    method: EchoService.method.converse,
    onOpen: () => {
      events.push('open');
      link.send({ value: hello });
    },
    onMessage: (word) => events.push(word.value),
    onLost: () => events.push('lost'),
    onTrouble: (text, refused) => events.push(`${refused ? 'refused: ' : 'trouble: '}${text}`),
  };
  const link = new Link(settings);
  link.start();
  t.teardown(() => link.stop(0));
  return { link, events };
}

test('messages sent when the link opens go out first, and replies arrive', async (t) => {
  const peer = await startPeer(t, (word) => `re: ${word}`);
  const { link, events } = startLink(t, peer.address, 'hello', BUSY);
  await until(() => events.includes('re: hello'));
  t.true(link.open);
  const { openedAt = Number.NaN } = link;
  t.true(openedAt <= clock.now());
  t.true(openedAt <= (link.lastHeard ?? 0));
  t.true(link.send({ value: 'more' }));
  await until(() => events.includes('re: more'));
  t.deepEqual(peer.heard, ['hello', 'more']);
});

test('the link reconnects to a silent peer', async (t) => {
  let speaks = false;
  const peer = await startPeer(t, () => (speaks ? 'here' : undefined));
  const { events } = startLink(t, peer.address);
  await until(() => events.includes('lost'));
  t.deepEqual(events.slice(0, 3), [
    'open',
    `trouble: it has not responded for ${SILENCE_MAX} ms`,
    'lost',
  ]);
  speaks = true;
  await until(() => events.includes('here'));
});

test('P11: a link to which nothing is owed stays open', async (t) => {
  const peer = await startPeer(t, () => 'here');
  const { link, events } = startLink(t, peer.address, 'hello', 1_500);
  await until(() => events.includes('here'));
  await new Promise((resolve) => setTimeout(resolve, 2 * 1_500));
  t.true(link.open);
  t.deepEqual(events, ['open', 'here']);
});

test('a refusal is reported with its sentence, and the link keeps trying', async (t) => {
  let refuses = true;
  const peer = await startPeer(t, () => {
    if (refuses) throw koiError('CLUSTER_MISMATCH', 'this is cluster "shop", not "shed"');
    return 'welcome';
  });
  const { events } = startLink(t, peer.address, 'hello', BUSY);
  await until(() => events.includes('lost'));
  t.deepEqual(events.slice(0, 3), ['open', 'refused: this is cluster "shop", not "shed"', 'lost']);
  refuses = false;
  await until(() => events.includes('welcome'));
});

test('if the peer ends the stream, the link reports it and reconnects', async (t) => {
  const peer = await startPeer(t, () => 'here');
  const { events } = startLink(t, peer.address, 'hello', BUSY);
  await until(() => events.includes('here'));
  for (const stream of peer.streams) stream.end();
  await until(() => events.filter((event) => event === 'open').length === 2);
  t.deepEqual(events.slice(0, 4), ['open', 'here', 'trouble: it closed the stream', 'lost']);
});

test('a peer that accepts and then refuses is called less and less often', async (t) => {
  const peer = await startPeer(t, () => 'welcome');
  const began = clock.now();
  const { events } = startLink(t, peer.address, 'hello', BUSY);
  const opened = () => events.filter((event) => event === 'open').length;
  for (let count = 1; count <= 4; count += 1) {
    await until(() => opened() === count && peer.streams.size > 0);
    for (const stream of peer.streams) stream.refuse(koiError('NAME_TAKEN', 'somebody else'));
  }
  await until(() => opened() === 5);
  const { waitMin } = reconnectPolicyOf(PRESETS.default);
  t.true(clock.now() - began >= (1 + 2 + 4 + 8) * waitMin);
});

test('a clean stop sends the waiting messages and reports no trouble', async (t) => {
  const peer = await startPeer(t, (word) => word);
  const { link, events } = startLink(t, peer.address, 'hello', BUSY);
  await until(() => link.lastHeard !== undefined);
  for (let n = 0; n < 50; n += 1) link.send({ value: `${n}` });
  await link.stop(5_000);
  t.is(peer.heard.length, 51);
  t.deepEqual(
    events.filter((event) => event.startsWith('trouble')),
    [],
  );
  t.is(events.at(-1), 'lost');
  t.is(link.openedAt, undefined);
  t.false(link.send({ value: 'late' }));
});

test('a stop does not wait for an absent peer', async (t) => {
  const { link, events } = startLink(t, '127.0.0.1:1');
  await until(() => events.length > 0);
  await link.stop(60_000);
  t.false(events.includes('open'));
  t.regex(events[0] ?? '', /^trouble: the connection was refused/);
});

/** Certificates that change when the test says so. CAs are compared by their fingerprints. */
function changingTls(...trusted: readonly string[]) {
  const materialOf = (names: readonly string[]) =>
    ({
      authorities: names.map((fingerprint256) => ({ fingerprint256 })),
    }) as unknown as TlsMaterial;
  let listener: (material: TlsMaterial) => void = () => {};
  return {
    current: materialOf(trusted),
    onChange: (added: typeof listener) => {
      listener = added;
    },
    change: (...names: readonly string[]) => listener(materialOf(names)),
  };
}

/** Two peers that answer, the first one until it is told to refuse, and a link to each. */
async function startTwo(t: ExecutionContext) {
  const state = { refuses: false };
  const strict = await startPeer(t, () => {
    if (!state.refuses) return 'welcome';
    throw koiError('PEER_UNAUTHENTICATED', 'its certificate is not trusted here yet');
  });
  const other = await startPeer(t, () => 'welcome');
  const first = startLink(t, strict.address, 'hello', BUSY);
  const second = startLink(t, other.address, 'hello', BUSY);
  await until(() => [first, second].every(({ events }) => events.includes('welcome')));
  return { state, first, second };
}

test('after a change of certificates each stream is answered before the next one closes', async (t) => {
  const { state, first, second } = await startTwo(t);
  const tls = changingTls('old');
  renewOnChange(tls, [first.link, second.link]);
  state.refuses = true;
  tls.change('old', 'new');
  const refused = (event: string) => event.startsWith('refused');
  await until(() => first.events.filter(refused).length === 2);
  t.false(second.events.includes('lost'));
  state.refuses = false;
  await until(() => second.events.filter((event) => event === 'welcome').length === 2);
  t.true(second.events.includes('lost'));
});

test('if a CA is removed all streams are closed, even if peers refuse the new ones', async (t) => {
  const { state, first, second } = await startTwo(t);
  const tls = changingTls('old', 'new');
  renewOnChange(tls, [first.link, second.link]);
  state.refuses = true;
  tls.change('old', 'new', 'newer');
  await until(() => first.events.includes('lost'));
  tls.change('newer');
  await until(() => second.events.includes('lost'));
  t.false(second.events.some((event) => event.startsWith('trouble: it has not responded')));
});

test('the time of an attempt that gets no answer counts as the wait before the next one', async (t) => {
  const HOUR = 3_600_000;
  let attempts = 0;
  const server = createTcpServer((socket) => {
    attempts += 1;
    socket.destroy();
  }).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const link = new Link({
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    clock: { ...clock, now: () => clock.now() + Math.min(attempts, 2) * HOUR },
    reconnect: {
      ...reconnectPolicyOf(PRESETS.default),
      silenceMax: SILENCE_MAX,
      attemptMax: 5_000,
      waitMin: HOUR,
      waitMax: HOUR,
    },
    method: EchoService.method.converse,
    onOpen: () => {},
    onMessage: () => {},
    onLost: () => {},
    onTrouble: () => {},
  });
  link.start();
  t.teardown(() => link.stop(0));
  await t.notThrowsAsync(until(() => attempts >= 2));
});
