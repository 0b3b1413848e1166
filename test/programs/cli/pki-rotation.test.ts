// Tests the replacement of the CA with the printed steps: after every step all hosts can connect to each other over
// TLS, with old and new files, and at the end old certificates are refused.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect, createServer, type TLSSocket } from 'node:tls';
import test from 'ava';
import { PkiHome } from './pki-home.ts';

/** The certificate files of a host at some moment. */
interface Material {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
}

/** Unpacks the current bundle of a host, and reads the certificates as its daemons would. */
async function unpack(home: PkiHome, name: string, moment: string): Promise<Material> {
  const folder = join(home.folder, `${name}-${moment}`);
  mkdirSync(folder);
  const archive = `${folder}/bundle.tar`;
  const { exit, err } = await home.pki(`bundle ${name} --to ${archive}`);
  if (exit !== 0) throw new Error(err);
  execFileSync('tar', ['-x', '-f', archive, '-C', folder]);
  const [ca, cert, key] = ['ca.pem', 'host.pem', 'host.key'].map((file) =>
    readFileSync(join(folder, 'tls', file)),
  );
  if (ca === undefined || cert === undefined || key === undefined) throw new Error('incomplete');
  return { ca, cert, key };
}

/** Does a TLS handshake between two hosts with both certificates. Returns the error; undefined: it succeeded. */
async function handshake(serving: Material, calling: Material): Promise<string | undefined> {
  const server = createServer({
    ...serving,
    minVersion: 'TLSv1.3',
    requestCert: true,
    rejectUnauthorized: true,
  });
  server.on('secureConnection', (socket) => socket.end('welcome'));
  const refused = new Promise<string>((resolve) => {
    server.on('tlsClientError', (error: NodeJS.ErrnoException) => resolve(error.code ?? 'error'));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  const socket: TLSSocket = connect({
    ...calling,
    port,
    host: '127.0.0.1',
    minVersion: 'TLSv1.3',
    // koi checks the URI in the certificate instead, which is not part of this test.
    checkServerIdentity: () => undefined,
  });
  // With TLS 1.3 a client finishes its handshake before the server can refuse it, so only the server's answer counts.
  const welcomed = new Promise<undefined>((resolve) =>
    socket.once('data', () => resolve(undefined)),
  );
  const failed = new Promise<string>((resolve) => {
    socket.on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? 'error'));
  });
  try {
    return await Promise.race([welcomed, failed, refused]);
  } finally {
    socket.destroy();
    await new Promise((resolve) => server.close(resolve));
  }
}

test('the CA is replaced step by step', async (t) => {
  const home = new PkiHome(t);
  t.is((await home.pki('init a=10.0.0.1 b=10.0.0.2 --cluster shop')).exit, 0);
  const hosts = async (moment: string) => ({
    a: await unpack(home, 'a', moment),
    b: await unpack(home, 'b', moment),
  });
  const good = async (one: Material, other: Material, message: string) => {
    t.is(await handshake(one, other), undefined, message);
    t.is(await handshake(other, one), undefined, message);
  };
  const first = await hosts('first');
  await good(first.a, first.b, 'by one authority');

  t.is((await home.pki('renew --new-key')).exit, 0);
  const rekeyed = await hosts('rekeyed');
  await good(first.a, rekeyed.b, 'one has a new key');

  t.is((await home.pki('renew --ca')).exit, 0);
  const both = await hosts('both');
  await good(rekeyed.a, both.b, 'one trusts both');
  await good(both.a, both.b, 'both trust both');

  t.is((await home.pki('renew')).exit, 0);
  const renewed = await hosts('renewed');
  await good(both.a, renewed.b, 'one has a certificate by the new one');
  await good(renewed.a, renewed.b, 'both have');
  t.truthy(
    await handshake(rekeyed.a, renewed.b),
    'who was left out of the first step does not know the new one',
  );

  t.is((await home.pki('renew --retire')).exit, 0);
  const retired = await hosts('retired');
  await good(renewed.a, retired.b, 'one has given up the old one');
  await good(retired.a, retired.b, 'both have');
  for (const old of [first, rekeyed, both]) {
    t.truthy(await handshake(retired.a, old.b), 'an old certificate calls');
    t.truthy(await handshake(old.b, retired.a), 'an old certificate is called');
  }
});

test('a certificate of another CA with the same name is refused', async (t) => {
  const [home, other] = [new PkiHome(t), new PkiHome(t)];
  for (const one of [home, other])
    t.is((await one.pki('init a=10.0.0.1 b=10.0.0.2 --cluster shop')).exit, 0);
  const own = await unpack(home, 'a', 'x');
  const foreign = await unpack(other, 'b', 'x');
  t.truthy(await handshake(own, { ...foreign, ca: own.ca }));
  t.truthy(await handshake({ ...foreign, ca: own.ca }, own));
});
