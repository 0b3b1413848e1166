// Tests the limits of the HTTP listener, and how it handles unusual requests.

import { once } from 'node:events';
import { request } from 'node:http';
import { connect, createServer } from 'node:net';
import { hostname } from 'node:os';
import { text as textOf } from 'node:stream/consumers';
import { createClock } from '@koi/lib/loop/clock';
import test, { type ExecutionContext } from 'ava';
import { readHealthPath } from './health-paths.ts';
import { listenHttp } from './http-server.ts';

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const place = server.address();
  server.close();
  await once(server, 'close');
  return typeof place === 'object' ? (place?.port ?? 0) : 0;
}

async function open(t: ExecutionContext, port?: number) {
  port ??= await freePort();
  const listener = await listenHttp({
    address: `127.0.0.1:${port}`,
    clock: createClock(),
    refusals: { note: () => {} },
    answer: async ({ path, parameters }) => ({ status: 200, text: `${path} ${parameters}` }),
  });
  t.teardown(() => listener.stop());
  return (path: string, options: { method?: string; host?: string } = {}) =>
    new Promise<{ status: number | undefined; text: string }>((resolve, reject) => {
      const { method = 'GET', host = 'localhost' } = options;
      const asked = request({ host: '127.0.0.1', port, path, method, headers: { host } });
      asked.once('error', reject);
      asked.once('response', async (response) => {
        let text = '';
        for await (const part of response) text += part;
        resolve({ status: response.statusCode, text });
      });
      asked.end();
    });
}

test('only reading methods are allowed, and on loopback only this host’s own names', async (t) => {
  const ask = await open(t);
  t.deepEqual(await ask('/x?lag=1&b'), { status: 200, text: '/x lag,1,b,' });
  for (const method of ['HEAD', 'OPTIONS'])
    t.deepEqual(await ask('/x', { method }), { status: 200, text: '' });
  t.is((await ask('/x', { method: 'POST' })).status, 405);
  t.is((await ask('/x', { host: 'elsewhere.example:80' })).status, 403);
  for (const host of ['127.0.0.1:42080', '[::1]', 'LocalHost', `${hostname()}:42080`])
    t.is((await ask('/x', { host })).status, 200, host);
  t.is((await ask('//')).status, 400);
});

test('the health checks of common load balancers are answered', async (t) => {
  const port = await freePort();
  await open(t, port);
  for (const [sender, path, request] of [
    ['HAProxy, ver HTTP/1.1', '/primary', 'GET /primary HTTP/1.1\r\nconnection: close\r\n\r\n'],
    ['HAProxy, option httpchk', '', 'OPTIONS / HTTP/1.0\r\n\r\n'],
    ['nginx', '/primary', 'GET /primary HTTP/1.0\r\nHost: backend\r\nConnection: close\r\n\r\n'],
    ['keepalived', '/primary', 'GET /primary HTTP/1.0\r\nHost: www.example\r\n\r\n'],
    ['F5', '/primary', 'GET /primary\r\n\r\n'],
    ['an empty name', '/primary', 'GET /primary HTTP/1.1\r\nHost:\r\nConnection: close\r\n\r\n'],
    ['extra slashes', '/primary', 'GET //primary/ HTTP/1.0\r\n\r\n'],
  ] as const) {
    const socket = connect(port, '127.0.0.1');
    socket.write(request);
    const answer = await textOf(socket);
    t.regex(answer, /^HTTP\/1\.1 200 OK\r\n/, sender);
    t.is(answer.split('\r\n\r\n')[1]?.trim(), path, sender);
  }
});

test('requests beyond the rate limit wait', async (t) => {
  const ask = await open(t);
  const begun = performance.now();
  await Promise.all(Array.from({ length: 70 }, () => ask('/')));
  // Fifty at once, and then fifty a second.
  t.true(performance.now() - begun >= 350);
});

test('paths and queries have the same meaning as in Patroni', (t) => {
  const hosts = {
    master: { role: 'master', state: 'master', lag: undefined },
    backup: { role: 'backup', state: 'standby', lag: undefined },
    late: { role: 'none', state: 'live', lag: 0 },
  } as const;
  const right = (path: string, ...parameters: readonly string[]) => {
    const asked = readHealthPath(path, 'a');
    const query = [...new URLSearchParams(parameters.join('&'))];
    const found = Object.entries(hosts).filter(
      ([, host]) => asked?.holds(host) && asked.objection(host, query) === undefined,
    );
    return found.map(([name]) => name).join(' ');
  };
  for (const path of ['/', '/primary', '/read-write', '/leader', '/master'])
    t.is(right(path, 'tag_x', 'lag'), 'master', path);
  for (const path of ['/replica', '/sync', '/synchronous', '/quorum', '/async', '/asynchronous']) {
    t.is(right(path, 'now'), 'backup', path);
    for (const more of ['lag', 'lag=1MB', 'tag_x', 'replication_state'])
      t.is(right(path, more), '', path);
  }
  for (const path of ['/read-only', '/read-only-sync', '/read-only-quorum', '/readiness']) {
    t.is(right(path), 'master backup', path);
    t.is(right(path, 'lag'), 'master', path);
    t.is(right(path, 'tag_x'), '', path);
  }
  t.is(right('/health', 'lag'), 'master backup late');
  t.is(right('/liveness', 'tag_x'), 'master backup late');
});

test('a read replica gets readers by its lag, and is never called synchronous', (t) => {
  const host = { role: 'read-replica', state: 'live', lag: 2_048 } as const;
  const isSent = (target: string) => {
    const { pathname, searchParams } = new URL(target, 'http://a');
    const asked = readHealthPath(pathname, 'a');
    return asked?.holds(host) === true && asked.objection(host, [...searchParams]) === undefined;
  };
  const sent = ['/replica', '/read-replica', '/async', '/read-only?lag=2kB', '/replica?lag=2048'];
  const refused = ['/', '/sync', '/read-only-quorum', '/replica?lag=2047', '/replica?lag=1kb'];
  t.deepEqual([...sent, ...refused].filter(isSent), sent);
});

test('a path asks about this host, or about a named one', (t) => {
  const master = { role: 'master', state: 'master', lag: undefined } as const;
  const asked = (path: string) => {
    const found = readHealthPath(path, 'a');
    return found && `${found.host} ${found.holds(master)}${found.group && ` of ${found.group}`}`;
  };
  t.is(asked('/'), 'a true');
  t.is(asked('/replica'), 'a false');
  t.is(asked('/hosts/b'), 'b true');
  t.is(asked('/hosts/b/read-only'), 'b true');
  t.is(asked('/groups/web/primary'), 'a true of web');
  t.is(asked('/groups/web/hosts/b/replica'), 'b false of web');
  for (const path of ['/hosts', '/groups/', '/hosts/b/x', '/constructor', '/primary/'])
    t.is(asked(path), undefined);
});
