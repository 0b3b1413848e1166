// Plans the way of services to a host: they are put next to its services directory, checked there, and then moved in.
import type { Config } from '@koi/lib/config/config';
import { refused } from '@koi/lib/terminal/command-failure';
import { stageOf } from '../own-host/stage-services.ts';
import type { Member } from './cluster-survey.ts';
import type { Step } from './setup-steps.ts';
import { ask, type Host, words } from './shell-host.ts';

export interface ServiceSource {
  readonly host: Member;
  readonly directory: string;
  /** The files outside of it that have passwords, which are the same on all hosts. */
  readonly passwords: readonly string[];
}

export async function sourceAt(
  host: Member,
  directory = host.config.runner.servicesDirectory,
): Promise<ServiceSource> {
  const { succeeded, out, errors } = await ask(
    host,
    words('koi-setup', 'list-passwords', directory),
  );
  if (!succeeded)
    throw refused(`cannot read the services in ${directory} on ${host.name}\n${errors}`);
  return { host, directory, passwords: out.split('\n').filter((path) => path.startsWith('/')) };
}

/** The services in which one of the two hosts differs on purpose. */
function skippedBetween(...configs: readonly Config[]): readonly string[] {
  return [
    ...new Set(
      configs.flatMap(({ runner }) => runner.differs.map((entry) => entry.replace(/\..*/, ''))),
    ),
  ];
}

/** These steps change nothing that runs. */
export function stageOn(
  host: Host,
  config: Config,
  { host: source, directory, passwords }: ServiceSource,
): readonly Step[] {
  const { name } = host;
  const skipped = name === source.name ? [] : skippedBetween(config, source.config);
  const pack = source.run(words('tar', '-c', '-C', directory, '.'));
  const packPasswords = source.run(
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
            line: `${packPasswords} | ${host.run('tar -x -p --skip-old-files -C /')}`,
          },
        ]),
    {
      title: `copies the services to ${name}`,
      line: `${pack} | ${host.run(words('koi-setup', 'stage-services', ...skipped))}`,
    },
    {
      title: `checks them on ${name}`,
      line: host.run(words('koi-admin', 'check-config', '--services', stageOf(config))),
    },
  ];
}

export function takeOn(host: Host, config: Config, source: ServiceSource, deletes: boolean): Step {
  const skipped = host.name === source.host.name ? [] : skippedBetween(config, source.host.config);
  const line = words('koi-setup', 'take-services', ...(deletes ? ['--delete'] : []), ...skipped);
  return { title: `puts them in place on ${host.name}`, line: host.run(line), shows: true };
}
