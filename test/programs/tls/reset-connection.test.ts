// Tests connections that are reset right after the handshake. The system no longer knows their address, so the server
// could confuse them with each other.
import { connect as connectPlain } from 'node:net';
import { connect } from 'node:tls';
import { type EdgeOptions, openEdge } from '@koi/lib/server/edge';
import { RefusalLog } from '@koi/lib/server/refusal-log';
import { TlsReload } from '@koi/lib/tls/tls-reload';
import test from 'ava';
import { CLUSTER, clock, pkiWith, recordingLog } from './tls-stage.ts';

test('a connection that was reset is dropped, and the others keep their addresses', async (t) => {
  const pki = await pkiWith(t);
  const { log } = recordingLog();
  const tls = new TlsReload({ files: pki.tlsOf('a'), cluster: CLUSTER, clock, log });
  const taken: (string | undefined)[] = [];
  const refusals = new RefusalLog(clock, log);
  const take: EdgeOptions['take'] = (_connection, caller) =>
    void taken.push(caller instanceof Error ? undefined : caller.address);
  const edge = await openEdge('127.0.0.1:0', { tls, clock, refusals, take });
  const { port } = edge;
  t.teardown(async () => {
    await edge.stopListening();
    edge.close();
  });
  const { ca, cert, key } = tls.current.options;

  /** Completes the handshake, sends some bytes, and resets the connection before the server reads them. */
  const comeAndGo = () =>
    new Promise<void>((resolve) => {
      const socket = connectPlain(port, '127.0.0.1');
      const secured = connect({ socket, ca, cert, key, checkServerIdentity: () => undefined });
      secured.on('error', () => {}).once('close', () => resolve());
      secured.once('secureConnect', () => secured.write('PRI', () => socket.resetAndDestroy()));
    });
  for (let n = 0; n < 10; n += 1) await comeAndGo();

  const stays = connect({ port, ca, cert, key, checkServerIdentity: () => undefined });
  await new Promise((resolve) => stays.once('session', resolve));
  stays.destroy();
  t.deepEqual(new Set(taken), new Set(['127.0.0.1']));
});
