// Tests checks against real servers on loopback, and with real commands (K1).
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type RequestListener, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import type { ApplicationCheck } from '@koi/lib/base/service-action';
import { until } from '@koi/lib/base/until.fixture';
import { SCRIPT_PATH } from '@koi/lib/config/script-check';
import test, { type ExecutionContext } from 'ava';
import { readText } from '../process/text-file.ts';
import { underKeeper } from './check-keeper.ts';
import { runCheck } from './check-runner.ts';

const PLACE = { directory: '/', environment: { PATH: SCRIPT_PATH } };
const run = async (check: ApplicationCheck, timeout = 30_000) =>
  (await runCheck(check, PLACE, timeout)).problem;
const shell = (line: string, timeout?: number) => run({ command: ['sh', '-c', line] }, timeout);

async function listen(
  t: ExecutionContext,
  server: Server,
  host = '127.0.0.1',
  port = 0,
): Promise<number> {
  await once(server.listen(port, host), 'listening');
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
    '/limit': () => response.writeHead(429).end(),
    '/echo': () => {
      const values = [...new URLSearchParams(search).values()];
      response.writeHead(500).end(`no ${values.join(' ')} in ${JSON.stringify(values)}`);
    },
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
  ['/', /answers without the text in "contains": localhost/, { contains: 'wiki' }],
  ['/html', /html answers 500: Error no "table" in pg:\/\/a:\*\*\*@db$/],
  ['/json', /answers 503: \{ "db": "down" \}$/],
  ['/binary', /answers 500$/],
  ['/huge', /^.{200,320}…$/],
  ['/reset', /did not respond: .*ECONNRESET/],
  ['/login', /answers 401 .*add "code: 401"/],
  ['/login', /^$/, { code: 401 }],
  ['/to?/html', /answers 500/],
  ['/to?/html', /^$/, { code: 302 }],
  ['/public?/html', /answers 500/],
  ['/public?/login', /^$/],
  ['/public?/limit', /answers 429$/],
  ['/loop', /redirects too many times/],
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
  t.regex(await run({ url: `https://${plain}/` }), /the TLS handshake failed$/);
  t.regex(await run({ url: `https://${host}/hang` }, 300), /did not respond within 300 ms/);
  t.is(await run({ url: `https://${host}/endless` }), '');
});

test('K1: a login is sent, and neither it nor the query is shown', async (t) => {
  const host = `localhost:${await listen(t, createServer(site))}`;
  const problem = await run({ url: `http://me:secret@${host}/login?key=1`, code: 200 });
  t.is(problem, `http://${host}/login answers 401 instead of 200: Basic *** ***`);
});

test('K1: no value of the query is shown, however the application spells it', async (t) => {
  const url = `http://localhost:${await listen(t, createServer(site))}/echo`;
  const problem = await run({ url: `${url}?a=first&b=se%22c%2Fo+nd&third=%3Cb%3E%C3%A4` });
  t.is(problem, `${url} answers 500: no *** *** *** in ["***","***","***"]`);
});

test('K1: a token in the path and the arguments of a command are not shown', async (t) => {
  t.regex(
    await run({ url: 'http://localhost:1/ping/9f3a7c21e4b8d6' }),
    /:1\/ping\/\*\*\* did not respond/,
  );
  const command = ['sh', '-c', 'echo denied: "$@"; exit 1', 'sh', 'hunter', '--key=sesame', '/etc'];
  t.is(await run({ command }), 'sh exited with code 1: denied: *** --key=*** /etc');
});

test('K2: only 503 and 429 are temporary', async (t) => {
  const host = `localhost:${await listen(t, createServer(site))}`;
  const isTemporary = async (path: string) =>
    (await runCheck({ url: `http://${host}${path}` }, PLACE, 30_000)).isTemporary;
  const paths = ['/json', '/limit', '/public?/json', '/html', '/login'];
  t.deepEqual(await Promise.all(paths.map(isTemporary)), [true, true, true, false, false]);
});

test('K1: a redirect reaches a site on another address of this host', async (t) => {
  const front = `localhost:${await listen(t, createServer(site))}`;
  const port = await listen(t, createServer(site), '127.0.0.78');
  t.regex(await run({ url: `http://${front}/to?http://127.0.0.78:${port}/html` }), /answers 500/);
});

test('K1: a server that only repeats a redirect does not hide the site behind it', async (t) => {
  const redirector = createServer(({ socket }, response) =>
    response.writeHead(301, { location: `http://site.invalid:${socket.localPort}/html` }).end(),
  );
  const port = await listen(t, redirector, '127.0.0.79');
  await listen(t, createServer(site), '127.0.0.1', port);
  t.regex(await run({ url: `http://localhost:${port}/`, address: '127.0.0.79' }), /answers 500/);
});

test('K1: tcp passes while the port is open on the chosen address', async (t) => {
  const server = createServer();
  const check = {
    url: `tcp://localhost:${await listen(t, server, '127.0.0.77')}`,
    address: '127.0.0.77',
  };
  t.is(await run(check), '');
  server.close();
  t.regex(await run(check), /nothing is listening on port \d+ of this host$/);
});

test('K1: a command fails with its cause', async (t) => {
  t.is(await shell('echo Syntax OK >/dev/stderr'), '');
  t.is(
    await shell('seq 9; echo Syntax error >&2; seq 3; exit 3'),
    'sh exited with code 3: Syntax error 1 2 3',
  );
  t.regex(await run({ command: ['no-such-program'] }), /127: no-such-program: not found$/);
  t.regex(await run({ command: ['id'], user: 'no-such-user' }), /this host has no user/);
  t.regex(await shell('yes', 300), /did not respond within/);
  const lost = { ...PLACE, directory: '/no-such-directory' };
  t.regex((await runCheck({ command: ['id'] }, lost, 30_000)).problem, /could not be started/);
});

test('K1: the children of a command end with it', async (t) => {
  const [, id] = /: (\d+)$/.exec(await shell('sleep 100 & echo $!; exit 1')) ?? [];
  t.truthy(id);
  await until(() => readText(`/proc/${id}/cmdline`) === '');
});

/** Returns a shell line that leaves a daemon in a session of its own, and functions that wait for its start and end. */
function daemonOf(t: ExecutionContext) {
  const directory = mkdtempSync(join(tmpdir(), 'koi-check-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'id');
  const start = `setsid --fork sh -c 'sleep 100 & echo $! >${file}; wait'`;
  return {
    line: `${start}; until [ -s ${file} ]; do sleep 0.01; done`,
    started: () => until(() => readText(file) !== ''),
    ended: () => until(() => readText(`/proc/${readText(file).trim()}/stat`) === ''),
  };
}

for (const code of [0, 1]) {
  test(`K1: a daemon ends with a command that exits with ${code}`, async (t) => {
    const { line, ended } = daemonOf(t);
    t.is((await shell(`${line}; exit ${code}`)) === '', code === 0);
    await ended();
  });
}

test('K1: a daemon ends with a check that is cancelled', async (t) => {
  const { line, started, ended } = daemonOf(t);
  const stop = new AbortController();
  const result = runCheck({ command: ['sh', '-c', `${line}; sleep 100`] }, PLACE, 100_000, stop);
  await started();
  stop.abort();
  t.regex((await result).problem, /did not respond/);
  await ended();
});

test('K1: a daemon ends with the process that has started the check', async (t) => {
  const { line, started, ended } = daemonOf(t);
  const command = underKeeper(['sh', '-c', `${line}; sleep 100`], 100_000);
  const runner = spawn('sh', ['-c', '"$@"; :', 'sh', ...command], { stdio: 'ignore' });
  await started();
  runner.kill('SIGKILL');
  await t.notThrowsAsync(ended);
});

test('K1: a command that is killed says so', async (t) => {
  t.is(await shell('kill -s KILL 0'), 'sh was killed by SIGKILL');
});

test('K1: a command with a user never runs as another one', async (t) => {
  const problem = await run({
    command: ['sh', '-c', 'id -un >/dev/stderr; exit 1'],
    user: 'nobody',
  });
  t.regex(problem, /code 1: nobody$|setpriv: .* not permitted/);
});
