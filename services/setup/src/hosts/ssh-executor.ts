// The executor for real hosts: each action and each question is a shell command.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { localAgentsOf } from '@koi/lib/settings/agent-folders';
import { EXIT, refused } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import { parseTree } from '../own-host/service-tree.ts';
import { resolveNodes } from '../pki/node-address.ts';
import { PKI, REBOOT_DUE, UNWATCHED } from './host-facts.ts';
import type { Executor } from './host-work.ts';
import { REAL_CLOCK } from './setup-steps.ts';
import { ask, asUser, type Host, on, runLine, type Said, words } from './shell-host.ts';
import { lineOf } from './shell-lines.ts';
import { SSH_SURVEYOR } from './ssh-survey.ts';

export const SSH: Executor = {
  ...SSH_SURVEYOR,
  clock: REAL_CLOCK,
  act: (action) => runLine(lineOf(action)),
  resolve: (nodes) => resolveNodes(nodes),
  async knowsName(host, name) {
    const line = `! ${words('getent', 'ahosts', name)} >/dev/null || echo known`;
    return /^known$/m.test(await answerOf(host, line));
  },
  async addresses(host) {
    // sudo drops this variable.
    const { out } = await runLine(asUser(host, 'printenv SSH_CONNECTION'));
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
  async status(host, format) {
    const show = words('koi-admin', 'get-cluster', '-o', format);
    if (format === 'json') return await ask(host, `${show} --check`);
    const page = await ask(host, show);
    // A second question could have another answer than the page.
    const isBlocked = page.succeeded && /automatic failover: BLOCKED/.test(page.out);
    return isBlocked ? { ...page, succeeded: false, code: EXIT.REFUSED } : page;
  },
  async download(host) {
    return parseTree(requireTransfer(host, await runLine(on(host, 'koi-setup pack-services'))));
  },
  async upload(host, tree, digest) {
    const line = on(host, words('koi-setup', 'receive-services', digest));
    requireTransfer(host, await runLine(line, undefined, JSON.stringify(tree)));
  },
  services: (host, directory) => listOn(host, 'list-services', directory, []),
  async passwords(host, directory, skipped) {
    const listed = await listOn(host, 'list-passwords', directory, skipped);
    return listed.filter((path) => path.startsWith('/'));
  },
  async agents(host, directory, skipped) {
    // Earlier releases lack this command, but their hosts have no local agents either.
    const hasNone = `! ${words('test', '-d', localAgentsOf(directory))}`;
    const list = words('koi-setup', 'list-agents', directory, ...skipped);
    const listed = await linesFrom(host, `${hasNone} || ${list}`, directory);
    return listed.filter((path) => path.startsWith('/'));
  },
  digest(host, directories) {
    const members = directories.flatMap((directory) => ['-C', directory, '.']);
    const line = `${words('tar', '-c', '--sort=name', ...members)} | sha256sum`;
    return digestFrom(host, words('bash', '-o', 'pipefail', '-c', line));
  },
  unwatched: (host) => digestFrom(host, `! test -e ${UNWATCHED} || cat ${UNWATCHED}`),
  async issued(host, name) {
    const file = `${PKI}/nodes/${name}/host.pem`;
    const out = await answerOf(host, `! test -e ${file} || cat ${file}`);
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

/** Its actions have the terminal, so people see an installation at work. */
export const ATTENDED_SSH: Executor = {
  ...SSH,
  async act(action) {
    const child = spawn('bash', ['-o', 'pipefail', '-c', lineOf(action)], { stdio: 'inherit' });
    const [code] = await once(child, 'exit');
    return { succeeded: code === 0, code, out: '', errors: '' };
  },
};

function requireTransfer({ name }: Host, { succeeded, code, out, errors }: Said): string {
  if (succeeded) return out;
  if (code === EXIT.USAGE)
    throw refused(`${name} has an earlier release of koi`, 'upgrade it first');
  throw refused(`cannot transfer the services on ${name}\n${errors}`);
}

async function answerOf(host: Host, line: string): Promise<string> {
  const { succeeded, out, errors } = await ask(host, line);
  if (!succeeded) throw refused(`cannot ask ${host.name}\n${errors}`);
  return out;
}

/** A login may print other text. */
async function digestFrom(host: Host, line: string): Promise<string> {
  const { succeeded, out, errors } = await ask(host, line);
  if (!succeeded) throw refused(`cannot read the services on ${host.name}\n${errors}`);
  return /^[\da-f]{64}\b/m.exec(out)?.[0] ?? '';
}

function listOn(
  host: Host,
  command: string,
  directory: string,
  skipped: readonly string[],
): Promise<readonly string[]> {
  return linesFrom(host, words('koi-setup', command, directory, ...skipped), directory);
}

async function linesFrom(host: Host, line: string, directory: string): Promise<readonly string[]> {
  const { succeeded, out, errors } = await ask(host, line);
  if (!succeeded)
    throw refused(`cannot read the services in ${directory} on ${host.name}\n${errors}`);
  return out.split('\n').filter(Boolean);
}
