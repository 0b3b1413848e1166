// Tests that TLS sessions cannot be resumed after the CA of their certificate was retired.
import { readFileSync } from 'node:fs';
import { connect, type TLSSocket } from 'node:tls';
import test from 'ava';
import type { TestTls } from '../../daemons/cluster/test-pki.ts';
import { pkiWith, serveHealth, WAIT_MAX } from './tls-stage.ts';

const SILENCE = 'nothing was said';

/** Connects without checking the server's certificate. */
async function dialAs(port: number, files: TestTls, session?: Buffer): Promise<TLSSocket> {
  const socket = connect({
    port,
    host: '127.0.0.1',
    ca: readFileSync(files.ca),
    cert: readFileSync(files.certificate),
    key: readFileSync(files.key),
    ALPNProtocols: ['h2'],
    rejectUnauthorized: false,
    ...(session === undefined ? {} : { session }),
  });
  socket.setTimeout(WAIT_MAX, () => socket.destroy(new Error(SILENCE)));
  await new Promise((resolve, reject) =>
    socket.once('secureConnect', resolve).once('error', reject),
  );
  return socket;
}

test('a session with a certificate of a retired CA cannot be resumed', async (t) => {
  const pki = await pkiWith(t, { name: 'b', roles: ['elector'] });
  const { listener, keeper, lines } = await serveHealth(t, pki.tlsOf('a'));
  const thief = { ...pki.tlsOf('b') };
  const first = await dialAs(listener.port, thief);
  const session = await new Promise<Buffer>((resolve) => first.once('session', resolve));
  first.destroy();
  const again = await dialAs(listener.port, thief, session);
  t.true(again.isSessionReused());
  again.resume();

  const next = await pki.makeAuthority();
  await pki.issue({ name: 'a', roles: ['elector', 'runner'] }, next);
  pki.trust(next);
  let error: Error | undefined;
  again.on('error', (one) => {
    error = one;
  });
  const cutOff = new Promise((resolve) => again.once('close', resolve));
  t.true(await keeper.reload());
  await cutOff;
  t.not(error?.message, SILENCE, 'it was not cut off');
  const late = await dialAs(listener.port, thief, session);
  t.false(late.isSessionReused());
  // The answer does not matter here.
  late.resume();
  await new Promise((resolve) => late.once('close', resolve));
  t.regex(lines.join('\n'), /refused 127\.0\.0\.1: its certificate is signed by "koi CA of shop"/);
});
