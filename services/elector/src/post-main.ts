// koi-post: posts the notification on its standard input to a web server, as curl would: with the system's CAs, the
// password of the URL, and the proxy of the environment. It prints the result, then the start of the server's answer.
// It exits with 1 if the notification was not delivered. It never prints a secret of a URL.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
// Unlike decodeURIComponent, it accepts a percent sign that starts no code.
import { unescape as decoded } from 'node:querystring';
import { json } from 'node:stream/consumers';
import { getCACertificates } from 'node:tls';
import { messageOf } from '@koi/lib/base/caught-error';
import { chatText, ENTITIES, LOOKALIKES } from './io/notify/chat-text.ts';
import type { Notice } from './io/notify/notice.ts';

/** The number of characters that are printed of a response or an error. */
const PART_MAX = 250;

/** The server that gets only the field `text`, because it refuses fields that it does not know. */
const TEXT_ONLY = 'chat.googleapis.com';

const { url: written, notice } = (await json(process.stdin)) as { url: string; notice: Notice };
const url = new URL(written);
const login = `${decoded(url.username)}:${decoded(url.password)}`;
const { env } = process;

/** Returns the trusted CA certificates: those of Node, of the system, and in `CURL_CA_BUNDLE`. */
function trustedCas(): string[] {
  const own = env['CURL_CA_BUNDLE'] ? [readFileSync(env['CURL_CA_BUNDLE'], 'utf8')] : [];
  return [...getCACertificates('default'), ...getCACertificates('system'), ...own];
}

/**
 * Returns the URL of the environment's proxy, or undefined if none is set. Like curl, accepts a proxy without a scheme.
 */
function proxyFor(scheme: string): string | undefined {
  const names = [`${scheme}_proxy`, 'all_proxy'].flatMap((name) => [name, name.toUpperCase()]);
  const proxy = names.map((name) => env[name]).find(Boolean);
  if (proxy === undefined || /^https?:/i.test(proxy)) return proxy;
  // Node would silently bypass any other kind of proxy.
  if (proxy.includes('://')) throw new Error('only HTTP proxies are supported: set https_proxy');
  return `http://${proxy}`;
}

/** Returns `no_proxy` in Node's syntax. For curl a name includes its subdomains, while Node needs a leading dot. */
function noProxyList(): string {
  const names = (env['no_proxy'] ?? env['NO_PROXY'])?.match(/[^\s,]+/g) ?? [];
  return names.flatMap((name) => [name, `.${name}`]).join(',');
}

/**
 * Hides the parts of the URL in a text, and shortens it to one line. Errors of servers and of Node may quote the URL.
 */
function withoutSecrets(text: string): string {
  const parts = [
    url.password,
    url.username,
    Buffer.from(login).toString('base64'),
    // Some services put the token in the host name.
    url.hostname,
    ...url.pathname.split('/'),
    ...url.search.slice(1).split(/[&=]/),
  ];
  const secrets = [...parts, ...parts.map((part) => decoded(part))].filter(
    ({ length }) => length > 3,
  );
  const hidden = secrets
    .toSorted((one, other) => other.length - one.length)
    .reduce((rest, secret) => rest.replaceAll(secret, '…'), text);
  return hidden
    .replaceAll(/\/\/\S*@/g, '//…@')
    .replaceAll(/\s+/g, ' ')
    .trim()
    .slice(0, PART_MAX);
}

async function post(): Promise<http.IncomingMessage> {
  const scheme = url.protocol.slice(0, -1);
  const proxyEnv = {
    [`${scheme}_proxy`]: proxyFor(scheme),
    no_proxy: noProxyList(),
  };
  const agent =
    scheme === 'https'
      ? new https.Agent({ proxyEnv, ca: trustedCas() })
      : new http.Agent({ proxyEnv });
  const { origin, pathname, search, hostname } = url;
  const auth = login === ':' ? undefined : login;
  const headers = { 'content-type': 'application/json', 'user-agent': 'koi' };
  const options = { method: 'POST', agent, auth, headers };
  const request = (scheme === 'https' ? https : http).request(
    `${origin}${pathname}${search}`,
    options,
  );
  const body =
    hostname === TEXT_ONLY
      ? { text: chatText(notice.text, LOOKALIKES) }
      : { ...notice, text: chatText(notice.text, ENTITIES) };
  request.end(JSON.stringify(body));
  const [response] = await once(request, 'response');
  return response;
}

/**
 * Returns the first chunk of the body, or '' if none comes in time. The notification is delivered even if the body
 * never ends.
 */
async function firstChunkOf(response: http.IncomingMessage): Promise<string> {
  const signal = AbortSignal.timeout(500);
  const first = once(response.setEncoding('utf8'), 'data', { signal }).catch(() => []);
  const [text = ''] = await Promise.race([first, once(response, 'end').catch(() => [])]);
  return text;
}

/** Prints the lines that are not empty, and exits. */
function end(isDelivered: boolean, ...lines: readonly string[]): void {
  process.stdout.write(lines.filter(Boolean).join('\n'), () => process.exit(isDelivered ? 0 : 1));
}

try {
  const response = await post();
  const { statusCode = 0 } = response;
  end(
    statusCode < 300,
    `the web server answered ${statusCode}`,
    withoutSecrets(await firstChunkOf(response)),
  );
} catch (error) {
  const [first = error] = error instanceof AggregateError ? error.errors : [];
  end(false, `the web server cannot be reached: ${withoutSecrets(messageOf(first))}`);
}
