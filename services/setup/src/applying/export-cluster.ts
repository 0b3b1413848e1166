// `koi-setup export DIRECTORY`: writes the cluster.yaml and the services of a running cluster, without its secrets.

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { contentIfValid } from '@koi/lib/config/yaml-parser';
import { LOCAL_PREFIX } from '@koi/lib/settings/agent-folders';
import { printAnswer } from '@koi/lib/terminal/answer';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { stringify } from 'yaml';
import { secretsInText } from '../adding/check-privacy.ts';
import { requireOtherDirectory, writeTree } from '../commands/fetch-services.ts';
import {
  type Member,
  requireLeaderView,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import type { Executor } from '../hosts/host-work.ts';
import { SSH } from '../hosts/ssh-executor.ts';
import { differingServices, withoutServices } from '../hosts/tree-changes.ts';
import { contentOf, type HostSettings, settingsOfText } from '../own-host/host-settings.ts';
import type { ServiceTree } from '../own-host/service-tree.ts';
import { spellTimes } from '../own-host/wanted-times.ts';
import { CLUSTER_FILE } from './cluster-file.ts';
import { servicesOf } from './description.ts';
import { masterLast } from './plan.ts';
import { withoutWebhooks } from './withheld-webhooks.ts';

interface ExportOptions extends SurveyOptions {
  readonly yes?: boolean;
}

const HEADER =
  '# Compare the cluster with this directory by `koi-setup diff`, and change it by `koi-setup apply`.\n';

const settingsOn = ({ facts }: Member) => withoutWebhooks(settingsOfText(facts.configText));

const runsServices = ({ runners }: Cluster, { name }: Member) =>
  runners.some((one) => one.name === name);

/** Returns the text of the cluster.yaml. A setting that all hosts share is written once. */
function clusterText({ via, members }: Survey, cluster: Cluster): string {
  const { electors, timing, cluster: name } = via.config;
  const all = members.map(settingsOn);
  const pick = (settings: HostSettings, isShared: boolean) =>
    contentOf(
      Object.fromEntries(
        Object.entries(settings).filter(
          ([key, value]) => all.every((one) => deepEqual(one[key], value)) === isShared,
        ),
      ),
    );
  const rank = (host: Member) => [...electors, host].findIndex((one) => one.name === host.name);
  const entriesOf = (hosts: readonly Member[]) =>
    hosts
      .toSorted((one, other) => rank(one) - rank(other))
      .map((host) => {
        const elector = electors.find((one) => one.name === host.name);
        const address = (
          elector ?? cluster.runners.find((one) => one.name === host.name)
        )?.address.replace(/:42012$/, '');
        const own = {
          ...(elector === undefined && { vote: 'no' }),
          ...pick(settingsOn(host), false),
        };
        return [
          host.name,
          Object.keys(own).length === 0 ? address : { ...(address && { address }), ...own },
        ];
      });
  const runners = members.filter((host) => runsServices(cluster, host));
  const witnesses = members.filter((host) => !runners.includes(host));
  const watched = runners.filter(({ config }) => config.runner.watchdog !== undefined).length;
  const { timing: others, ...shared } = pick(settingsOn(via), true);
  const times = { ...spellTimes(timing), ...Object(others) };
  const content = {
    cluster: name,
    hosts: new Map(entriesOf(runners) as [string, unknown][]),
    ...(witnesses.length > 0 && {
      witnesses: new Map(entriesOf(witnesses) as [string, unknown][]),
    }),
    timing: Object.keys(times).length === 1 ? times.preset : times,
    ...([0, runners.length].includes(watched) && { watchdog: watched === 0 ? 'off' : 'on' }),
    ...shared,
  };
  // This schema keeps every value as it is written.
  return HEADER + stringify(content, { schema: 'failsafe', lineWidth: 0 });
}

/** Returns the services that may contain a secret, each with the reason and the remedy. */
function secretsIn(tree: ServiceTree): ReadonlyMap<string, string> {
  const hidden = Object.entries(tree).flatMap(([path, file]) =>
    file.kind === 'file' && file.isPrivate && file.isExecutable ? path : [],
  );
  const reasons = [...servicesOf(tree).values()].flatMap(
    ({ name, path, agent, text }): [string, string][] => {
      const folders = [path, `agents/${agent.replace(LOCAL_PREFIX, '')}`];
      const script = hidden.find((one) =>
        folders.some((folder) => `${one}/`.startsWith(`${folder}/`)),
      );
      if (script !== undefined)
        return [[name, `only root can read ${script}: if that has no secret, give it mode 755`]];
      if (contentIfValid(text) === undefined)
        return [[name, 'koi cannot read its settings: run `koi-admin check-config` on the host']];
      if (secretsInText(text).credentials.length === 0) return [];
      return [[name, 'its check contains a secret: move the check into a script outside /etc/koi']];
    },
  );
  return new Map(reasons);
}

/** Writes a directory that describes the cluster. It removes nothing there, and asks before it replaces a file. */
export async function exportCluster(
  executor: Executor,
  session: CommandRun,
  written: string,
  options: ExportOptions,
): Promise<undefined> {
  const seen = await survey(session, executor, options);
  const cluster = requireLeaderView(seen);
  if (seen.absent.size > 0)
    throw refused(
      [...seen.absent.values()].join('\n'),
      'the description needs the settings of all hosts: bring that host back, or remove it',
    );
  // The master has the services that are in use, unless it differs from the others on purpose.
  const own = ({ config }: Member) => differingServices(config.runner.differs).length;
  const [source] = masterLast(
    seen.members.filter((host) => runsServices(cluster, host)),
    cluster,
  )
    .toReversed()
    .toSorted((one, other) => own(one) - own(other));
  if (source === undefined) throw refused('no host runs koi-runner');
  const [file, directory] = [resolve(written, CLUSTER_FILE), resolve(written, 'services')];
  requireOtherDirectory(source, directory);
  const [text, tree] = [clusterText(seen, cluster), await executor.download(source)];
  const secrets = secretsIn(tree);
  const say = (step: string) => printAnswer(session, { step, command: null }, [step], 0);
  try {
    if (!options.yes && existsSync(file) && readFileSync(file, 'utf8') !== text)
      await confirmByTyping(session, {
        word: 'replace',
        needs: 'replacing files',
        risks: [`${relative('', file)} would be replaced, with its comments`],
      });
    mkdirSync(resolve(written), { recursive: true });
    await writeTree(
      session,
      withoutServices(tree, [...secrets.keys()]),
      directory,
      source.name,
      options,
    );
    writeFileSync(file, text);
  } catch (error) {
    if (error instanceof Failure || !('syscall' in Object(error))) throw error;
    throw refused(`cannot export into ${written}: ${messageOf(error)}`);
  }
  for (const [name, why] of secrets)
    say(`warning: leaves out ${name}, because ${why}, and export again`);
  say(
    `wrote ${join(written, CLUSTER_FILE)} and the services of ${source.name}: ` +
      `to compare all hosts with them, run \`koi-setup diff ${written}\``,
  );
}

/** Runs `koi-setup export` over ssh. */
export const run: Run<ExportOptions> = (session, [directory = ''], options) =>
  exportCluster(SSH, session, directory, options);
