// Tests which connections end when a host may no longer confirm. Only b may.
import test from 'ava';
import { endDroppedLogins } from './dropped-logins.ts';

const UNKNOWN = 'unauthenticated user';

/** Whether a connection is ended. `users`: its user at each look, of which the last one stays. */
async function isEnded(host: string, ...users: readonly string[]): Promise<boolean> {
  let looks = 0;
  let hasEnded = false;
  const server = {
    connections: async () => {
      const user = users[Math.min(looks, users.length - 1)] ?? '';
      looks += 1;
      return [{ id: 7n, user, host }];
    },
    kill: async () => {
      hasEnded = true;
    },
  };
  await endDroppedLogins(server, ['koi-c']);
  return hasEnded;
}

test('D1: another synchronous standby is ended, and so is a login over TCP', async (t) => {
  t.true(await isEnded('192.0.2.3:40000', 'koi-c'));
  t.true(await isEnded('192.0.2.3:40000', UNKNOWN, 'app'));
  t.true(await isEnded('localhost:40000', UNKNOWN, 'app'));
  t.false(await isEnded('192.0.2.2:40000', 'koi-b'));
  t.false(await isEnded('192.0.2.9:40000', 'app'));
  t.false(await isEnded('192.0.2.9:40000', 'koi-monitor'));
});

test('a backup that is just logging in through the socket goes on', async (t) => {
  t.false(await isEnded('localhost', UNKNOWN, 'koi'));
});

test('D1: a login through the socket is ended if it turns out to confirm, or never shows its user', async (t) => {
  t.true(await isEnded('localhost', UNKNOWN, 'koi-c'));
  t.true(await isEnded('localhost', UNKNOWN));
});
