// Tests the connection string with which a standby follows.
import test from 'ava';
import { POSTGRESQL_SETTINGS } from '../../io/agent-settings.ts';
import { settingsOf } from '../../io/call-settings.ts';
import { parseConnectionString } from '../core/connection-string.ts';
import { conninfoOf } from './peer-connection.ts';

function conninfoWith(path: string): string {
  const values = { synchronous: 'off', delay: 0, port: 5432, tls: 'verify-ca' };
  const settings = settingsOf(POSTGRESQL_SETTINGS, { ...values, passfile: path, tlsCa: path });
  return conninfoOf(settings, [{ name: 'a', address: '192.0.2.1' }]);
}

test('a path stays one value of the connection string', (t) => {
  for (const path of ['/my data/file', "/ann's data", '/a\\b']) {
    const connection = Object.fromEntries(parseConnectionString(conninfoWith(path)));
    t.like(connection, { passfile: path, sslrootcert: path });
  }
});

test('a plain path gets no quotes, so that an upgrade of koi disconnects no standby', (t) => {
  t.regex(conninfoWith('/etc/file'), / passfile=\/etc\/file .* sslrootcert=\/etc\/file$/);
});
