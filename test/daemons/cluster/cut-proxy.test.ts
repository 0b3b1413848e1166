// Tests the proxy that simulates a network cable: it forwards data until it is cut, then neither delivers nor
// refuses anything, and works again after its repair.

import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { CutProxy } from './cut-proxy.ts';

test('a connection is cut and repaired', async (t) => {
  const heard: string[] = [];
  const server = createServer((socket) => socket.on('data', (data) => heard.push(String(data))));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  const wire = await CutProxy.open(typeof address === 'object' && address ? address.port : 0);
  t.teardown(() => {
    wire.close();
    server.close();
  });
  const first = connect(wire.port, '127.0.0.1');
  first.write('one');
  await until(() => heard.length >= 1);
  wire.cut();
  first.write('two');
  const second = connect(wire.port, '127.0.0.1');
  await once(second, 'connect');
  second.write('three');
  // A fixed wait, because there is no other sign that nothing arrives.
  await sleep(100);
  t.deepEqual(heard, ['one']);
  t.false(first.destroyed);
  const closed = [once(first, 'close'), once(second, 'close')];
  wire.mend();
  await Promise.all(closed);
  const third = connect(wire.port, '127.0.0.1');
  third.write('four');
  await until(() => heard.length >= 2);
  t.deepEqual(heard, ['one', 'four']);
  third.destroy();
});
