// `koi-setup init`: sets up a cluster over ssh. Each step is a shell command, which is described and then run, or only
// printed. Steps that are already done have no effect.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { hostOf } from '@koi/lib/config/config-address';
import { quotePath } from '@koi/lib/config/path-safety';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import { installation } from '../hosts/installation.ts';
import { type Host, on, overSsh, requireUser } from '../hosts/shell-host.ts';
import { readNode, requireName, type WantedNode } from '../pki/node-address.ts';

interface InitOptions {
  readonly cluster?: string;
  readonly dryRun?: boolean;
  readonly package?: string;
  readonly user?: string;
}

/** What a step does, such as "starts koi on a", and its shell command. */
type Step = readonly [title: string, line: string];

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
      'correct the error, and run koi-setup init again: it skips the finished steps',
    );
  }
};

function stepsFor(wanted: readonly WantedNode[], options: InitOptions): readonly Step[] {
  const { cluster, package: file } = options;
  const names = wanted.map(({ name }) => name);
  if (new Set(names).size < names.length) throw misused('a host is listed twice');
  if (cluster !== undefined) requireName(cluster);
  const user = requireUser(options.user);
  const hosts = wanted.map(({ name, address }) => overSsh(name, hostOf(address) || name, user));
  const [first, ...others] = hosts;
  if (first === undefined) throw misused('no hosts are given');
  const nodes = wanted.map(({ name, address }) => (address ? `${name}=${address}` : name));
  const called = cluster === undefined ? '' : `--cluster ${cluster} `;
  // The hosts may have a release without koi-setup.
  const init = `koi-admin pki init ${called}--name ${first.name} ${nodes.join(' ')}`;
  const start = 'systemctl enable --now koi-elector koi-runner';
  const look = 'koi-admin get-cluster';
  return [
    ...hosts.map((host) => membership(host, first)),
    ...hosts.map((host) => installation(host, file)).map(({ title, line }): Step => [title, line]),
    [
      `makes certificates and koi.yaml on ${first.name}`,
      on(first, `test -e /etc/koi/pki/ca.pem || ${init}`),
    ],
    ...others.map((host): Step => {
      const { name } = host;
      const pack = on(first, `koi-admin pki bundle ${name}`);
      const has = on(host, 'test -e /etc/koi/tls/host.key');
      const line = `${has} || ${pack} | ${on(host, 'tar -x -C /etc/koi')}`;
      return [`copies the certificate and koi.yaml of ${name}`, line];
    }),
    ...hosts.map((host): Step => [`starts koi on ${host.name}`, on(host, start)]),
    [
      'waits for a leader, and shows the cluster',
      // Exit code 3: there is no leader yet.
      on(
        first,
        `for try in $(seq 60); do ${look} --check >/dev/null 2>&1; [ $? = 3 ] || break; sleep 0.5; done; ${look}`,
      ),
    ],
  ];
}

/** A host that trusts a CA which the first host does not have belongs to a cluster that this command did not make. */
function membership(host: Host, first: Host): Step {
  const trusted = on(host, 'cat /etc/koi/tls/ca.pem 2>/dev/null; true');
  const own = on(first, 'cat /etc/koi/pki/ca.pem 2>/dev/null; true');
  const why = [
    `${host.name} belongs to a cluster already, and ${first.name} does not have its CA.`,
    'To bring back a host that was installed anew, type on a host that works: koi-setup add-host NAME',
    'If another host has /etc/koi/pki, name it first. ' +
      'If that is lost, see "The CA is lost" in the manual, operation/certificates.md.',
  ];
  // The second line of a certificate has its serial number, which is random.
  const compare = `trusted=$(${trusted} | sed -n 2p); [ -z "$trusted" ] || ${own} | grep -qxF -- "$trusted"`;
  return [
    `checks that ${host.name} belongs to no other cluster`,
    `${compare} || { printf '%s\\n' ${why.map(quotePath).join(' ')} >&2; false; }`,
  ];
}
