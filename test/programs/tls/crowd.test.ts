// Tests that the limits let a whole cluster start at the same time: five electors and 64 runners, all from one address.

import { connect as connectHttp2 } from 'node:http2';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { dial } from '../../daemons/attacks/raw-caller.ts';
import { grpcMessage } from '../../daemons/attacks/raw-frame.ts';
import type { TestNode } from '../../daemons/cluster/test-pki.ts';
import { type BoundedServer, ECHO, open, serveBounded } from './bounded-server.ts';

const CROWD: readonly TestNode[] = [
  ...['b', 'c', 'd', 'e'].map((name) => ({ name, roles: ['elector', 'runner'] as const })),
  ...Array.from({ length: 64 }, (_, n) => ({ name: `r${n}`, roles: ['runner'] as const })),
];

/** How long a daemon waits before it connects again. */
const RETRY_AFTER = 50;

/** Connects until a stream is answered. Returns a function that tests whether this stream is still open. */
async function attach(server: BoundedServer, name: string): Promise<() => boolean> {
  const connect = async () => {
    const socket = await dial(server.target, server.shown(name)).catch(() => undefined);
    if (socket === undefined) return undefined;
    const session = connectHttp2('http://koi', { createConnection: () => socket });
    session.on('error', () => {});
    const stream = open(session, `${ECHO}/Converse`);
    stream.write(grpcMessage(new Uint8Array()));
    const answered = await new Promise<boolean>((resolve) => {
      stream.once('data', () => resolve(true)).once('close', () => resolve(false));
    });
    if (answered) return () => !stream.destroyed;
    session.destroy();
    return undefined;
  };
  return await until(connect, {
    what: `${name} is let in`,
    every: RETRY_AFTER,
    explain: () => server.lines.join('; '),
  });
}

for (const tls of [true, false]) {
  const how = tls ? 'with certificates' : 'without TLS';
  test(`${how}: all streams of 5 electors and 64 runners open, and stay`, async (t) => {
    const server = await serveBounded(t, { tls, nodes: CROWD });
    const began = performance.now();
    const attached = await Promise.all(CROWD.map(({ name }) => attach(server, name)));
    t.log(`${CROWD.length} within ${Math.round(performance.now() - began)} ms`);
    t.true(attached.every((stands) => stands()));
    t.deepEqual(server.lines, []);
  });
}
