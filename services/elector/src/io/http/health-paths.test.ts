// Tests which host a path asks about, and for which hosts it answers 200.
import test from 'ava';
import { readHealthPath } from './health-paths.ts';

test('a path asks about this host, or about a named one', (t) => {
  const master = { role: 'master', state: 'master', lag: undefined } as const;
  const asked = (path: string) => {
    const found = readHealthPath(path, 'a');
    return found && `${found.host} ${found.holds(master)}${found.group && ` of ${found.group}`}`;
  };
  t.is(asked('/'), 'a true');
  t.is(asked('/replica'), 'a false');
  t.is(asked('/hosts/b'), 'b true');
  t.is(asked('/hosts/b/read-only'), 'b true');
  t.is(asked('/groups/web/primary'), 'a true of web');
  t.is(asked('/groups/web/hosts/b/replica'), 'b false of web');
  for (const path of ['/hosts', '/groups/', '/hosts/b/x', '/constructor', '/primary/'])
    t.is(asked(path), undefined);
});

test('paths and queries have the same meaning as in Patroni', (t) => {
  const hosts = {
    master: { role: 'master', state: 'master', lag: undefined },
    backup: { role: 'backup', state: 'standby', lag: undefined },
    late: { role: 'none', state: 'live', lag: 0 },
  } as const;
  const right = (path: string, ...parameters: readonly string[]) => {
    const asked = readHealthPath(path, 'a');
    const query = [...new URLSearchParams(parameters.join('&'))];
    const found = Object.entries(hosts).filter(
      ([, host]) => asked?.holds(host) && asked.objection(host, query) === undefined,
    );
    return found.map(([name]) => name).join(' ');
  };
  for (const path of ['/', '/primary', '/read-write', '/leader', '/master'])
    t.is(right(path, 'tag_x', 'lag'), 'master', path);
  for (const path of ['/replica', '/sync', '/synchronous', '/quorum', '/async', '/asynchronous']) {
    t.is(right(path, 'now'), 'backup', path);
    for (const more of ['lag', 'lag=1MB', 'tag_x', 'replication_state'])
      t.is(right(path, more), '', path);
  }
  for (const path of ['/read-only', '/read-only-sync', '/read-only-quorum', '/readiness']) {
    t.is(right(path), 'master backup', path);
    t.is(right(path, 'lag'), 'master', path);
    t.is(right(path, 'tag_x'), '', path);
  }
  t.is(right('/health', 'lag'), 'master backup late');
  t.is(right('/liveness', 'tag_x'), 'master backup late');
});

test('a read replica gets readers by its lag, and is never called synchronous', (t) => {
  const host = { role: 'read-replica', state: 'live', lag: 2_048 } as const;
  const isSent = (target: string) => {
    const { pathname, searchParams } = new URL(target, 'http://a');
    const asked = readHealthPath(pathname, 'a');
    return asked?.holds(host) === true && asked.objection(host, [...searchParams]) === undefined;
  };
  const sent = ['/replica', '/read-replica', '/async', '/read-only?lag=2kB', '/replica?lag=2048'];
  const refused = ['/', '/sync', '/read-only-quorum', '/replica?lag=2047', '/replica?lag=1kb'];
  t.deepEqual([...sent, ...refused].filter(isSent), sent);
});

test('a standby that is out of sync is a replica, but not a synchronous one', (t) => {
  const host = { role: 'backup', state: 'standby', lag: 0, isOutOfSync: true } as const;
  const paths = ['/sync', '/quorum', '/read-only-sync', '/async', '/replica', '/read-only'];
  const right = paths.filter((path) => readHealthPath(path, 'a')?.holds(host));
  t.deepEqual(right, ['/async', '/replica', '/read-only']);
});
