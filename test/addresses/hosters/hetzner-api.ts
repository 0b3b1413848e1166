// A stand-in for the part of Hetzner Cloud's API that the examples use, written from its reference. It is a program,
// so that it can run in a network namespace: `node hetzner-api.ts FILE PORT`. FILE has the project, and tests may
// change it at any time. FILE.log gets a line for each request.
import { appendFileSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';

interface Route {
  readonly destination: string;
  readonly gateway: string;
}

export interface Project {
  readonly tokens: Readonly<Record<string, 'read' | 'write'>>;
  /** Each is in the one network. */
  readonly servers: readonly {
    readonly id: number;
    readonly name: string;
    readonly ip: string;
    readonly publicIp?: string;
  }[];
  readonly floatingIps: readonly {
    readonly id: number;
    readonly ip: string;
    readonly server: number | null;
  }[];
  readonly routes: readonly Route[];
  /** Whether a floating IP has to be unassigned before another server gets it. */
  readonly isStrict?: boolean;
  readonly isDown?: boolean;
  /** The time until a change is made, and answered. */
  readonly delay?: Duration;
}

interface Answer {
  readonly status: number;
  readonly body: object;
  readonly change?: Partial<Project>;
}

type Body = Route & { readonly server: number };

const [file = '', port = ''] = process.argv.slice(2);
const NETWORK = { id: 7, name: 'inner' };
const created = '2026-01-01T00:00:00+00:00';
const meta = { pagination: { page: 1, per_page: 50, last_page: 1, next_page: null } };

function found(body: object): Answer {
  return { status: 200, body };
}

function refusal(status: number, code: string): Answer {
  return { status, body: { error: { code, message: code.replaceAll('_', ' ') } } };
}

function actionOf(status: 'running' | 'success') {
  return { id: 1, status, progress: status === 'success' ? 100 : 0, started: created };
}

function begun(change: Partial<Project>): Answer {
  return { status: 201, body: { action: actionOf('running') }, change };
}

function serversOf({ servers }: Project) {
  return servers.map(({ id, name, ip, publicIp }) => ({
    id,
    name,
    created,
    public_net: { ipv4: publicIp === undefined ? null : { ip: publicIp } },
    private_net: [{ network: NETWORK.id, ip }],
  }));
}

function floatingIpsOf({ floatingIps }: Project) {
  return floatingIps.map((one) => ({
    ...one,
    type: one.ip.includes(':') ? 'ipv6' : 'ipv4',
    created,
  }));
}

function networkOf({ routes }: Project) {
  return { ...NETWORK, ip_range: '10.0.0.0/16', routes, created };
}

function read({ pathname, searchParams }: URL, project: Project): Answer {
  const named = <Named extends { readonly name: string }>(all: readonly Named[]) =>
    all.filter(({ name }) => (searchParams.get('name') ?? name) === name);
  const floating = floatingIpsOf(project).find(({ id }) => pathname === `/v1/floating_ips/${id}`);
  if (floating !== undefined) return found({ floating_ip: floating });
  const answers: Readonly<Record<string, object>> = {
    '/v1/servers': { servers: named(serversOf(project)), meta },
    '/v1/floating_ips': { floating_ips: floatingIpsOf(project), meta },
    '/v1/networks': { networks: named([networkOf(project)]), meta },
    [`/v1/networks/${NETWORK.id}`]: { network: networkOf(project) },
    '/v1/actions': { actions: [actionOf('success')], meta },
    '/v1/actions/1': { action: actionOf('success') },
  };
  const body = answers[pathname];
  return body === undefined ? refusal(404, 'not_found') : found(body);
}

function act({ pathname }: URL, body: Body, project: Project): Answer {
  const { floatingIps, routes, isStrict } = project;
  const [, id, action] = /^\/v1\/\w+\/(\d+)\/actions\/(\w+)$/.exec(pathname) ?? [];
  const floating = floatingIps.find((one) => one.id === Number(id));
  const assign = (server: number | null) =>
    begun({ floatingIps: floatingIps.map((one) => (one === floating ? { ...one, server } : one)) });
  const route = routes.find(({ destination }) => destination === body.destination);
  switch (action) {
    case 'assign':
      return floating?.server === body.server || (isStrict && floating?.server)
        ? refusal(422, 'floating_ip_assigned')
        : assign(body.server);
    case 'unassign':
      return assign(null);
    case 'add_route':
      return route ? refusal(422, 'invalid_input') : begun({ routes: [...routes, body] });
    case 'delete_route':
      return route?.gateway === body.gateway
        ? begun({ routes: routes.filter((one) => one !== route) })
        : refusal(422, 'invalid_input');
    default:
      return refusal(404, 'not_found');
  }
}

function readProject(): Project {
  return JSON.parse(readFileSync(file, 'utf8'));
}

async function answer(method: string, url: URL, token: string, body: string): Promise<Answer> {
  const project = readProject();
  const right = project.tokens[token];
  if (project.isDown) return refusal(503, 'unavailable');
  if (right === undefined) return refusal(401, 'unauthorized');
  if (method === 'GET') return read(url, project);
  if (right === 'read') return refusal(401, 'token_readonly');
  if (method === 'PUT') return read(url, project);
  await sleep(project.delay ?? 0);
  const present = readProject();
  const outcome = act(url, JSON.parse(body || '{}'), present);
  writeFileSync(`${file}.changed`, JSON.stringify({ ...present, ...outcome.change }));
  renameSync(`${file}.changed`, file);
  return outcome;
}

createServer(async (request, response) => {
  const { method = '', url = '', headers } = request;
  const sent = (await text(request)).trim();
  appendFileSync(`${file}.log`, `${method} ${url} ${sent}\n`);
  const token = headers.authorization?.replace('Bearer ', '') ?? '';
  const { status, body } = await answer(method, new URL(url, 'http://api'), token, sent);
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}).listen(Number(port), () => process.stdout.write('listening\n'));
