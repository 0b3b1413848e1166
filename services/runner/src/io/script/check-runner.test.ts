// Tests checks against real servers on loopback, and with real commands (K1).
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { ApplicationCheck } from '@koi/lib/base/service-action';
import { until } from '@koi/lib/base/until.fixture';
import { SCRIPT_PATH } from '@koi/lib/config/script-check';
import test, { type ExecutionContext } from 'ava';
import { readText } from '../process/text-file.ts';
import { runCheck } from './check-runner.ts';

const PLACE = { directory: '/', environment: { PATH: SCRIPT_PATH } };
const run = (check: ApplicationCheck, timeout = 30_000) => runCheck(check, PLACE, timeout);
const shell = (line: string, timeout?: number) => run({ command: ['sh', '-c', line] }, timeout);

async function listen(t: ExecutionContext, server: Server, host = '127.0.0.1'): Promise<number> {
  await once(server.listen(0, host), 'listening');
  t.teardown(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

const PAGE =
  '<html><style>p {}</style><h1>Error</h1>\n<p>\x1b[1mno &quot;table&#34; in pg://a:b@db</p>';

const site: RequestListener = ({ url = '', headers, socket }, response) => {
  const { pathname, search } = new URL(url, 'http://localhost');
  const redirect = (location: string) => response.writeHead(302, { location }).end();
  const pages: Record<string, () => unknown> = {
    '/': () => response.end(`${headers.host} ${(socket as TLSSocket).servername}`),
    '/html': () => response.writeHead(500).end(PAGE),
    '/json': () => response.writeHead(503).end('{\n "db": "down"\n}'),
    '/binary': () => response.writeHead(500).end(Buffer.alloc(100)),
    '/huge': () => response.writeHead(500).write('<a'.repeat(1e6)),
    '/endless': () => response.write('event'),
    '/hang': () => {},
    '/reset': () => socket.resetAndDestroy(),
    '/login': () => response.writeHead(401).end(`${headers.authorization ?? ''} ${search}`),
    '/to': () => redirect(search.slice(1)),
    '/public': () => redirect(`http://site.invalid:${socket.localPort}${search.slice(1)}`),
    '/loop': () => redirect('/loop'),
  };
  pages[pathname]?.();
};

for (const [path, expected, options] of [
  ['/endless', /^$/],
  ['/endless', /^$/, { contains: 'event' }],
  ['/', /answers without "wiki": localhost/, { contains: 'wiki' }],
  ['/html', /html answers 500: Error no "table" in pg:\/\/a:\*\*\*@db$/],
  ['/json', /answers 503: \{ "db": "down" \}$/],
  ['/binary', /answers 500$/],
  ['/huge', /^.{200,320}…$/],
  ['/reset', /gives no answer: .*ECONNRESET/],
  ['/login', /answers 401 .*add "code: 401"/],
  ['/login', /^$/, { code: 401 }],
  ['/to?/html', /answers 500/],
  ['/to?/html', /^$/, { code: 302 }],
  ['/public?/html', /answers 500/],
  ['/public?/login', /^$/],
  ['/loop', /redirects without end/],
] as const) {
  test(`K1: the answer of ${path} with ${JSON.stringify(options ?? {})}`, async (t) => {
    const port = await listen(t, createServer(site));
    t.regex(await run({ url: `http://localhost:${port}${path}`, ...options }), expected);
  });
}

test("K1: a request goes to this host under the site's name, with any certificate", async (t) => {
  const line = 'openssl req -x509 -newkey ed25519 -nodes -subj /CN=other -keyout - 2>/dev/null';
  const pem = execFileSync('sh', ['-c', line]);
  const host = `site.invalid:${await listen(t, createTlsServer({ key: pem, cert: pem }, site))}`;
  const plain = `site.invalid:${await listen(t, createServer(site))}`;
  t.is(
    await run({ url: `http://${plain}/to?https://${host}/`, contains: `${host} site.invalid` }),
    '',
  );
  t.regex(await run({ url: `https://${plain}/` }), /the TLS handshake has failed$/);
  t.regex(await run({ url: `https://${host}/hang` }, 300), /no answer within 300 ms/);
  t.is(await run({ url: `https://${host}/endless` }), '');
});

test('K1: a login is sent, and neither it nor the query is shown', async (t) => {
  const host = `localhost:${await listen(t, createServer(site))}`;
  const problem = await run({ url: `http://me:secret@${host}/login?key=1`, code: 200 });
  t.is(problem, `http://${host}/login answers 401 instead of 200: Basic *** ***`);
});

test('K1: tcp passes while the port is open on the chosen address', async (t) => {
  const server = createServer();
  const check = {
    url: `tcp://localhost:${await listen(t, server, '127.0.0.77')}`,
    address: '127.0.0.77',
  };
  t.is(await run(check), '');
  server.close();
  t.regex(await run(check), /nothing listens on port \d+ of this host$/);
});

test('K1: a command fails with its cause', async (t) => {
  t.is(await shell('echo Syntax OK >/dev/stderr'), '');
  t.is(
    await shell('seq 9; echo Syntax error >&2; seq 3; exit 3'),
    'sh exited with code 3: Syntax error 1 2 3',
  );
  t.regex(await run({ command: ['no-such-program'] }), /127: no-such-program: not found$/);
  t.regex(await run({ command: ['id'], user: 'no-such-user' }), /this host has no user/);
  t.regex(await shell('yes', 300), /no answer within/);
  const lost = { ...PLACE, directory: '/no-such-directory' };
  t.regex(await runCheck({ command: ['id'] }, lost, 30_000), /could not be started/);
});

test('K1: the children of a command end with it', async (t) => {
  const [, id] = /: (\d+)$/.exec(await shell('sleep 100 & echo $!; exit 1')) ?? [];
  t.truthy(id);
  await until(() => readText(`/proc/${id}/cmdline`) === '');
});

test('K1: a command with a user never runs as another one', async (t) => {
  const problem = await run({
    command: ['sh', '-c', 'id -un >/dev/stderr; exit 1'],
    user: 'nobody',
  });
  t.regex(problem, /code 1: nobody$|setpriv: .* not permitted/);
});
