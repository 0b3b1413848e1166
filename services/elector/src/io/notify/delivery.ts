// Delivers a notification to a program or a web server. Both take a process of their own: loading the system's CAs
// would hold up the elector's loop.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Receiver } from '@koi/lib/config/config';
import { fileOfReceiver } from '@koi/lib/config/config';
import { asOrdinaryProcess } from '@koi/lib/daemon/scheduling';
import type { Notice } from './notice.ts';

/** How long a receiver may take. */
const RECEIVE_MAX: Duration = 10_000;

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** The variables by which curl finds a proxy and further CAs, and those of the example that sends mail. */
const PASSED_ON =
  /^((https?|all|no)_proxy|SSL_CERT_(FILE|DIR)|CURL_CA_BUNDLE|NODE_EXTRA_CA_CERTS|KOI_MAIL_\w+)$/i;

/** So much of the end of a program's output is kept. */
const OUTPUT_MAX = 600;
const OUTPUT_WAIT: Duration = 100;

export interface Delivery {
  /** Why the delivery has failed, or undefined if it has succeeded. Everybody may see this. */
  readonly failure: string | undefined;
  /** The receiver's output or response. It is only for the log and for administrators. */
  readonly answer: string;
}

/**
 * Makes one attempt to deliver a notification: posts it to a webhook, or runs a program with it as standard input and
 * as `KOI_*` variables. The program is killed after `RECEIVE_MAX`. The result's `failure` is undefined on success.
 */
export async function deliver(notice: Notice, to: Receiver): Promise<Delivery> {
  if (to.kind === 'webhook') return await postTo(notice, to.url, fileOfReceiver(to));
  const fields = Object.entries(notice).flatMap(([name, value]) => {
    // A list could exceed the size that one variable may have.
    if (Array.isArray(value)) return [];
    return [[`KOI_${name.replaceAll(/[A-Z]/g, '_$&').toUpperCase()}`, String(value)]];
  });
  const { end, output } = await run([to.file], notice, Object.fromEntries(fields));
  return { failure: end === 0 ? undefined : `${to.file} ${describeEnd(end)}`, answer: output };
}

/** Posts a notification to a URL, or to the one in `file` if there is such a file. */
async function postTo(notice: Notice, url: string, file: string | undefined): Promise<Delivery> {
  if (file === undefined) return await post(notice, url);
  let written: string;
  try {
    written = (await readFile(file, 'utf8')).trim();
  } catch (error) {
    return {
      failure: `the user koi cannot read the webhook's address: ${messageOf(error)}`,
      answer: '',
    };
  }
  if (/^https?:$/.test(URL.parse(written)?.protocol ?? '')) return await post(notice, written);
  return {
    failure: `${file} must contain an address that begins with https:// or http://`,
    answer: '',
  };
}

/**
 * Posts a notification with koi-post. The URL is passed on standard input, since everybody can read a process's
 * arguments.
 */
async function post(notice: Notice, url: string): Promise<Delivery> {
  const bundle = fileURLToPath(new URL('koi-post.js', import.meta.url));
  const program = existsSync(bundle)
    ? bundle
    : fileURLToPath(new URL('../../post-main.ts', import.meta.url));
  const { end, output } = await run(
    [process.execPath, '--no-warnings', program],
    { url, notice },
    {},
  );
  const [first = '', ...rest] = output.split('\n');
  if (end === 0) return { failure: undefined, answer: [first, ...rest].join(': ') };
  return {
    failure: end === 1 ? first : `the request to the web server ${describeEnd(end)}`,
    answer: rest.join(' '),
  };
}

function describeEnd(end: number | string): string {
  return end === 'late' ? `did not finish within ${RECEIVE_MAX / 1_000} s` : `exited with ${end}`;
}

/**
 * Runs a command with JSON on its standard input. Returns the tail of its output, and as `end` its exit code, its
 * signal, or 'late' if its process group was killed after `RECEIVE_MAX`.
 */
async function run(command: readonly string[], input: object, fields: NodeJS.ProcessEnv) {
  const inherited = Object.entries(process.env).filter(([name]) => PASSED_ON.test(name));
  const [program, ...words] = asOrdinaryProcess(command);
  const child = spawn(program, words, {
    cwd: '/',
    env: { PATH, ...Object.fromEntries(inherited), ...fields },
    detached: true,
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => {
      output = `${output}${text}`.slice(-OUTPUT_MAX);
    });
  }
  child.stdin.on('error', () => {}).end(`${JSON.stringify(input)}\n`);
  let isLate = false;
  const late = setTimeout(() => {
    isLate = true;
    // The whole process group, with everything that the program has started.
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
  }, RECEIVE_MAX);
  const closed = once(child, 'close').catch(() => {});
  const [code, signal] = await once(child, 'exit').finally(() => clearTimeout(late));
  // A process that it has left in the background keeps the output open.
  await Promise.race([closed, sleep(OUTPUT_WAIT)]);
  return { end: isLate ? 'late' : ((code ?? signal) as number | string), output: output.trim() };
}
