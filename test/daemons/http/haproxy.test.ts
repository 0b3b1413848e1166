// Tests Debian's HAProxy in front of a web service that only the master runs. Its configuration is Patroni's own
// example, with another port for the health checks.

import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { keepOutput } from '@koi/lib/base/kept-logs.fixture';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { freePorts } from '../cluster/free-port.ts';
import { writeServiceFolder } from '../cluster/service-folder.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

const PROGRAM = '/usr/sbin/haproxy';
const test = skipIfMissing(anyTest, missingProgram(PROGRAM, 'haproxy'));
const HOSTS = ['a', 'b', 'c'];

test('a replaced master receives no more requests', async (t) => {
  const [front = 0, other = 0, ...ports] = await freePorts(HOSTS.length + 2);
  const portOf = (host: string) => ports[HOSTS.indexOf(host)];
  const cluster = await TestCluster.start({
    http: true,
    web: false,
    addServices: (host, directory, folder) =>
      writeServiceFolder({ ...folder, directory, webPort: portOf(host) }),
  });
  t.teardown(() => cluster.close());
  const folder = mkdtempSync(join(tmpdir(), 'koi-haproxy-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const servers = HOSTS.map((host) => {
    const check = cluster.httpAddress(host).split(':')[1];
    return `  server ${host} 127.0.0.1:${portOf(host)} maxconn 100 check port ${check}`;
  });
  const file = join(folder, 'haproxy.cfg');
  writeFileSync(
    file,
    `defaults
  mode tcp
  retries 2
  timeout client 30m
  timeout connect 4s
  timeout server 30m
  timeout check 5s
listen site
  bind 127.0.0.1:${front}
  option httpchk
  http-check expect status 200
  default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
${servers.join('\n')}
listen other
  bind 127.0.0.1:${other}
  option httpchk
  http-check send meth GET uri /primary?tag_x=1 ver HTTP/1.1
  http-check expect status 200
${servers.join('\n')}
`,
  );
  const proxy = spawn(PROGRAM, ['-db', '-f', file]);
  keepOutput('haproxy', proxy);
  t.teardown(() => proxy.kill('SIGKILL'));

  const answers: { readonly host: string; readonly at: number }[] = [];
  let ends = false;
  t.teardown(() => {
    ends = true;
  });
  const client = (async () => {
    while (!ends) {
      const signal = AbortSignal.timeout(2_000);
      const answer = await fetch(`http://127.0.0.1:${front}/`, { signal })
        .then((got) => got.text())
        .catch(() => '');
      if (answer !== '') answers.push({ host: answer.trim(), at: Date.now() });
      await sleep(20);
    }
  })();
  const untilFrom = async (host: string) => {
    await cluster.untilTrue(`${host} answers`, () => answers.at(-1)?.host === host);
    // So that requests are running at the next failover.
    await sleep(500);
  };

  const first = (await cluster.untilSettled()).master;
  await untilFrom(first);
  // HAProxy sends no Host header here.
  const checked = await fetch(`http://127.0.0.1:${other}/`);
  t.is((await checked.text()).trim(), first);
  const [second = ''] = cluster.others(first);
  await cluster.admin.of(second).promoteRunner({ runner: second });
  await cluster.untilSettled(second);
  await untilFrom(second);
  cluster.host(second).signal('runner', 'SIGSTOP');
  const third = (
    await cluster.until('another one is master', ({ master }) => master !== second && master !== '')
  ).master;
  await untilFrom(third);
  cluster.host(second).signal('runner', 'SIGCONT');
  await cluster.untilSettled(third);
  cluster.host(third).kill();
  await untilFrom((await cluster.untilSettled()).master);
  ends = true;
  await client;

  t.deepEqual(cluster.faults(), []);
  // By the scripts' own log, each host was promoted when it answered.
  const log = cluster.log().filter((line) => line.kind !== 'killed' && line.service === 'web');
  for (const { host, at } of answers) {
    const last = log.findLast((line) => {
      return line.at <= at && line.kind === 'begin' && line.action === 'promote';
    });
    t.is(last?.host, host);
  }
  t.true(answers.length > 20);
});
