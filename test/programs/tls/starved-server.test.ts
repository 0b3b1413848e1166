// Tests a daemon that has reached its limit of open files: it serves callers again when others disconnect.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectSocket, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { until } from '@koi/lib/base/until.fixture';
import { HANDSHAKES_PER_ADDRESS } from '@koi/lib/rpc/limits';
import test from 'ava';
import { Status } from 'nice-grpc';
import { grpcMessage } from '../../daemons/attacks/raw-frame.ts';
import { CHECK, call } from './bounded-server.ts';

const PROGRAM = fileURLToPath(new URL('./starved-server.ts', import.meta.url));

/** Enough for Node, but not for all callers. */
const FILES = 64;

async function serves(port: number): Promise<boolean> {
  const session = connectHttp2(`http://127.0.0.1:${port}`);
  session.on('error', () => {});
  try {
    const { status } = await call(session, CHECK, grpcMessage(new Uint8Array()));
    return status === Status.OK;
  } finally {
    session.destroy();
  }
}

test('a daemon continues after it ran out of file descriptors', async (t) => {
  const command = `ulimit -n ${FILES} && exec "$0" "$1"`;
  const child = spawn('sh', ['-c', command, process.execPath, PROGRAM], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  t.teardown(() => void child.kill('SIGKILL'));
  const [said]: readonly unknown[] = await once(child.stdout, 'data');
  const port = Number(said);
  t.true(await serves(port));
  const sockets: Socket[] = [];
  for (let n = 0; n < HANDSHAKES_PER_ADDRESS.burst - 10; n += 1) {
    const socket = connectSocket({ host: '127.0.0.1', port });
    socket.on('error', () => {});
    sockets.push(socket);
  }
  await Promise.all(sockets.map((one) => one.connecting && once(one, 'connect').catch(() => {})));
  // By then the server has run out of descriptors.
  await delay(200);
  for (const socket of sockets) socket.destroy();
  await until(() => serves(port), { every: 100 });
  t.is(child.exitCode, null);
});
