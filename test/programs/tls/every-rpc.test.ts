// Tests the table of rights: every role calls every RPC of every service over real connections, and gets an answer or a
// refusal as in the table. A new service without a row in the table fails here.
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DescService } from '@bufbuild/protobuf';
import { Health } from '@koi/gen/grpc/health/v1/health_pb';
import { ServerReflection } from '@koi/gen/grpc/reflection/v1/reflection_pb';
import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { ElectionService } from '@koi/gen/koi/election/v1/election_service_pb';
import { FilesService } from '@koi/gen/koi/files/v1/files_service_pb';
import { LinkService } from '@koi/gen/koi/link/v1/link_service_pb';
import { LocalService } from '@koi/gen/koi/local/v1/local_service_pb';
import { ClientListService } from '@koi/gen/koi/runner/v1/client_list_service_pb';
import { ManifestService } from '@koi/gen/koi/runner/v1/manifest_service_pb';
import { RunnerService } from '@koi/gen/koi/runner/v1/runner_service_pb';
import type { IdentityRole } from '@koi/lib/base/identity';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import type { CallContext, Caller } from '@koi/lib/server/caller';
import { ServerReflectionAlpha } from '@koi/lib/server/reflection';
import { RIGHTS } from '@koi/lib/server/rights';
import { createServer, listen, type Server } from '@koi/lib/server/server';
import { keyFingerprint } from '@koi/lib/tls/key-fingerprint';
import { TlsReload } from '@koi/lib/tls/tls-reload';
import test, { type ExecutionContext } from 'ava';
import { Status } from 'nice-grpc';
import { knownServices } from '../../../packaging/documents.ts';
import { type Callee, callRaw } from './http2-caller.ts';
import { CLUSTER, clock, dialWith, folder, pkiWith, recordingLog } from './tls-stage.ts';

const SERVICES: readonly DescService[] = [
  AdminService,
  ClientListService,
  ElectionService,
  FilesService,
  LinkService,
  LocalService,
  ManifestService,
  RunnerService,
  Health,
  ServerReflection,
  ServerReflectionAlpha,
];

const PATHS = (await knownServices()).flatMap(({ name, methods }) =>
  methods.map((method) => `/${name}/${method}`),
);

/** Adds every service. Each call is recorded, and gets the shortest possible answer. */
function addAll(server: Server, calls: Caller[]): void {
  for (const service of SERVICES) {
    const definition = grpcDefinition<DescService>(service);
    const methods = Object.entries(definition).map(([name, { responseStream }]) => {
      const unary = async (_request: unknown, context: CallContext) => {
        calls.push(context.caller);
        return {};
      };
      const stream = async function* (_request: unknown, context: CallContext) {
        calls.push(context.caller);
        yield* [];
      };
      return [name, responseStream ? stream : unary];
    });
    // There is no common type for services with different kinds of methods.
    server.add(service, Object.fromEntries(methods) as never);
  }
}

interface Stage {
  readonly calls: Caller[];
  /** Callers of each role: with certificates, and `root` over the socket. */
  readonly as: Readonly<Record<IdentityRole, Callee>>;
  /** A listener without TLS. */
  readonly open: Callee;
  /** The fingerprint of the runner's key. */
  readonly key: string;
}

async function stage(t: ExecutionContext): Promise<Stage> {
  const roles = ['elector', 'runner', 'admin', 'reader'] as const;
  const pki = await pkiWith(t, ...roles.map((role) => ({ name: `some-${role}`, roles: [role] })));
  const { log } = recordingLog();
  const keeper = new TlsReload({ files: pki.tlsOf('a'), cluster: CLUSTER, clock, log });
  t.teardown(() => keeper.close());
  const calls: Caller[] = [];
  const serve = async (tls: TlsReload | undefined, address: string): Promise<string> => {
    const server = createServer({ clock, tls });
    addAll(server, calls);
    const listener = await listen(server, address);
    t.teardown(() => listener.stop(0));
    return listener.address;
  };
  const address = await serve(keeper, '127.0.0.1:0');
  const socket = await serve(undefined, `unix:${join(folder(t), 's.sock')}`);
  const dial = (role: (typeof roles)[number]): Callee => ({
    address,
    tls: dialWith(pki.tlsOf(`some-${role}`), { role: 'elector', name: 'a' }),
  });
  return {
    calls,
    key: keyFingerprint(new X509Certificate(readFileSync(pki.tlsOf('some-runner').certificate))),
    as: {
      elector: dial('elector'),
      runner: dial('runner'),
      admin: dial('admin'),
      reader: dial('reader'),
      root: { address: socket },
    },
    open: { address: await serve(undefined, '127.0.0.1:0') },
  };
}

test('the table has every service of the .proto files, and no other', async (t) => {
  const served = SERVICES.map(({ typeName }) => typeName);
  const known = (await knownServices()).map(({ name }) => name);
  t.deepEqual(served.toSorted(), known.toSorted());
  t.deepEqual(RIGHTS.map(({ service }) => service).toSorted(), known.toSorted());
  for (const { service, roles } of RIGHTS) t.true(roles.length > 0, service);
});

for (const role of ['elector', 'runner', 'admin', 'root'] as const) {
  test(`${role}: every RPC is answered or refused as in the table`, async (t) => {
    const { as, calls } = await stage(t);
    let allowed = 0;
    for (const path of PATHS) {
      const right = RIGHTS.find(({ service }) => path.startsWith(`/${service}/`));
      const may = right?.roles.includes(role) === true;
      allowed += may ? 1 : 0;
      const expected = may
        ? { status: Status.OK, reason: '' }
        : { status: Status.PERMISSION_DENIED, reason: 'PERMISSION_DENIED' };
      t.deepEqual(await callRaw(as[role], path), expected, path);
    }
    // No refused call has reached a service.
    t.is(calls.length, allowed);
  });
}

test('a reader may get, list, watch and explain, and every other RPC is refused', async (t) => {
  const { as, calls } = await stage(t);
  const reads = [
    'GetCluster',
    'WatchCluster',
    'GetNode',
    'ListEvents',
    'WatchEvents',
    'ListFailures',
    'Explain',
  ];
  const open = [
    ...reads.map((method) => `/${AdminService.typeName}/${method}`),
    ...PATHS.filter((path) => /^\/grpc\.(health|reflection)\./.test(path)),
  ];
  for (const path of PATHS) {
    const { status } = await callRaw(as.reader, path);
    t.is(status, open.includes(path) ? Status.OK : Status.PERMISSION_DENIED, path);
  }
  t.is(calls.length, open.length);
});

test('paths that are not RPCs are refused', async (t) => {
  const { as, calls } = await stage(t);
  for (const path of [
    '/koi.admin.v1.AdminService/Nothing',
    '/koi.admin.v1.AdminService',
    '//koi.admin.v1.AdminService/GetCluster',
    '/KOI.admin.v1.AdminService/GetCluster',
    '/koi.admin.v1.AdminService/GetCluster/',
    '/grpc.health.v1.Health/../koi.admin.v1.AdminService/GetCluster',
    '/grpc.health.v1.Health/%2e%2e/Check',
    '/',
  ]) {
    for (const role of ['runner', 'admin'] as const) {
      t.not((await callRaw(as[role], path)).status, Status.OK, `${role} ${path}`);
    }
  }
  t.deepEqual(calls, []);
});

const FORGED = JSON.stringify({
  trust: 'socket',
  identities: [{ role: 'admin', name: 'mallory' }],
  address: 'socket',
});

/** Headers that pretend to come from another caller. */
const FORGERIES: readonly Readonly<Record<string, string | string[]>>[] = [
  { 'koi-caller': FORGED },
  { 'koi-caller': [FORGED, FORGED] },
  { 'koi-caller': ['{}', FORGED, 'x'] },
  { 'koi-caller': `${FORGED},${FORGED}` },
  { 'koi-caller': '' },
  { 'koi-caller-bin': Buffer.from(FORGED).toString('base64') },
  { 'Koi-Caller': FORGED },
  { 'koi-caller': FORGED, 'koi-relayed-by': 'a', 'koi-asker': 'admin/mallory' },
];

test('a caller cannot forge its identity with headers', async (t) => {
  const { as, open, calls, key } = await stage(t);
  for (const headers of FORGERIES) {
    const text = JSON.stringify(headers);
    calls.length = 0;
    t.is((await callRaw(as.runner, '/grpc.health.v1.Health/Check', headers)).status, 0, text);
    t.is((await callRaw(as.root, '/grpc.health.v1.Health/Check', headers)).status, 0, text);
    t.is((await callRaw(open, '/grpc.health.v1.Health/Check', headers)).status, 0, text);
    const identities = [{ role: 'runner', name: 'some-runner' }];
    t.deepEqual(
      calls,
      [
        { trust: 'certificates', identities, key, address: '127.0.0.1' },
        { trust: 'socket', identities: [], address: 'socket' },
        { trust: 'open', identities: [], address: '127.0.0.1' },
      ],
      text,
    );
    const denied = { status: Status.PERMISSION_DENIED, reason: 'PERMISSION_DENIED' };
    t.deepEqual(
      await callRaw(as.runner, '/koi.admin.v1.AdminService/ElectMaster', headers),
      denied,
    );
    t.deepEqual(await callRaw(as.admin, '/koi.local.v1.LocalService/Reload', headers), denied);
    t.is(calls.length, 3, text);
  }
});
