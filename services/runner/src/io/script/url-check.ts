// K1: sends the request of a check to this host, and judges the answer.
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { isIP } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { messageOf } from '@koi/lib/base/caught-error';
import type { UrlCheck } from '@koi/lib/base/service-action';
import type { Duration } from '@koi/lib/base/time';
import { loginOf } from '@koi/lib/services/check-secrets';
import type { CheckResult } from '../../core/facts/input.ts';
import { oneLine, textOfPage } from './answer-text.ts';
import { allAddresses, connectHere, hostOf, NoListener } from './own-host.ts';

const REDIRECTS_MAX = 5;

/** How much of an answer is read, and for how long unless a text is expected in it. It may never end. */
const BODY_BYTES_MAX = 256 * 1_024;
const BODY_TIME_MAX: Duration = 500;

/** The status codes for a temporary outage: Too Many Requests, and Service Unavailable. */
const TEMPORARY_CODES = [429, 503];

const PASSED: CheckResult = { problem: '' };

/** Removes the secrets of a check from a text. */
type Hide = (text: string) => string;

interface Answer {
  readonly code: number;
  /** Where a redirect leads. */
  readonly next: URL | undefined;
  readonly body: string;
}

/** Returns a URL without its login and query, which may be secret. */
export function shownUrl(url: string, hide: Hide): string {
  const { protocol, host, pathname } = new URL(url);
  return oneLine(`${protocol}//${host}${hide(pathname)}`.slice(0, 120));
}

/** Runs the check of a URL. The caller puts the URL in front of `problem`. Rejects only if `signal` is aborted. */
export async function checkUrl(
  check: UrlCheck,
  signal: AbortSignal,
  hide: Hide,
): Promise<CheckResult> {
  const url = new URL(check.url);
  try {
    if (url.protocol === 'tcp:') {
      (await connectHere(check.address ?? hostOf(url), Number(url.port), signal)).destroy();
      return PASSED;
    }
    const answer = await followRedirects(check, url, signal);
    if (answer === undefined) return PASSED;
    const problem = judge(check, answer, hide);
    const isTemporary = TEMPORARY_CODES.includes(answer.code) && answer.code !== check.code;
    return { problem, isTemporary };
  } catch (error) {
    signal.throwIfAborted();
    const isTls = /SSL routines/.test(messageOf(error));
    const cause = isTls ? 'the TLS handshake failed' : oneLine(messageOf(error));
    return { problem: `did not respond: ${cause}` };
  }
}

/**
 * Follows redirects on this host, and returns the last answer, or undefined if that answer does not count. A redirect
 * may point to another machine, such as a login service or a load balancer that has the certificate. So its target need
 * not listen here, and under a different host name only a server error or a temporary outage counts.
 */
async function followRedirects(check: UrlCheck, first: URL, signal: AbortSignal) {
  const mayLeave = check.contains === undefined && check.code === undefined;
  let answer = await ask(check, first, check.address ?? hostOf(first), signal);
  let hasOtherName = false;
  for (let count = 0; count < REDIRECTS_MAX && answer.next && answer.code !== check.code; count++) {
    hasOtherName ||= answer.next.hostname !== first.hostname;
    try {
      answer = await askAnywhere(check, answer.next, signal);
    } catch (error) {
      const isElsewhere = error instanceof NoListener || (hasOtherName && !signal.aborted);
      if (isElsewhere && mayLeave) return undefined;
      throw error;
    }
  }
  return hasOtherName && mayLeave && !isServerTrouble(answer) ? undefined : answer;
}

function isServerTrouble({ code }: Answer): boolean {
  return code >= 500 || TEMPORARY_CODES.includes(code);
}

/**
 * Sends the request of a redirect to the addresses of this host, until one of them serves the site. A server that does
 * not have the site refuses the request, repeats the redirect, or shows another page. If all do, the first answer
 * counts.
 */
async function askAnywhere(check: UrlCheck, url: URL, signal: AbortSignal): Promise<Answer> {
  const first = new URL(check.url);
  // Under the same name, the redirect goes where the first request went.
  const same = url.hostname === first.hostname && isIP(hostOf(url)) === 0 ? ['localhost'] : [];
  const refusals: Answer[] = [];
  const errors: unknown[] = [];
  for (const address of allAddresses([check.address ?? [], same, hostOf(url)].flat())) {
    try {
      const answer = await ask(check, url, address, signal);
      const lacksText = answer.next === undefined && !answer.body.includes(check.contains ?? '');
      const isRefused = (answer.code >= 400 || lacksText) && !isServerTrouble(answer);
      if (answer.code === check.code || (!isRefused && answer.next?.href !== url.href))
        return answer;
      // If the host name is unchanged, the refusal comes from the site itself.
      if (isRefused && url.host === first.host) return answer;
      refusals.push(answer);
    } catch (error) {
      signal.throwIfAborted();
      errors.push(error);
    }
  }
  if (refusals[0] !== undefined) return refusals[0];
  throw errors.find((error) => !(error instanceof NoListener)) ?? errors[0];
}

function judge(check: UrlCheck, { code, next, body }: Answer, hide: Hide): string {
  const isExpected = check.code === undefined ? code >= 200 && code < 300 : code === check.code;
  if (isExpected && body.includes(check.contains ?? '')) return '';
  // A secret may look like markup, or be written with entities.
  const text = oneLine(hide(textOfPage(hide(body))));
  const said = text && `: ${text}`;
  if (isExpected) return `answers without the text in "contains"${said}`;
  if (check.code !== undefined) return `answers ${code} instead of ${check.code}${said}`;
  const remedy = `if that is expected, add "code: ${code}" to the check`;
  if (next !== undefined) return `redirects too many times (${remedy})`;
  return `answers ${code}${code === 401 || code === 403 ? ` (${remedy})` : ''}${said}`;
}

/** Sends one request to `address`. The certificate is not verified: the connection does not leave this host. */
async function ask(
  check: UrlCheck,
  url: URL,
  address: string,
  signal: AbortSignal,
): Promise<Answer> {
  const first = new URL(check.url);
  const host = hostOf(url);
  const isTls = url.protocol === 'https:';
  const port = Number(url.port || (isTls ? 443 : 80));
  const login = url.hostname === first.hostname && loginOf(first);
  const plain = await connectHere(address, port, signal);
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
