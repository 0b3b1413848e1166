// Functions for tests of certificates: a server and clients with valid and invalid ones, over real TLS on loopback.

import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { Health } from '@koi/gen/grpc/health/v1/health_pb';
import type { Identity } from '@koi/lib/base/identity';
import { createClock } from '@koi/lib/loop/clock';
import { Connection } from '@koi/lib/rpc/client-connection';
import { koiReason } from '@koi/lib/rpc/errors';
import type { EdgeTls } from '@koi/lib/server/edge';
import { RefusalLog } from '@koi/lib/server/refusal-log';
import { createServer, type Listener, listen } from '@koi/lib/server/server';
import { createHealthService } from '@koi/lib/server/standard-services';
import type { DialTls } from '@koi/lib/tls/tls-dial';
import { readTlsMaterial, TLS_VERSION, type TlsMaterial } from '@koi/lib/tls/tls-files';
import { TlsReload } from '@koi/lib/tls/tls-reload';
import type { ExecutionContext } from 'ava';
import {
  makeTestPki,
  type TestNode,
  type TestPki,
  type TestTls,
} from '../../daemons/cluster/test-pki.ts';

export const CLUSTER = 'shop';

/** The longest wait, in milliseconds. */
export const WAIT_MAX = 10_000;

export const clock = createClock();

/** A log that records its lines. */
export function recordingLog() {
  const lines: string[] = [];
  const write = (text: string) => void lines.push(text);
  return { lines, log: { info: write, warn: write, error: write } };
}

/** A directory that is removed after the test. */
export function folder(t: ExecutionContext): string {
  const path = mkdtempSync(join(tmpdir(), 'koi-tls-'));
  t.teardown(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

/** Creates the cluster's CA and certificates for an elector `a` and other nodes. */
export async function pkiWith(
  t: ExecutionContext,
  ...nodes: readonly TestNode[]
): Promise<TestPki> {
  const a: TestNode = { name: 'a', roles: ['elector', 'runner'] };
  return makeTestPki(folder(t), CLUSTER, [a, ...nodes]);
}

export interface Served {
  readonly listener: Listener;
  readonly address: string;
  readonly keeper: TlsReload;
  readonly refusals: RefusalLog;
  readonly lines: readonly string[];
}

/** Reads certificates without any check, like a caller with another program. */
export function uncheckedMaterial(files: TestTls): TlsMaterial {
  const options = {
    ca: readFileSync(files.ca),
    cert: readFileSync(files.certificate),
    key: readFileSync(files.key),
    minVersion: TLS_VERSION,
  } as const;
  const leaf = new X509Certificate(options.cert);
  return {
    authorities: [new X509Certificate(options.ca)],
    leaf,
    identities: [],
    options,
    context: createSecureContext(options),
    validTo: leaf.validToDate.getTime(),
  };
}

/** Serves health checks with the certificates in these files, or with those in `shown`. */
export async function serveHealth(
  t: ExecutionContext,
  files: TestTls,
  shown?: TlsMaterial,
): Promise<Served> {
  const { log, lines } = recordingLog();
  const keeper = new TlsReload({ files, cluster: CLUSTER, clock, log });
  const refusals = new RefusalLog(clock, log);
  const tls = shown === undefined ? keeper : unchanging(shown);
  const server = createServer({ clock, tls, refusals });
  const changes = { async *watch() {} };
  server.add(Health, createHealthService([Health.typeName], { serves: () => true, changes }));
  const listener = await listen(server, '127.0.0.1:0');
  t.teardown(async () => {
    keeper.close();
    await listener.stop(0);
  });
  return { listener, address: listener.address, keeper, refusals, lines };
}

function unchanging(current: TlsMaterial): EdgeTls {
  return { cluster: CLUSTER, current, onChange() {} };
}

/** The TLS settings of a client with these files that connects to an elector. */
export function dialWith(files: TestTls, expected: Identity | { role: 'elector' }): DialTls {
  const material = readTlsMaterial(files, CLUSTER);
  return { cluster: CLUSTER, material: () => material, expected };
}

/** The result of a call: `served`, or the error as text. */
export type Outcome = 'served' | string;

/** Makes a call with the client of the daemons and of koi-admin. */
export async function callHealth(address: string, tls: DialTls | undefined): Promise<Outcome> {
  const signal = AbortSignal.timeout(WAIT_MAX);
  try {
    const connection = await Connection.dial(address, { within: WAIT_MAX, signal, tls });
    try {
      await connection.client(Health).check({}, { signal });
      return 'served';
    } finally {
      connection.close();
    }
  } catch (error) {
    return outcomeOf(error);
  }
}

function outcomeOf(error: unknown): string {
  const reason = koiReason(error);
  if (reason !== undefined) return `${reason.reason}: ${reason.text}`;
  return error instanceof Error ? error.message : String(error);
}
