// Tests the connection string with which a standby follows, and what the other server has to prove.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import test from 'ava';
import { POSTGRESQL_SETTINGS } from '../../io/agent-settings.ts';
import { settingsOf } from '../../io/call-settings.ts';
import { Refusal } from '../../io/repeated-probe.ts';
import { parseConnectionString } from '../core/connection-string.ts';
import { conninfoOf, type PeerSettings, PROOF_OPTION } from './peer-connection.ts';
import { Session } from './session.ts';

function conninfoWith(path: string, more: Partial<PeerSettings> = {}): string {
  const values = { synchronous: 'off', delay: 0, port: 5432, tls: 'verify-ca' };
  const settings = settingsOf(POSTGRESQL_SETTINGS, { ...values, passfile: path, tlsCa: path });
  return conninfoOf({ ...settings, version: 17, offersTls: false, ...more }, [
    { name: 'a', address: '192.0.2.1' },
  ]);
}

test('a path stays one value of the connection string', (t) => {
  for (const path of ['/my data/file', "/ann's data", '/a\\b']) {
    const connection = Object.fromEntries(parseConnectionString(conninfoWith(path)));
    t.like(connection, { passfile: path, sslrootcert: path });
  }
});

test('a plain path gets no quotes, so that an upgrade of koi disconnects no standby', (t) => {
  t.regex(conninfoWith('/etc/file'), / passfile=\/etc\/file .* sslrootcert=\/etc\/file /);
});

test('the other server has to prove itself as far as this one can ask for that', (t) => {
  const proof = (more: Partial<PeerSettings>) =>
    PROOF_OPTION.exec(conninfoWith('/file', { tls: 'prefer', ...more }))?.[1];
  t.is(proof({ offersTls: true, version: 15 }), 'channel_binding=require');
  t.is(proof({ tls: 'require' }), 'channel_binding=require');
  t.is(proof({}), 'require_auth=scram-sha-256');
  t.is(proof({ offersTls: true, differs: ['ssl'] }), 'require_auth=scram-sha-256');
  t.is(proof({ version: 15 }), undefined);
});

/** Returns a message with which a server asks for a kind of authentication, or with 0 grants the login. */
function authentication(kind: number, more = ''): Buffer {
  const head = Buffer.from('R\0\0\0\0\0\0\0\0');
  head.writeInt32BE(8 + more.length, 1);
  head.writeInt32BE(kind, 5);
  return Buffer.concat([head, Buffer.from(more)]);
}

const READY = Buffer.from('Z\0\0\0\x05I');

const IMPOSTORS = {
  'asks for the password in clear': authentication(3),
  'asks for its MD5 hash': authentication(5, 'salt'),
  'asks for nothing': Buffer.concat([authentication(0), READY]),
  'offers SCRAM without channel binding': authentication(10, 'SCRAM-SHA-256\0\0'),
};

for (const [title, answer] of Object.entries(IMPOSTORS)) {
  test(`a server that ${title} is refused, and learns nothing`, async (t) => {
    const received: Buffer[] = [];
    const { promise: closed, resolve } = Promise.withResolvers();
    await using server = createServer((socket) => {
      socket.on('error', () => {}).on('close', resolve);
      socket.once('data', () =>
        socket.on('data', (data: Buffer) => received.push(data)).write(answer),
      );
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const login = { host: '127.0.0.1', port, user: 'koi', password: 'hunter2', ssl: false };
    await t.throwsAsync(Session.open({ ...login, mechanism: 'SCRAM-SHA-256-PLUS' }), {
      instanceOf: Refusal,
      message: /has not proved/,
    });
    await closed;
    t.deepEqual(received, []);
  });
}
