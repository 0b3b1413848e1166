// Plans the copies of the programs that koi.yaml names, for a new host.

import { modelHost, type Survey } from './cluster-survey.ts';
import { runs } from './host-facts.ts';
import type { Step } from './host-work.ts';
import type { Newcomer } from './new-host.ts';
import { remark } from './setup-steps.ts';
import type { Host } from './shell-host.ts';

/** Any elector may lead, and then runs the programs of `notify`. Those outside /etc/koi may belong to a package. */
export function copyReceivers(host: Newcomer, { via, members }: Survey): readonly Step[] {
  const from = [via, ...members].find(({ facts }) => runs(facts, 'elector'));
  if (!host.votes || from === undefined) return [];
  const { notify } = (host.isBlank ? undefined : host.facts.config) ?? from.config;
  const files = [notify?.people, ...(notify?.decisions ?? [])].flatMap((receiver) =>
    receiver?.kind === 'program' && receiver.file.startsWith('/etc/koi/') ? receiver.file : [],
  );
  return [...new Set(files)].map((file) => ({
    kind: 'copy-program',
    host,
    from,
    file,
    title: `copies ${file} to ${host.name}, unless it is there`,
  }));
}

/** A new koi.yaml is a copy of the one next to the CA, so it names that host's self-fence hook. */
export function copyFence(host: Newcomer, seen: Survey, caHost: Host | undefined): readonly Step[] {
  const from = modelHost(seen);
  if (!host.runsServices || runs(host.facts, 'runner') || from === undefined) return [];
  const holder = seen.members.find(({ name }) => name === caHost?.name);
  const file = (host.isBlank ? holder?.config : host.facts.config)?.runner.fence;
  const { fence } = from.config.runner;
  if (file === undefined && fence === undefined) return [];
  if (file === undefined)
    return [
      remark(
        `warning: ${from.name} has a self-fence hook, and ${host.name} none: set runner.fence there`,
      ),
    ];
  if (!file.startsWith('/etc/koi/') || file !== fence)
    return [remark(`note: koi does not copy the self-fence hook ${file}: ${host.name} needs it`)];
  const title = `copies the self-fence hook ${file} to ${host.name}, unless it is there: check that it fits that host`;
  return [{ kind: 'copy-program', host, from, file, title }];
}
