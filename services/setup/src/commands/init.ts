// `koi-setup init`: sets up a cluster over ssh. It needs no survey: steps that are already done have no effect.

import { hostOf } from '@koi/lib/config/config-address';
import { misused } from '@koi/lib/terminal/command-failure';
import { commandOn, type Prepare } from '../hosts/host-interpreter.ts';
import type { Step } from '../hosts/host-work.ts';
import { installation } from '../hosts/installation.ts';
import { overSsh, requireUser } from '../hosts/shell-host.ts';
import { ATTENDED_SSH } from '../hosts/ssh-executor.ts';
import { readNode, requireName, type WantedNode } from '../pki/node-address.ts';

interface InitOptions {
  readonly cluster?: string;
  readonly dryRun?: boolean;
  readonly package?: string;
  readonly user?: string;
}

export const prepare: Prepare<InitOptions> = async (_executor, _session, hosts, options) => {
  return stepsFor(hosts.map(readNode), options);
};

export const run = commandOn(ATTENDED_SSH, prepare);

function stepsFor(wanted: readonly WantedNode[], options: InitOptions): readonly Step[] {
  const { cluster, package: file } = options;
  const names = wanted.map(({ name }) => name);
  if (new Set(names).size < names.length) throw misused('a host is listed twice');
  if (cluster !== undefined) requireName(cluster);
  const user = requireUser(options.user);
  const hosts = wanted.map(({ name, address }) => overSsh(name, hostOf(address) || name, user));
  const [first] = hosts;
  if (first === undefined) throw misused('no hosts are given');
  return [
    ...hosts.map(
      (host): Step => ({
        kind: 'require-no-cluster',
        host,
        first,
        title: `checks that ${host.name} belongs to no other cluster`,
      }),
    ),
    ...hosts.map((host) => installation(host, file)),
    {
      kind: 'create-cluster',
      host: first,
      cluster,
      nodes: wanted,
      title: `makes certificates and koi.yaml on ${first.name}`,
    },
    // The first host has its files by now, unless the step before was cut short.
    ...hosts.map(
      (host): Step => ({
        kind: 'copy-first-bundle',
        host,
        from: first,
        title:
          host === first
            ? `checks that ${host.name} has its certificate`
            : `copies the certificate and koi.yaml of ${host.name}`,
      }),
    ),
    ...hosts.map(
      (host): Step => ({
        kind: 'enable',
        host,
        daemons: ['elector', 'runner'],
        title: `starts koi on ${host.name}`,
      }),
    ),
    { kind: 'show-cluster', host: first, title: 'waits for a leader, and shows the cluster' },
  ];
}
