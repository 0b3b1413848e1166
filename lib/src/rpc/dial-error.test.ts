// Tests that the message about a failed connection names the cause and the remedy.
import test from 'ava';
import { describeConnectError, describeTimeout } from './dial-error.ts';

const TO = { host: 'db2', port: 42012 };

function failure(code: string, syscall = 'connect'): Error {
  return Object.assign(new Error(`${syscall} ${code}`), { code, syscall });
}

for (const [code, sentence] of [
  ['ECONNREFUSED', /refused: nothing is listening there/],
  ['EHOSTUNREACH', /cannot be reached/],
  ['ENETUNREACH', /has no route to that address/],
  ['EADDRNOTAVAIL', /has no address or no free port/],
  ['ETIMEDOUT', /is not responding/],
  ['EPERM', /firewall/],
  ['EMFILE', /the connection failed \(EMFILE\)/],
] as const) {
  test(`dialling ends with ${code}: that cause is named`, (t) => {
    t.regex(describeConnectError(failure(code), TO), sentence);
  });
}

test('an unknown name, one that cannot be looked up, and one that takes too long', (t) => {
  const said = (code: string) => describeConnectError(failure(code, 'getaddrinfo'), TO);
  t.regex(said('ENOTFOUND'), /the name db2 is not known/);
  t.regex(said('EAI_AGAIN'), /the name db2 cannot be looked up right now \(EAI_AGAIN\)/);
  t.regex(describeTimeout(600, TO, 'begun'), /the name db2 could not be looked up within 600 ms/);
  t.is(describeTimeout(600, TO, 'found'), 'no connection within 600 ms');
  const numeric = { ...TO, host: '192.0.2.1' };
  t.is(describeTimeout(600, numeric, 'begun'), 'no connection within 600 ms');
});

test('a missing socket file, and one of another user', (t) => {
  t.is(describeConnectError(failure('ENOENT'), undefined), 'there is no such socket');
  t.is(
    describeConnectError(failure('EACCES'), undefined),
    'this user does not have permission to use it',
  );
});
