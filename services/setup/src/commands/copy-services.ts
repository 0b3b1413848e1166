// `koi-setup copy-services`: copies the services of one host to the others. All hosts check them before any takes them.
// Then the standbys come first, and a service that fails there goes no further.

import { resolve } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { PROBATION_CHECK } from '@koi/lib/protocol/report';
import { refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { Run } from '@koi/lib/terminal/terminal';
import {
  groupsIn,
  isHeard,
  ledCluster,
  type Member,
  requireReach,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { troubleOn, waitFor } from '../hosts/host-readiness.ts';
import { sourceAt, stageOn, surplusOf, takeOn } from '../hosts/service-copy.ts';
import { on, words } from '../hosts/shell-host.ts';
import { type Step, takeShellSteps } from '../hosts/shell-steps.ts';
import { SSH_SURVEYOR } from '../hosts/ssh-survey.ts';

/** Long enough for a start and the probation of a service that fails at once. */
const WATCHED_FOR: Duration = 4_000;

/** The checks that fail because of a service's files. Others fail for a moment while a database starts. */
const CHECKS = [PROBATION_CHECK, 'addresses'];

interface CopyOptions extends SurveyOptions {
  readonly delete?: boolean;
  readonly from?: string;
  readonly yes?: boolean;
}

export const run: Run<CopyOptions> = async (session, _, options) => {
  const seen = await survey(session, SSH_SURVEYOR, options);
  const { via, members, absent } = seen;
  const cluster = ledCluster(seen);
  requireReach(seen);
  requireNoUpgrade(cluster);
  const isRunner = (name: string) => cluster.runners.some((one) => one.name === name);
  if (options.from === undefined && !isRunner(via.name))
    throw refused(
      `${via.name} runs no services`,
      'type the command on a host that does, or use --from',
    );
  const source = await sourceAt(
    via,
    options.via === undefined && options.from ? resolve(options.from) : options.from,
  );
  const roles = ({ name }: Member) =>
    groupsIn(cluster).filter(({ master }) => master === name).length;
  const targets = members
    .filter(
      (member) =>
        isRunner(member.name) &&
        (member !== via || source.directory !== via.config.runner.servicesDirectory),
    )
    .toSorted((one, other) => roles(one) - roles(other));
  const risks = (options.delete ? targets : []).flatMap((host) => {
    const names = surplusOf(host, source, cluster).join(', ');
    return names === '' ? [] : `--delete stops and removes ${names} on ${host.name}`;
  });
  const asks = risks.length > 0 && !options.yes && !options.dryRun;
  if (asks) await confirmByTyping(session, { word: 'delete', needs: '--delete', risks });
  const steps = [
    ...(asks ? [] : risks.map((title) => ({ title }))),
    ...[...absent]
      .filter(([name]) => isRunner(name))
      .map(([name, why]) => ({ title: `leaves out ${name}: ${why}` })),
    ...(await Promise.all(targets.map((host) => stageOn(host, host.config, source)))).flat(),
    ...targets.flatMap((host) => [
      takeOn(host, host.config, source, options.delete === true),
      ...watch(host, via, cluster),
    ]),
  ];
  return await takeShellSteps(session, steps, options);
};

/** The way back of a major upgrade has the old version's settings on purpose. */
function requireNoUpgrade(cluster: Cluster): void {
  const held = groupsIn(cluster)
    .flatMap(({ runners }) => runners)
    .find(({ services }) =>
      services.some(({ checks }) => checks.some(({ name }) => name === 'upgrade')),
    );
  if (held === undefined) return;
  throw refused(
    `a major upgrade is not finished, and ${held.name} needs its own settings until then`,
    'first type `koi-setup upgrade-postgresql VERSION` with --finish or --go-back',
  );
}

function watch({ name }: Member, via: Member, before: Cluster): readonly Step[] {
  if (!isHeard(before, name, 'runner')) return [];
  const tell = {
    title: `tells ${name} to read them`,
    line: on(via, words('koi-admin', 'reconfigure', name)),
  };
  // These files may be the repair, and koi tries them by itself.
  if (before.maintenance || troubleOn(before, name, CHECKS) !== undefined) return [tell];
  let until: number | undefined;
  const judge = (cluster: Cluster) => {
    const trouble = troubleOn(cluster, name, CHECKS);
    if (trouble !== undefined) {
      throw refused(
        trouble,
        `the hosts after ${name} still have their old services`,
        `\`koi-admin failures ${name}\` shows more: correct the cause, and type the same command again`,
      );
    }
    until ??= performance.now() + WATCHED_FOR;
    return performance.now() < until ? `nothing has failed on ${name} so far` : undefined;
  };
  return [tell, waitFor(via, `watches ${name} for a moment`, judge)];
}
