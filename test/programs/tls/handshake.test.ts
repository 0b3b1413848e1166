// Tests which certificates client and server accept from each other, with both of koi's clients. Both ends report the
// reason of a refusal.
import { X509Certificate } from 'node:crypto';
import { connect, createSecureContext, type TLSSocket } from 'node:tls';
import { createServer, listen } from '@koi/lib/server/server';
import { judgePeer } from '@koi/lib/tls/peer-verdict';
import test from 'ava';
import type { TestNode } from '../../daemons/cluster/test-pki.ts';
import { callHealth, dialWith, pkiWith, serveHealth, uncheckedMaterial } from './tls-stage.ts';

const ELECTOR_A = { role: 'elector', name: 'a' } as const;

const FLAWED: readonly (TestNode & { readonly file: string; readonly said: RegExp })[] = [
  { file: 'late', flaw: 'expired', said: /its certificate expired on 20\d\d-/ },
  { file: 'early', flaw: 'not-yet-valid', said: /its certificate is not valid before 20\d\d-/ },
  {
    file: 'stranger',
    flaw: 'other-ca',
    said: /signed by "koi CA of shop", a CA that is not/,
  },
  { file: 'foreigner', flaw: 'other-cluster', said: /is for cluster "other", not for "shop"/ },
].map((one) => ({ ...one, name: 'b', roles: ['elector'] }) as (typeof FLAWED)[number]);

test('a caller with a valid certificate is served', async (t) => {
  const pki = await pkiWith(t, { name: 'b', roles: ['elector'] });
  const { address } = await serveHealth(t, pki.tlsOf('a'));
  t.is(await callHealth(address, dialWith(pki.tlsOf('b'), ELECTOR_A)), 'served');
  t.is(await callHealth(address, dialWith(pki.tlsOf('b'), { role: 'elector' })), 'served');
});

for (const { said, ...node } of FLAWED) {
  test(`a caller's certificate is refused: ${node.flaw}`, async (t) => {
    const pki = await pkiWith(t, node);
    const { address, lines, refusals } = await serveHealth(t, pki.tlsOf('a'));
    // koi's own client would refuse to use this certificate, so its check is skipped.
    const tls = { ...dialWith(pki.tlsOf('a'), ELECTOR_A) };
    const bad = uncheckedMaterial(pki.tlsOf(node.file));
    const outcome = await callHealth(address, { ...tls, material: () => bad });
    t.regex(outcome, /^PEER_UNAUTHENTICATED: /);
    t.regex(outcome, said);
    t.is(lines.length, 1);
    t.regex(lines[0] ?? '', /^refused 127\.0\.0\.1: /);
    t.regex(lines[0] ?? '', said);
    t.is(refusals.counts()[0]?.count, 1);
  });

  test(`an elector's certificate is refused: ${node.flaw}`, async (t) => {
    const pki = await pkiWith(t, node);
    const shown = uncheckedMaterial(pki.tlsOf(node.file));
    const { address } = await serveHealth(t, pki.tlsOf('a'), shown);
    t.regex(await callHealth(address, dialWith(pki.tlsOf('a'), { role: 'elector' })), said);
  });
}

test('a caller without a certificate gets the reason', async (t) => {
  const pki = await pkiWith(t);
  const { address, lines } = await serveHealth(t, pki.tlsOf('a'));
  const tls = dialWith(pki.tlsOf('a'), ELECTOR_A);
  const { ca, minVersion } = tls.material().options;
  const bare = createSecureContext({ ca, minVersion });
  const outcome = await callHealth(address, {
    ...tls,
    material: () => ({ ...tls.material(), context: bare }),
  });
  t.regex(
    outcome,
    /^PEER_UNAUTHENTICATED: it presented no certificate: give it a certificate for cluster "shop"/,
  );
  t.regex(lines.join('\n'), /no certificate/);
});

test('a caller without TLS gets the reason', async (t) => {
  const pki = await pkiWith(t);
  const { address, lines } = await serveHealth(t, pki.tlsOf('a'));
  t.regex(
    await callHealth(address, undefined),
    /^PEER_UNAUTHENTICATED: it connected without TLS, but TLS is/,
  );
  t.regex(lines.join('\n'), /connected without TLS/);
});

test('the error names an elector without TLS', async (t) => {
  const pki = await pkiWith(t);
  const listener = await listen(createServer(), '127.0.0.1:0');
  t.teardown(() => listener.stop(0));
  const outcome = await callHealth(listener.address, dialWith(pki.tlsOf('a'), ELECTOR_A));
  t.regex(outcome, /it does not use TLS|closed the connection during the handshake/);
});

test('if nobody listens, the error does not blame the handshake', async (t) => {
  const pki = await pkiWith(t);
  const listener = await listen(createServer(), '127.0.0.1:0');
  await listener.stop(0);
  const outcome = await callHealth(listener.address, dialWith(pki.tlsOf('a'), ELECTOR_A));
  t.regex(
    outcome,
    /^(the connection was refused: nothing is listening there, or a firewall .*|the connection failed)$/,
  );
});

test('another elector at the address is refused', async (t) => {
  const pki = await pkiWith(t);
  const { address } = await serveHealth(t, pki.tlsOf('a'));
  const outcome = await callHealth(
    address,
    dialWith(pki.tlsOf('a'), { role: 'elector', name: 'c' }),
  );
  t.regex(outcome, /its certificate is for elector\/a, runner\/a, not for elector\/c/);
});

test('the error distinguishes an expired CA from other problems', async (t) => {
  const pki = await pkiWith(t);
  const { cert } = uncheckedMaterial(pki.tlsOf('a')).options;
  const { raw } = new X509Certificate(String(cert));
  const said = (authorizationError: string) => {
    const socket = { getPeerCertificate: () => ({ raw }), authorized: false, authorizationError };
    return judgePeer(socket as unknown as TLSSocket, 'shop');
  };
  t.regex(String(said('CERT_HAS_EXPIRED')), /^the CA that signed its certificate, .*, has expired/);
  t.regex(String(said('INVALID_PURPOSE')), /is not accepted \(INVALID_PURPOSE\)/);
});

test('TLS 1.2 is refused with a reason', async (t) => {
  const pki = await pkiWith(t);
  const { listener, lines } = await serveHealth(t, pki.tlsOf('a'));
  const { ca, cert, key } = uncheckedMaterial(pki.tlsOf('a')).options;
  const error = await new Promise<Error>((resolve) => {
    const socket = connect({ port: listener.port, ca, cert, key, maxVersion: 'TLSv1.2' });
    socket.once('error', resolve);
  });
  t.regex(error.message, /protocol version/);
  t.regex(lines.join('\n'), /refused 127\.0\.0\.1: it does not support TLS 1\.3/);
});
