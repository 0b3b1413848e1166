// `koi-admin init`: sets up a cluster over ssh. Each step is a shell command, which is described and then run, or only
// printed. Steps that are already done have no effect.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { basename } from 'node:path';
import { hostOf } from '@koi/lib/config/config-address';
import { quotePath } from '@koi/lib/config/path-safety';
import { readNode, requireName, type WantedNode } from '../pki/node-address.ts';
import { misused, refused } from '../terminal/command-failure.ts';
import type { Run } from '../terminal/terminal.ts';

interface InitOptions {
  readonly cluster?: string;
  readonly dryRun?: boolean;
  readonly package?: string;
  readonly user?: string;
}

/** What a step does, such as "starts koi on a", and its shell command. */
type Step = readonly [title: string, line: string];

interface Host {
  readonly name: string;
  /** Turns a shell command into one that runs it on the host, as root. */
  readonly run: (line: string) => string;
}

/** The path of the copied package. Only root can write there, so nobody else can replace the package. */
const PLACE = '/var/cache/koi-package';

/** The command that installs each kind of package. */
const INSTALLERS: readonly (readonly [ending: string, line: string])[] = [
  ['.deb', `apt-get install -y ${PLACE}.deb`],
  [
    '.rpm',
    `if command -v dnf; then dnf install -y ${PLACE}.rpm; else rpm -U --replacepkgs ${PLACE}.rpm; fi`,
  ],
  ['.tar.gz', `mkdir ${PLACE} && tar -xzf ${PLACE}.tar.gz -C ${PLACE} && ${PLACE}/*/install`],
];

export const run: Run<InitOptions> = async ({ terminal }, hosts, options) => {
  for (const [title, line] of stepsFor(hosts.map(readNode), options)) {
    terminal.out(options.dryRun === true ? `# ${title}\n${line}\n` : `${title}\n`);
    if (options.dryRun === true) continue;
    const child = spawn('sh', ['-c', line], { stdio: 'inherit' });
    const [code] = await once(child, 'exit');
    if (code === 0) continue;
    throw refused(
      `this step has failed: ${title}`,
      `the command was: ${line}`,
      'correct the error, and run koi-admin init again: it skips the finished steps',
    );
  }
};

function stepsFor(wanted: readonly WantedNode[], options: InitOptions): readonly Step[] {
  const { cluster, package: file, user = 'root' } = options;
  const names = wanted.map(({ name }) => name);
  if (new Set(names).size < names.length) throw misused('a host is listed twice');
  if (cluster !== undefined) requireName(cluster);
  if (!/^[\w.-]+$/.test(user)) throw misused(`--user ${user}: must be a user name`);
  const hosts = wanted.map((node) => overSsh(node, user));
  const [first, ...others] = hosts;
  if (first === undefined) throw misused('no hosts are given');
  const nodes = wanted.map(({ name, address }) => (address ? `${name}=${address}` : name));
  const called = cluster === undefined ? '' : `--cluster ${cluster} `;
  const init = `koi-admin pki init ${called}--name ${first.name} ${nodes.join(' ')}`;
  const start = 'systemctl enable --now koi-elector koi-runner';
  const look = 'koi-admin get-cluster';
  return [
    ...hosts.map((host) => installation(host, file)),
    [
      `makes certificates and koi.yaml on ${first.name}`,
      first.run(`test -e /etc/koi/pki/ca.pem || ${init}`),
    ],
    ...others.map(({ name, run: there }): Step => {
      const pack = first.run(`koi-admin pki bundle ${name}`);
      const has = there('test -e /etc/koi/tls/host.key');
      const line = `${has} || ${pack} | ${there('tar -x -C /etc/koi')}`;
      return [`copies the certificate and koi.yaml of ${name}`, line];
    }),
    ...hosts.map((host): Step => [`starts koi on ${host.name}`, host.run(start)]),
    [
      'waits for a leader, and shows the cluster',
      // Exit code 3: there is no leader yet.
      first.run(
        `for try in $(seq 60); do ${look} --check >/dev/null 2>&1; [ $? = 3 ] || break; sleep 0.5; done; ${look}`,
      ),
    ],
  ];
}

function overSsh({ name, address }: WantedNode, user: string): Host {
  const ssh = `ssh ${user}@${hostOf(address) || name}`;
  if (user === 'root') return { name, run: (line) => `${ssh} ${quotePath(line)}` };
  return { name, run: (line) => `${ssh} ${quotePath(`sudo -n sh -c ${quotePath(line)}`)}` };
}

function installation({ name, run: there }: Host, file: string | undefined): Step {
  if (file === undefined) {
    const missing = 'koi is not installed on this host: install it with --package';
    return [
      `checks that koi is installed on ${name}`,
      `${there('command -v koi-elector')} >/dev/null || { echo ${quotePath(missing)} >&2; false; }`,
    ];
  }
  const [ending, install] = INSTALLERS.find(([end]) => file.endsWith(end)) ?? [];
  if (ending === undefined) {
    throw misused(`--package ${file}: must be a .deb, .rpm or .tar.gz file`);
  }
  const line = `rm -rf ${PLACE}* && cat >${PLACE}${ending} && ${install} && rm -r ${PLACE}*`;
  return [`installs ${basename(file)} on ${name}`, `${there(line)} <${quotePath(file)}`];
}
