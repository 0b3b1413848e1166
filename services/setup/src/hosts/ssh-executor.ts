// The executor for real hosts: each request, action and question is a shell command.

import { fromJsonString } from '@bufbuild/protobuf';
import { GetClusterResponseSchema } from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import { jsonOf, Refusal } from '@koi/lib/terminal/json-message';
import { ERROR_FORMAT } from '@koi/lib/terminal/run-program';
import { outlastTerminal } from '@koi/lib/terminal/terminal';
import * as v from 'valibot';
import { parseTree } from '../own-host/service-tree.ts';
import { resolveNodes } from '../pki/node-address.ts';
import { factsOf, PKI, REBOOT_DUE, UNWATCHED } from './host-facts.ts';
import { holdLock } from './host-lock.ts';
import { orderLine, outputFrom, pipeLine, type Request, requestLine } from './host-request.ts';
import type { Executor, ShellAction } from './host-work.ts';
import { runLine } from './local-shell.ts';
import { REAL_CLOCK, type StepOptions } from './setup-steps.ts';
import {
  ANSWER_MAX,
  ask,
  asUser,
  type Host,
  hostAt,
  type Limit,
  on,
  type ShellResult,
  sshSetting,
  withTimeLimit,
  words,
} from './shell-host.ts';
import { lineOf } from './shell-lines.ts';

/** The default limit of a step. koi-admin gives up its own waits earlier, and prints why. */
const STEP_MAX: Duration = 900_000;

/** The lowest limit of a step. A shorter --timeout is meant for waits, and would cut healthy steps. */
const STEP_MIN: Duration = 60_000;

const PULSE_EVERY: Duration = 3_000;

/**
 * Runs a command within a limit, and reads koi's failures. `lineWith` passes each host through `at`. `showsProgress`:
 * the command's other lines on standard error are not part of its failure.
 */
async function run(
  limit: Limit,
  lineWith: (at: (host: Host) => Host) => string,
  {
    input,
    showsProgress,
  }: { readonly input?: string | undefined; readonly showsProgress?: boolean } = {},
): Promise<ShellResult> {
  const line = lineWith((host) => withTimeLimit(host, limit, 'env', `${ERROR_FORMAT}=json`));
  const said = await runLine(line, typeof limit === 'number' ? limit : undefined, input);
  const lines = said.errors.split('\n').map((text) => {
    const { success, output } = v.safeParse(jsonOf(Refusal), text);
    return { isRefusal: success, ...(success ? output : { error: text, hints: [] }) };
  });
  const own = lines.filter(({ isRefusal }) => isRefusal);
  const refusals: readonly v.InferOutput<typeof Refusal>[] =
    showsProgress && own.length > 0 ? own : lines;
  return {
    ...said,
    errors: refusals.flatMap(({ error }) => error || []).join('\n'),
    hints: [...refusals, said].flatMap(({ hints = [] }) => hints),
    effect: refusals.find(({ effect }) => effect !== undefined)?.effect,
  };
}

function act(action: ShellAction, limit: Duration): Promise<ShellResult> {
  // These wait for a person, or keep their errors for people in a report.
  if (action.kind === 'learn-key' || action.kind === 'write-archive')
    return runLine(lineOf(action));
  if (action.kind === 'collect')
    return runLine(lineOf({ ...action, host: withTimeLimit(action.host, limit) }), limit);
  return run(
    action.kind === 'install' || action.kind === 'install-rsync' ? 'uncut' : limit,
    (at) =>
      lineOf({
        ...action,
        host: at(action.host),
        ...('from' in action && { from: at(action.from) }),
      }),
    'input' in action ? action : {},
  );
}

/** Returns the executor's methods that run steps, with `timeout` in place of their default limits. */
function stepsWithin(timeout?: Duration): Pick<Executor, 'request' | 'pipe' | 'order' | 'act'> {
  const limit = timeout ?? STEP_MAX;
  const limitOf = ({ limit: own = limit }: Request) =>
    typeof own === 'number' ? (timeout ?? own) : own;
  return {
    request: (one) => run(limitOf(one), (at) => requestLine({ ...one, host: at(one.host) }), one),
    pipe: (from, to) =>
      run(
        limitOf(to),
        (at) => pipeLine({ ...from, host: at(from.host) }, { ...to, host: at(to.host) }),
        from,
      ),
    order: (host, order) => run(limit, (at) => orderLine(at(host), order), { showsProgress: true }),
    act: (action) => act(action, limit),
  };
}

/** Returns the ssh executor with --timeout, if given, as the limit of each step, but at least a minute. */
export function sshWith({ timeout }: StepOptions): Executor {
  return { ...SSH, ...stepsWithin(timeout && Math.max(timeout, STEP_MIN)) };
}

/** The executor for real hosts, with the default time limits. */
export const SSH: Executor = {
  hostAt,
  sshUser: (destination) => sshSetting(destination, 'user'),
  facts: factsOf,
  cluster: askCluster,
  clock: REAL_CLOCK,
  ...stepsWithin(),
  pulse(host, file) {
    // A login that fails is no error here: the watcher notices that the pulse is missing.
    const touch = () => void ask(host, words('touch', '-c', file)).catch(() => {});
    const timer = setInterval(touch, PULSE_EVERY);
    return () => clearInterval(timer);
  },
  outlastTerminal,
  resolve: (nodes) => resolveNodes(nodes),
  async knowsName(host, name) {
    const line = `! ${words('getent', 'ahosts', name)} >/dev/null || echo known`;
    return /^known$/m.test(await answerOf(host, line));
  },
  async addresses(host) {
    // sudo drops this variable.
    const { out } = await runLine(asUser(host, 'printenv SSH_CONNECTION'), ANSWER_MAX);
    const listed = await answerOf(host, 'ip -o address');
    return {
      login: /^\S+ \d+ (?:::ffff:)?(\S+) \d+$/m.exec(out)?.[1] ?? '',
      own: [...listed.matchAll(/ inet6? ([^\s/]+)/g)].map(([, address = '']) => address),
    };
  },
  async machine(host) {
    const line = [
      'systemd-detect-virt --vm --quiet 2>/dev/null && echo virtual',
      `${words('grep', '-qs', '^[^#]*\\btiming\\W*:', CONFIG_FILE)} && echo timing`,
      'true',
    ];
    const out = await answerOf(host, line.join('; '));
    return { isVirtual: /^virtual$/m.test(out), hasTiming: /^timing$/m.test(out) };
  },
  async packages(host) {
    const dpkg = words(
      'dpkg-query',
      '--show',
      `--showformat=\${db:Status-Status} \${Package} \${Version}\\n`,
    );
    const rpm = words('rpm', '-qa', '--queryformat=installed %{NAME} %{EVR}\\n');
    const otherwise = `elif command -v rpm >/dev/null; then ${rpm}`;
    const line = `if test -s /var/lib/dpkg/status; then echo dpkg; ${dpkg}; ${otherwise}; fi`;
    const out = await answerOf(host, line);
    const found = out.matchAll(/^(?:installed|triggers-\w+) (\S+) (\S+)$/gm);
    return {
      manager: /^dpkg$/m.test(out) ? 'dpkg' : 'rpm',
      versions: new Map([...found].map(([, name = '', version = '']) => [name, version])),
    };
  },
  status(host, format) {
    const check = words('koi-admin', 'get-cluster', '-o', format, '--check');
    return ask(host, format === 'json' ? check : `${check} --page`);
  },
  async download(host, directory) {
    const line = words(
      'koi-setup',
      'pack-services',
      ...(directory === undefined ? [] : [directory]),
    );
    return parseTree(await answerOf(host, line, STEP_MAX));
  },
  missingUnits: (host, units) =>
    linesFrom(
      host,
      `for unit in ${words(...units)}; do systemctl cat -- "$unit" >/dev/null 2>&1 || echo "$unit"; done`,
    ),
  lock: holdLock,
  async upload(host, tree, digest) {
    await answerOf(
      host,
      words('koi-setup', 'receive-services', digest),
      STEP_MAX,
      JSON.stringify(tree),
    );
  },
  services: (host, directory) => linesFrom(host, words('koi-setup', 'list-services', directory)),
  passwords: (host, directory, skipped) =>
    linesFrom(host, words('koi-setup', 'list-passwords', directory, ...skipped)),
  agents: (host, directory, skipped) =>
    linesFrom(host, words('koi-setup', 'list-agents', directory, ...skipped)),
  digest(host, directories) {
    const members = directories.flatMap((directory) => ['-C', directory, '.']);
    const line = `${words('tar', '-c', '--sort=name', ...members)} | sha256sum`;
    // tar fails with exit code 2, which `failureOn` would take for an unknown command.
    return digestFrom(host, `${words('bash', '-o', 'pipefail', '-c', line)} || false`);
  },
  unwatched: (host) => answerOf(host, `! test -e ${UNWATCHED} || cat ${UNWATCHED}`),
  async issued(host, name) {
    const files = ['host.pem', 'earlier.pem'].map((file) => `${PKI}/nodes/${name}/${file}`);
    const out = await answerOf(
      host,
      files.map((file) => `{ ! test -e ${file} || cat ${file}; }`).join(' && '),
    );
    return out.includes('CERTIFICATE') ? out : '';
  },
  async hasCharter(host) {
    const { out } = await ask(host, 'koi-admin local -o json');
    return /"charterTerm":"[1-9]/.test(out);
  },
  async hasBooted(host) {
    const { out } = await ask(host, `test -e ${REBOOT_DUE} || echo booted`);
    return out.includes('booted');
  },
};

/** Runs a shell command on a host as root, and returns its output. Throws if it fails. */
async function answerOf(host: Host, line: string, limit = ANSWER_MAX, input = ''): Promise<string> {
  return outputFrom(host.name, await run(limit, (at) => on(at(host), line), { input }));
}

async function digestFrom(host: Host, line: string): Promise<string> {
  return /^[\da-f]{64}\b/.exec(await answerOf(host, line))?.[0] ?? '';
}

async function linesFrom(host: Host, line: string): Promise<readonly string[]> {
  return (await answerOf(host, line)).split('\n').filter(Boolean);
}

async function askCluster(host: Host): Promise<Cluster | undefined> {
  const { out } = await ask(host, 'koi-admin get-cluster -o json');
  if (!out.startsWith('{')) return undefined;
  return fromJsonString(GetClusterResponseSchema, out, { ignoreUnknownFields: true }).cluster;
}
