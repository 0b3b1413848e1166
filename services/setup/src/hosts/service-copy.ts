// Plans the copy of services and their local agents to a host: they are staged next to its directories, checked there,
// and then moved in.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Config } from '@koi/lib/config/config';
import { serviceEntriesIn } from '@koi/lib/config/intended-differences';
import { refused } from '@koi/lib/terminal/command-failure';
import { agentStagingDirectory, serviceStagingDirectory } from '../own-host/staging.ts';
import { groupsIn, type Member } from './cluster-survey.ts';
import type { Executor, Step } from './host-work.ts';
import { remark } from './setup-steps.ts';
import type { Host } from './shell-host.ts';
import { differingServices } from './tree-changes.ts';

/** A directory of services on a host, from which they are copied. */
export interface ServiceSource {
  readonly host: Member;
  readonly directory: string;
  readonly services: readonly string[];
  /** The user's directory from which they were uploaded. Absent: they are the host's own. */
  readonly origin?: string;
  /** Only for `apply`: the services that it lacks, and that all hosts keep. Its own host is then no model. */
  readonly kept?: readonly string[];
}

/** A planned copy of services to one host. */
export interface ServiceCopy {
  readonly host: Host;
  readonly config: Config;
  readonly source: ServiceSource;
  readonly passwords: readonly string[];
  /** The directories of the local agents that the copied services name. */
  readonly agents: readonly string[];
}

/**
 * Lists the services in a host's directory, and returns them as the source of a copy. Throws if the directory is within
 * koi's staging directory.
 */
export async function sourceAt(
  executor: Executor,
  host: Member,
  directory = host.config.runner.servicesDirectory,
): Promise<ServiceSource> {
  const stage = serviceStagingDirectory(host.config);
  if (`${directory}/`.startsWith(`${stage}/`))
    throw refused(
      `${stage} cannot be the source, because koi uses it as a temporary directory for the copy`,
      'rename your directory',
    );
  return { host, directory, services: await executor.services(host, directory) };
}

/**
 * Asks the source which password files and local agents `host` needs with the services, and returns the planned copy.
 * `config`: that of `host`.
 */
export async function surveyCopy(
  executor: Executor,
  host: Host,
  config: Config,
  source: ServiceSource,
): Promise<ServiceCopy> {
  // A host gets no password of a service that it lacks on purpose. One that only has other settings does need it.
  const lacked = config.runner.mode === 'passive' ? serviceEntriesIn(config.runner.differs) : [];
  const passwords = await executor.passwords(source.host, source.directory, lacked);
  const skipped = skippedOn(host.name, config, source);
  const agents = await executor.agents(source.host, source.directory, skipped);
  return { host, config, source, passwords, agents };
}

/** The services that a host has by its last report, and would lose by a copy with --delete. */
export function surplusOf(
  host: Member,
  source: ServiceSource,
  cluster: Cluster,
): readonly string[] {
  const kept = [...source.services, ...skippedOn(host.name, host.config, source)];
  return groupsIn(cluster)
    .flatMap(({ runners }) => runners.find(({ name }) => name === host.name)?.services ?? [])
    .map(({ name }) => name)
    .filter((name) => !kept.includes(name));
}

/** The services in which one of the two hosts differs on purpose. */
function differingOn(name: string, config: Config, { host, origin, kept }: ServiceSource) {
  if (name === host.name && origin === undefined) return [];
  return differingServices([...config.runner.differs, ...(kept ? [] : host.config.runner.differs)]);
}

/** The services that a copy leaves as they are on a host. */
export function skippedOn(name: string, config: Config, source: ServiceSource): readonly string[] {
  return [...differingOn(name, config, source), ...(source.kept ?? [])];
}

/**
 * Returns the steps that copy services and agents into a host's staging directories, copy missing passwords, and check
 * the result. They change nothing that runs.
 */
export function stagingSteps(copy: ServiceCopy): readonly Step[] {
  const { host, config, source, passwords, agents } = copy;
  const { host: from, directory, origin } = source;
  const { name } = host;
  const skipped = skippedOn(name, config, source);
  const stage = serviceStagingDirectory(config);
  const copyPasswords: Step = {
    kind: 'copy-passwords',
    host,
    from,
    files: passwords,
    title: `copies ${passwords.join(', ')} to ${name} if missing there`,
  };
  const stageAgents = {
    kind: 'stage-agents',
    host,
    from,
    folders: agents,
    stage: agentStagingDirectory(config),
    title: `copies ${origin === undefined ? agents.join(', ') : 'the local agents'} to ${name}`,
  } as const;
  const hasAgents = agents.length > 0;
  const differing = differingOn(name, config, source);
  return [
    ...(differing.length === 0
      ? []
      : [remark(`leaves ${differing.join(', ')} unchanged on ${name}, because of runner.differs`)]),
    ...(passwords.length === 0 || name === from.name ? [] : [copyPasswords]),
    ...(hasAgents ? [stageAgents] : []),
    {
      kind: 'stage-services',
      host,
      from,
      directory,
      skipped,
      stage,
      title: `copies the services to ${name}`,
    },
    {
      kind: 'check-services',
      host,
      stage,
      agents: hasAgents ? stageAgents.stage : undefined,
      title: `checks the services on ${name}`,
      leaves: `${stage} is only a copy: correct the files in ${origin ?? `${directory} on ${from.name}`}`,
    },
  ];
}

/**
 * Returns the steps that move the staged agents and services into place on a host. The agents come first: a new service
 * would not start without its agent. `deletes`: also remove the services that the source lacks.
 */
export function activationSteps(copy: ServiceCopy, deletes: boolean): readonly Step[] {
  const { host, config, source, agents } = copy;
  const skipped = skippedOn(host.name, config, source);
  const takeAgents: Step = {
    kind: 'take-agents',
    host,
    title: `installs the agents on ${host.name}`,
  };
  const title = `installs the services on ${host.name}`;
  return [
    ...(agents.length === 0 ? [] : [takeAgents]),
    { kind: 'take-services', host, skipped, deletes, title },
  ];
}
