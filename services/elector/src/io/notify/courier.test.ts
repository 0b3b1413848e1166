// Tests the order of notifications, and what a real web server, proxy and program get and may say.
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { chatText, LOOKALIKES } from './chat-text.ts';
import { Courier } from './courier.ts';
import { deliver } from './delivery.ts';
import { notice } from './notice.ts';
import { openReceiver } from './receiver.fixture.ts';

const noticeOf = (number: number, text = 'hello') =>
  notice('test', text, { number, at: 0, epoch: 0, subject: 'a', rule: 'test' }, 'shop');

async function serve(t: ExecutionContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.serial('a new notification waits for an earlier one, and ends its pause', async (t) => {
  let answers = 0;
  const receiver = await openReceiver(() => (answers++ === 0 ? 503 : 200));
  t.teardown(receiver.close);
  const courier = new Courier({ warn: () => {} }, [3_600_000]);
  const to = { kind: 'webhook', url: receiver.url } as const;
  const first = courier.send(noticeOf(1), 'people', () => to);
  await receiver.until(() => courier.warnings([to]).length > 0);
  await Promise.all([first, courier.send(noticeOf(2), 'people', () => to)]);
  t.deepEqual(
    receiver.notices.map(({ number }) => number),
    [1, 1, 2],
  );
});

test.serial("a webhook's address is read from a file, and no error shows it", async (t) => {
  const receiver = await openReceiver();
  const folder = mkdtempSync(join(tmpdir(), 'koi-webhook-'));
  t.teardown(receiver.close);
  t.teardown(() => rmSync(folder, { recursive: true }));
  const send = () => deliver(noticeOf(1), { kind: 'webhook', url: `file://${folder}/webhook` });
  t.regex((await send()).failure ?? '', /cannot read the webhook's address: ENOENT/);
  writeFileSync(join(folder, 'webhook'), 'chat.example/hunter2\n');
  t.regex((await send()).failure ?? '', /^\S+ must contain an address that begins with [^2]+$/);
  writeFileSync(join(folder, 'webhook'), `\ufeff${receiver.url}\r\n`);
  t.falsy((await send()).failure);
  t.is(receiver.notices.length, 1);
});

test.serial('a chat server gets one line without mentions, links or HTML', async (t) => {
  const receiver = await openReceiver();
  t.teardown(receiver.close);
  const quoted = '<!here> &lt;\r\n@channel @**all** x@everyone ![a](b) pg@main @@read_only';
  await deliver(noticeOf(1, quoted), { kind: 'webhook', url: receiver.url });
  t.is(
    receiver.notices[0]?.text.replaceAll('\u200b', '|'),
    'shop: &lt;!here&gt; &amp;lt; @|channel @|**all** x@|everyone ![a]|(b) pg@main @@read_only',
  );
  t.is(chatText('<users/all> & more', LOOKALIKES), '‹users/all› & more');
});

test.serial("a URL's password is sent, and no secret of it is shown", async (t) => {
  let login = '';
  const place = await serve(t, ({ headers, url }, response) => {
    login = atob(headers.authorization?.replace('Basic ', '') ?? '');
    response.writeHead(404).end(`no ${headers.host}${url} for ${login}, ${headers.authorization}`);
  });
  const url = `http://open:open%40sesame%@${place}/T0123?key=abcd`;
  t.deepEqual(await deliver(noticeOf(1), { kind: 'webhook', url }), {
    failure: 'the web server answered 404',
    answer: `no …:${place.split(':')[1]}/…?key=… for …:…, Basic …`,
  });
  t.is(login, 'open:open@sesame%');
});

test.serial('the proxy of the environment is used, unless no_proxy has the host', async (t) => {
  const asked: (string | undefined)[] = [];
  const place = await serve(t, ({ url }, response) => response.end(`${asked.push(url)}`));
  const before = process.env;
  t.teardown(() => {
    process.env = before;
  });
  for (const exception of ['', '127.0.0.1']) {
    process.env = { PATH: before['PATH'], http_proxy: place, no_proxy: exception };
    await deliver(noticeOf(1), { kind: 'webhook', url: `http://${place}/hook` });
  }
  t.deepEqual(asked, [`http://${place}/hook`, '/hook']);
  process.env = { PATH: before['PATH'], all_proxy: `socks5://${place}` };
  const { failure = '' } = await deliver(noticeOf(1), { kind: 'webhook', url: `http://${place}/` });
  t.regex(failure, /only HTTP proxies are supported/);
});

test.serial('the output of a program is kept, but is no part of the public failure', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'koi-notify-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'notify');
  writeFileSync(file, '#!/bin/sh\necho no mail server >&2; exit 7\n', { mode: 0o755 });
  t.deepEqual(await deliver(noticeOf(1), { kind: 'program', file }), {
    failure: `${file} exited with 7`,
    answer: 'no mail server',
  });
});
