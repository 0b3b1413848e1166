// K1: sends the request of a check to this host, and judges the answer.
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { isIP } from 'node:net';
import { unescape as decodePercents } from 'node:querystring';
import { connect as connectTls } from 'node:tls';
import { messageOf } from '@koi/lib/base/caught-error';
import type { UrlCheck } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import { oneLine, textOfPage } from './answer-text.ts';
import { connectHere, hostOf, NoListener } from './own-host.ts';

const REDIRECTS_MAX = 5;

/** How much of an answer is read, and for how long unless a text is expected in it. It may never end. */
const BODY_BYTES_MAX = 256 * 1_024;
const BODY_TIME_MAX: Duration = 500;

interface Answer {
  readonly code: number;
  /** Where a redirect leads. */
  readonly next: URL | undefined;
  readonly body: string;
}

/** Returns a URL without its password and query, which may be secret. */
export function shownUrl(url: string): string {
  const { protocol, host, pathname } = new URL(url);
  return oneLine(`${protocol}//${host}${pathname}`.slice(0, 120));
}

/** Returns why a check fails, as the words after its URL, or '' if it passes. Rejects only after `signal`. */
export async function checkUrl(check: UrlCheck, signal: AbortSignal): Promise<string> {
  const url = new URL(check.url);
  try {
    if (url.protocol !== 'tcp:') return await followRedirects(check, url, signal);
    (await connectHere(check.address ?? hostOf(url), Number(url.port), signal)).destroy();
    return '';
  } catch (error) {
    signal.throwIfAborted();
    const isTls = /SSL routines/.test(messageOf(error));
    return `gives no answer: ${isTls ? 'the TLS handshake has failed' : oneLine(messageOf(error))}`;
  }
}

/**
 * Follows redirects on this host, and judges the last answer. Their target may lie elsewhere, like a login service, or
 * a load balancer with the certificate. So it need not listen here, and under another name only a server error counts.
 */
async function followRedirects(check: UrlCheck, first: URL, signal: AbortSignal): Promise<string> {
  const mayLeave = check.contains === undefined;
  let answer = await ask(check, first, signal);
  let hasOtherName = false;
  for (let count = 0; count < REDIRECTS_MAX && answer.next && answer.code !== check.code; count++) {
    hasOtherName ||= answer.next.hostname !== first.hostname;
    try {
      answer = await ask(check, answer.next, signal);
    } catch (error) {
      const isElsewhere = error instanceof NoListener || (hasOtherName && !signal.aborted);
      if (isElsewhere && mayLeave && check.code === undefined) return '';
      throw error;
    }
  }
  if (hasOtherName && mayLeave && check.code === undefined && answer.code < 500) return '';
  return judge(check, answer);
}

function judge(check: UrlCheck, { code, next, body }: Answer): string {
  const isExpected = check.code === undefined ? code >= 200 && code < 300 : code === check.code;
  if (isExpected && body.includes(check.contains ?? '')) return '';
  const text = oneLine(withoutSecrets(textOfPage(body), new URL(check.url)));
  const said = text && `: ${text}`;
  if (isExpected) return `answers without "${oneLine(check.contains ?? '').slice(0, 60)}"${said}`;
  if (check.code !== undefined) return `answers ${code} instead of ${check.code}${said}`;
  const remedy = `if that is right, add "code: ${code}" to the check`;
  if (next !== undefined) return `redirects without end (${remedy})`;
  return `answers ${code}${code === 401 || code === 403 ? ` (${remedy})` : ''}${said}`;
}

/** Removes the password and the query of a request from an error page, which may repeat them. */
function withoutSecrets(text: string, url: URL): string {
  const secrets = [loginOf(url), url.password, decodePercents(url.password), url.search];
  return secrets.filter(Boolean).reduce((rest, secret) => rest.replaceAll(secret, '***'), text);
}

/** Returns the user and password of a URL as HTTP sends them. Empty if it has none. */
function loginOf({ username, password }: URL): string {
  if (username === '' && password === '') return '';
  return Buffer.from(decodePercents(`${username}:${password}`)).toString('base64');
}

/** Sends one request. The certificate is not verified: the connection does not leave this host. */
async function ask(check: UrlCheck, url: URL, signal: AbortSignal): Promise<Answer> {
  const first = new URL(check.url);
  const host = hostOf(url);
  const isTls = url.protocol === 'https:';
  const port = Number(url.port || (isTls ? 443 : 80));
  const login = url.hostname === first.hostname && loginOf(first);
  const plain = await connectHere(check.address ?? hostOf(first), port, signal);
  try {
    const servername = isIP(host) === 0 ? host : '';
    const socket = isTls
      ? connectTls({ socket: plain, servername, rejectUnauthorized: false })
      : plain;
    const sent = request({
      createConnection: () => socket,
      path: `${url.pathname}${url.search}`,
      headers: {
        Host: url.host,
        'User-Agent': 'koi',
        Accept: '*/*',
        ...(login && { Authorization: `Basic ${login}` }),
      },
      maxHeaderSize: BODY_BYTES_MAX,
      signal,
    });
    // `once` gets an error before the answer, and `readBody` a later one.
    sent.on('error', () => {}).end();
    const [response] = (await once(sent, 'response', { signal })) as [IncomingMessage];
    const { statusCode: code = 0, headers } = response;
    const target =
      code >= 300 && code < 400 && headers.location && URL.parse(headers.location, url.href);
    const next = target && /^https?:$/.test(target.protocol) ? target : undefined;
    return { code, next, body: await readBody(response, check.contains) };
  } finally {
    plain.destroy();
  }
}

/** Reads the beginning of an answer, until it ends, breaks, is long enough or has the `expected` text. */
function readBody(response: IncomingMessage, expected: string | undefined): Promise<string> {
  return new Promise((resolve) => {
    let body = '';
    const finish = () => {
      clearInterval(timer);
      response.destroy();
      resolve(body);
    };
    const timer = setInterval(() => body.includes(expected ?? '') && finish(), BODY_TIME_MAX);
    response.setEncoding('utf8').on('error', finish).on('close', finish);
    response.on('data', (chunk: string) => {
      body += chunk;
      if (body.length >= BODY_BYTES_MAX) finish();
    });
  });
}
