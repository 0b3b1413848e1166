// Tests notifications of a real cluster: to web servers, also when electors die or restart, and with the example that
// sends mail.
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import test from 'ava';
import { openReceiver } from '../../../services/elector/src/io/notify/receiver.fixture.ts';
import { decodeRecord, RECORD_FILE } from '../../../services/elector/src/io/record-file.ts';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { createMailServer } from './mail-server.ts';

function fileOf(cluster: TestCluster, host: string, name: string): string {
  return join(cluster.servicesOf(host), '..', name);
}

/** The charter on a host's disk. */
function charterOn(cluster: TestCluster, host: string) {
  const file = fileOf(cluster, host, `elector/${RECORD_FILE}`);
  return decodeRecord(readFileSync(file, 'utf8'), file).charter;
}

test.serial(
  'people hear of a failover, of the protection and of a lost majority, once each',
  async (t) => {
    t.timeout(450_000);
    const all = await openReceiver();
    const people = await openReceiver();
    t.teardown(all.close);
    t.teardown(people.close);
    // A busy machine must not cause a failover of its own.
    const times = { masterLease: 6_000 };
    const cluster = await TestCluster.start({ web: false, times });
    t.teardown(() => cluster.close());
    const { master, leader } = await cluster.untilSettled();
    for (const host of cluster.others()) {
      const file = fileOf(cluster, host, 'elector.yaml');
      const notify = { people: people.url, after: '6s', webhook: all.url };
      writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), notify }));
      cluster.host(host).signal('elector', 'SIGHUP');
    }
    // The failovers take about as long as an outage has to last.
    const kinds = () =>
      people.notices.map(({ kind }) => kind).filter((kind) => kind !== 'down' && kind !== 'up');
    // A leader that dies between a delivery and its commit takes that knowledge with it.
    const untilKept = (hosts = cluster.others()) =>
      people.until(() => {
        const numbers = [...all.notices, ...people.notices].map(({ number }) => number);
        return hosts.every(
          (host) => (charterOn(cluster, host)?.notified ?? 0) >= Math.max(...numbers),
        );
      });
    await people.until(
      () => charterOn(cluster, leader)?.decisions.some(({ rule }) => rule === 'protected') === true,
    );

    const [next = ''] = cluster.others(master);
    await cluster.admin.of(leader).promoteRunner({ runner: next });
    await cluster.untilSettled(next);
    await people.until(() =>
      all.notices.some(({ text }) => text.includes(`switchover from ${master} to`)),
    );
    await untilKept();
    t.deepEqual(kinds(), [], 'a switchover is no news');

    // Only its elector can tell that a witness reboots.
    await cluster.host(master).stop('elector');
    await sleep(9_000);
    cluster.host(master).startDaemon('elector');
    await cluster.untilSettled(next);
    await untilKept();
    t.deepEqual(kinds(), [], 'an orderly stop is no news');

    cluster.host(next).kill();
    await people.until(() => kinds().includes('failover') && kinds().includes('unprotected'));
    const [one = '', other = ''] = cluster.others(next);
    await untilKept([one, other]);
    t.true(all.notices.some(({ text }) => text.includes(`: failover from ${next} to`)));

    cluster.host(one).kill();
    await people.until(() => kinds().includes('no-leader'));
    await people.until(() => existsSync(fileOf(cluster, other, 'elector/no-leader-notified')));
    await cluster.host(other).stop('elector');
    cluster.host(other).start();
    await sleep(9_000);
    for (const host of [next, one]) cluster.host(host).start();
    await people.until(() => kinds().includes('protected'));

    t.log(people.notices.map(({ text }) => text));
    // The second failover is the return of a master after the time without a leader.
    t.deepEqual(kinds().toSorted(), [
      'failover',
      'failover',
      'no-leader',
      'protected',
      'unprotected',
    ]);
    const numbers = all.notices.map(({ number }) => number);
    t.deepEqual(numbers, [...new Set(numbers)]);
    t.notRegex(JSON.stringify([all.notices, people.notices]), /undefined/);
  },
);

test.serial(
  'test-notify tries the way from each elector, which trusts the CAs of the system',
  async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'koi-chat-'));
    t.teardown(() => rmSync(folder, { recursive: true }));
    const [key = '', cert = ''] = ['key', 'cert'].map((name) => join(folder, name));
    const subject = ['-subj', '/CN=chat', '-addext', 'subjectAltName=IP:127.0.0.1'];
    await promisify(execFile)('openssl', [
      'req',
      '-x509',
      '-newkey',
      'ed25519',
      '-nodes',
      ...subject,
      '-keyout',
      key,
      '-out',
      cert,
    ]);
    const chat = createHttpsServer(
      { key: readFileSync(key), cert: readFileSync(cert) },
      (_, response) => response.end('thanks'),
    );
    t.teardown(() => void chat.close());
    await once(chat.listen(0, '127.0.0.1'), 'listening');
    const cluster = await TestCluster.start({
      web: false,
      tls: false,
      webhook: `https://127.0.0.1:${(chat.address() as AddressInfo).port}/secret`,
      environmentOf: (host) => ({
        no_proxy: '127.0.0.1',
        ...(host === 'a' && { SSL_CERT_FILE: cert }),
      }),
    });
    t.teardown(() => cluster.close());
    await cluster.untilSettled();
    cluster.host('c').kill();
    const { exit, out } = await koiAdmin(['test-notify', '--elector', cluster.address('b')]);
    t.is(exit, 1);
    t.regex(out, /^a +notify.webhook +delivered\n.*the web server answered 200: thanks$/m);
    t.regex(
      out,
      /^b +notify.webhook +failed: the web server cannot be reached: self-signed certificate/m,
    );
    t.regex(out, /^c +notify +failed: its koi-elector cannot be reached$/m);
  },
);

test('the example sends mail', async (t) => {
  const said: string[] = [];
  const server = createMailServer((line) => said.push(line)).listen(0, '127.0.0.1');
  t.teardown(() => void server.close());
  await new Promise((resolve) => server.once('listening', resolve));
  const place = server.address();
  const port = typeof place === 'object' ? place?.port : undefined;
  const file = new URL('../../../examples/notify/mail', import.meta.url).pathname;
  const told = {
    KOI_TEXT: 'shop: b is master',
    KOI_NUMBER: '7',
    KOI_CLUSTER: 'shop',
    KOI_TIME: 'now',
  };
  const own = { KOI_MAIL_TO: 'anna@localhost', KOI_MAIL_SERVER: `127.0.0.1:${port}` };
  await promisify(execFile)(file, { env: { PATH: process.env['PATH'], ...told, ...own } });
  t.true(said.includes('RCPT TO:<anna@localhost>'));
  t.true(said.includes('Subject: shop: b is master'));
  t.true(said.includes('koi event 7 of shop at now'));
});
