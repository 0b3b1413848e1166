// Tests notifications of a real cluster: to a web server, also when the leader dies, and with the example that sends
// mail.
import { execFile } from 'node:child_process';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import test from 'ava';
import { openReceiver } from '../../services/elector/src/io/notify/receiver.fixture.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

test('each event is sent once, even if the leader dies', async (t) => {
  const { notices, url, until, close } = await openReceiver();
  t.teardown(close);
  const cluster = await TestCluster.start({ web: false, webhook: url });
  t.teardown(() => cluster.close());
  const { leader, master } = await cluster.untilSettled();
  const next = cluster.others(leader, master)[0] ?? '';
  await cluster.admin.of(leader).promoteRunner({ runner: next });
  await cluster.untilSettled(next);
  await until(() =>
    notices.some(({ text }) => /switchover from \w+ to \w+: nobody was/.test(text)),
  );
  await cluster.admin.of(leader).promoteRunner({ runner: leader });
  await cluster.untilSettled(leader);
  cluster.host(leader).kill();
  await cluster.untilSettled();
  await until(() => notices.some(({ text }) => text.includes(`: failover from ${leader} to`)));
  const numbers = notices.map(({ number }) => number);
  // Only notifications that the dead leader was sending may arrive twice.
  const repeated = numbers.filter((number, index) => numbers.indexOf(number) !== index);
  t.true(repeated.length <= 1, `again: ${repeated}`);
  t.false(notices.some(({ text }) => text.includes('undefined')));
});

test('the example sends mail', async (t) => {
  const said: string[] = [];
  // The part of a mail server that one message needs.
  const server = createServer((socket) => {
    let isBody = false;
    const answer = (text: string) => void socket.write(`${text}\r\n`);
    answer('220 test');
    createInterface({ input: socket }).on('line', (line) => {
      said.push(line);
      if (isBody && line !== '.') return;
      isBody = line === 'DATA';
      answer(isBody ? '354 go on' : line === 'QUIT' ? '221 bye' : '250 fine');
    });
  }).listen(0, '127.0.0.1');
  t.teardown(() => void server.close());
  await new Promise((resolve) => server.once('listening', resolve));
  const place = server.address();
  const port = typeof place === 'object' ? place?.port : undefined;
  const file = new URL('../../examples/notify/mail', import.meta.url).pathname;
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
