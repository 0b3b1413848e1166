// Plans the way of services to a host: they are put next to its services directory, checked there, and then moved in.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Config } from '@koi/lib/config/config';
import { refused } from '@koi/lib/terminal/command-failure';
import { stageOf } from '../own-host/stage-services.ts';
import { groupsIn, type Member } from './cluster-survey.ts';
import { ask, type Host, on, words } from './shell-host.ts';
import type { Step } from './shell-steps.ts';

export interface ServiceSource {
  readonly host: Member;
  readonly directory: string;
  readonly services: readonly string[];
}

export async function sourceAt(
  host: Member,
  directory = host.config.runner.servicesDirectory,
): Promise<ServiceSource> {
  return { host, directory, services: await listOn(host, 'list-services', directory) };
}

async function listOn(
  host: Host,
  command: string,
  directory: string,
  skipped: readonly string[] = [],
): Promise<readonly string[]> {
  const { succeeded, out, errors } = await ask(
    host,
    words('koi-setup', command, directory, ...skipped),
  );
  if (!succeeded)
    throw refused(`cannot read the services in ${directory} on ${host.name}\n${errors}`);
  return out.split('\n').filter(Boolean);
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
function skippedOn(name: string, config: Config, { host }: ServiceSource): readonly string[] {
  if (name === host.name) return [];
  const entries = [...config.runner.differs, ...host.config.runner.differs];
  return [...new Set(entries.map((entry) => entry.replace(/\..*/, '')))];
}

/** These steps change nothing that runs. */
export async function stageOn(
  host: Host,
  config: Config,
  from: ServiceSource,
): Promise<readonly Step[]> {
  const { host: source, directory } = from;
  const { name } = host;
  const skipped = skippedOn(name, config, from);
  // A host gets no password of a service that it lacks on purpose. One that only has other settings does need it.
  const lacked = config.runner.mode === 'passive' ? config.runner.differs : [];
  const listed = await listOn(source, 'list-passwords', directory, lacked);
  const passwords = listed.filter((path) => path.startsWith('/'));
  const pack = on(source, words('tar', '-c', '-C', directory, '.'));
  const packPasswords = on(
    source,
    words('tar', '-c', '-h', '-C', '/', '--', ...passwords.map((path) => path.slice(1))),
  );
  return [
    ...(skipped.length === 0
      ? []
      : [{ title: `leaves ${skipped.join(', ')} on ${name} alone, because of runner.differs` }]),
    ...(passwords.length === 0 || name === source.name
      ? []
      : [
          {
            title: `copies ${passwords.join(', ')} to ${name}, unless it is there`,
            line: `${packPasswords} | ${on(host, 'tar -x -p --skip-old-files -C /')}`,
          },
        ]),
    {
      title: `copies the services to ${name}`,
      line: `${pack} | ${on(host, words('koi-setup', 'stage-services', ...skipped))}`,
    },
    {
      title: `checks them on ${name}`,
      line: on(host, words('koi-admin', 'check-config', '--services', stageOf(config))),
    },
  ];
}

export function takeOn(host: Host, config: Config, source: ServiceSource, deletes: boolean): Step {
  const skipped = skippedOn(host.name, config, source);
  const line = words('koi-setup', 'take-services', ...(deletes ? ['--delete'] : []), ...skipped);
  return { title: `puts them in place on ${host.name}`, line: on(host, line), shows: true };
}
