// Plans the copies of the programs that koi.yaml names, for a new host.

import { fileOfReceiver } from '@koi/lib/config/config';
import { type Survey, serviceSourceHost } from './cluster-survey.ts';
import { runs } from './host-facts.ts';
import type { Step } from './host-work.ts';
import type { Newcomer } from './new-host.ts';
import { remark } from './setup-steps.ts';
import type { Host } from './shell-host.ts';

/**
 * Returns the steps that copy the programs and addresses of `notify` to a new elector, since any elector may lead and
 * need them. Files outside /etc/koi are skipped: they may belong to a package.
 */
export function copyReceivers(host: Newcomer, { via, members }: Survey): readonly Step[] {
  const from = [via, ...members].find(({ facts }) => runs(facts, 'elector'));
  if (!host.votes || from === undefined) return [];
  const { notify } = (host.isBlank ? undefined : host.facts.config) ?? from.config;
  const files = [notify?.people, ...(notify?.decisions ?? [])]
    .flatMap((receiver) => (receiver && fileOfReceiver(receiver)) ?? [])
    .filter((file) => file.startsWith('/etc/koi/'));
  return [...new Set(files)].map((file) => ({
    kind: 'copy-program',
    host,
    from,
    file,
    title: `copies ${file} to ${host.name} if it is missing there`,
  }));
}

/**
 * Returns the step that copies the self-fence hook to a new runner, a remark if the user has to provide it, or no step
 * if none is needed. A new koi.yaml is a copy of the one on `caHost`, so it names that host's hook.
 */
export function copyFence(host: Newcomer, seen: Survey, caHost: Host | undefined): readonly Step[] {
  const from = serviceSourceHost(seen);
  if (!host.runsServices || runs(host.facts, 'runner') || from === undefined) return [];
  const holder = seen.members.find(({ name }) => name === caHost?.name);
  const file = (host.isBlank ? holder?.config : host.facts.config)?.runner.fence;
  const { fence } = from.config.runner;
  if (file === undefined && fence === undefined) return [];
  if (file === undefined)
    return [
      remark(
        `warning: ${from.name} has a self-fence hook, but ${host.name} does not: set runner.fence there`,
      ),
    ];
  if (!file.startsWith('/etc/koi/') || file !== fence)
    return [
      remark(
        `note: koi does not copy the self-fence hook ${file}: install it on ${host.name} yourself`,
      ),
    ];
  const title =
    `copies the self-fence hook ${file} to ${host.name} if it is missing there: ` +
    'check that it is right for that host';
  return [{ kind: 'copy-program', host, from, file, title }];
}
