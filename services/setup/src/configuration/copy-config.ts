// `koi-setup copy-config`: takes the master's configuration files to the other hosts. All hosts check those of a
// database before any takes them. The primary reloads last, so that no standby lacks what its clients already use.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Findings, ServiceNames } from '@koi/lib/services/configuration-copy';
import { printAnswer } from '@koi/lib/terminal/answer';
import { refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import { line, span } from '@koi/lib/terminal/page';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { copyRequests } from '../hosts/application-files.ts';
import {
  groupsIn,
  requireLeaderView,
  requireReach,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { unfinishedConfigs } from '../hosts/host-facts.ts';
import { act } from '../hosts/host-interpreter.ts';
import { hostHeldForUpgrade } from '../hosts/host-readiness.ts';
import {
  answerTo,
  pipeLine,
  type Request,
  type Requester,
  requestLine,
} from '../hosts/host-request.ts';
import type { Action, Executor } from '../hosts/host-work.ts';
import {
  type Interpreter,
  outcomeOf,
  remark,
  type StepOf,
  takeSteps,
} from '../hosts/setup-steps.ts';
import type { Host } from '../hosts/shell-host.ts';
import { lineOf } from '../hosts/shell-lines.ts';
import type { Source } from '../hosts/source-doubts.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import {
  applicationsIn,
  type ComparedFiles,
  compareApplications,
  printComparison,
} from './application-copy.ts';
import {
  compareOn,
  prefixWithHost,
  type Transfer,
  transferRequests,
} from './configuration-work.ts';
import { requireProven, viewAfterSurveys } from './proven-sources.ts';

interface CopyOptions extends SurveyOptions {
  readonly yes?: boolean;
}

type NoteAction = Extract<Action, { kind: 'begin-config' | 'end-config' }>;

type Place = Pick<Transfer, 'host' | 'service'>;

type ConfigurationWork =
  | NoteAction
  | ({ readonly kind: 'take-config' } & Transfer)
  | ({ readonly kind: 'take-files' } & ComparedFiles)
  | Extract<Action, { kind: 'reconfigure' }>
  | ({ readonly kind: 'reload' } & Request);

interface Compared extends Transfer {
  readonly findings: Findings;
}

const UNCHECKED =
  "warning: koi runs no checks in maintenance, so it cannot tell whether the master's present files work";

function sourceOf(one: Transfer | ComparedFiles): Source {
  const { service } = one;
  return 'master' in one
    ? { service, master: one.master.name, kind: 'application' }
    : { service, master: one.primary.name, kind: 'server' };
}

/** The hosts that run a service, and the master among them. */
function placesOf(service: string, cluster: Cluster) {
  const groups = groupsIn(cluster).map(({ master, runners }) => ({
    master,
    runners: runners.filter(({ services }) => services.some(({ name }) => name === service)),
  }));
  return groups.find(({ runners }) => runners.length > 0) ?? { master: '', runners: [] };
}

function servicesOn(executor: Requester, host: Host): Promise<readonly string[]> {
  return answerTo(executor, { host, command: ['list-config'] }, ServiceNames);
}

/** Returns the databases and poolers to copy, and the services with the key `same`. A service can be both. */
async function chooseServices(
  executor: Requester,
  { members }: Survey,
  cluster: Cluster,
  wanted: string | undefined,
) {
  const hosts = members.filter(({ name }) => cluster.runners.some((one) => one.name === name));
  const servers = [
    ...new Set((await Promise.all(hosts.map((host) => servicesOn(executor, host)))).flat()),
  ];
  const applications = applicationsIn(cluster);
  const all = [...new Set([...servers, ...applications])];
  const remedy =
    "to have koi copy an application's files, list them under `same` in its koi-service.yaml";
  if (all.length === 0)
    throw refused('none of the services has configuration files for koi to copy', remedy);
  if (wanted !== undefined && !all.includes(wanted))
    throw refused(
      `there is no service named ${wanted} with configuration files to copy`,
      `choose one of: ${all.join(', ')}`,
      remedy,
    );
  const isChosen = (name: string) => name === (wanted ?? name);
  return { servers: servers.filter(isChosen), applications: applications.filter(isChosen) };
}

/**
 * Returns a transfer for each host with the service, the primary last. Throws if there is no primary, or during a major
 * upgrade.
 */
function transfersOf(service: string, { members }: Survey, cluster: Cluster): readonly Transfer[] {
  const { master, runners } = placesOf(service, cluster);
  const hosts = members.filter(({ name }) => runners.some((one) => one.name === name));
  const primary = hosts.find(({ name }) => name === master);
  if (primary === undefined)
    throw refused(
      `${service} has no primary, so there is no host to copy the files from`,
      'run `koi-admin why` to see the cause',
    );
  if (hostHeldForUpgrade(cluster, service) !== undefined) {
    throw refused(
      'a major upgrade is still in progress',
      'first run `koi-setup upgrade-postgresql VERSION` with --finish or --go-back',
    );
  }
  const others = hosts.filter((host) => host !== primary);
  return [...others, primary].map((host) => ({ primary, host, service }));
}

function toneOf(text: string) {
  if (text.startsWith('-')) return 'bad';
  return text.startsWith('+') ? 'good' : 'plain';
}

function printFindings(session: CommandRun, { primary, host, service, findings }: Compared): void {
  const { differences, notes, lacking } = findings;
  const title = `${service} on ${host.name}`;
  const page = [
    differences.length === 0 &&
      host !== primary &&
      `${title} has the same configuration as ${primary.name}`,
    ...differences.flatMap(({ path, lines }) => [
      `${title}, from ${primary.name}: ${path}`,
      ...lines.map((text) => line(span(`  ${text}`, toneOf(text)))),
    ]),
    ...notes.map((note) => `${title} ${note}`),
    ...prefixWithHost(host, lacking).map((text) => line(span(text, 'warning'))),
  ];
  printAnswer(session, { service, host: host.name, differences, notes, lacking }, page, 0);
}

function stepsOf({ findings, ...transfer }: Compared): readonly StepOf<ConfigurationWork>[] {
  const { primary, host, service } = transfer;
  const take = {
    ...transfer,
    kind: 'take-config',
    options: ['--expect', findings.digest],
    title: `copies the files of ${service} from ${primary.name} to ${host.name}`,
  } as const;
  // Also without a change: an earlier command may have been interrupted before this step.
  const reload = {
    kind: 'reload',
    host,
    command: ['reload-config', service],
    locks: true,
    title: `reloads ${service} on ${host.name}`,
  } as const;
  return findings.differences.length === 0 ? [reload] : [take, reload];
}

/** Returns the steps that copy an application's files, and then let both hosts compare them at once. */
function applicationSteps(
  all: readonly ComparedFiles[],
  via: Host,
): readonly StepOf<ConfigurationWork>[] {
  const names = new Set(all.flatMap(({ master, host }) => [master.name, host.name]));
  return [
    ...all.map((one) => {
      const title = `copies the files of ${one.service} from ${one.master.name} to ${one.host.name}`;
      return { ...one, kind: 'take-files', title } as const;
    }),
    ...[...names].map((name) => {
      const title = `tells ${name} to compare its files again`;
      return { kind: 'reconfigure', host: via, name, title } as const;
    }),
  ];
}

function noteStep(kind: NoteAction['kind'], { host, service }: Place): StepOf<NoteAction> {
  const state = kind === 'begin-config' ? 'has started' : 'is complete';
  return {
    kind,
    host,
    service,
    title: `records on ${host.name} that the copy for ${service} ${state}`,
  };
}

/** Returns the warning that files are replaced on these hosts, or none if there are no hosts. */
function riskOn(places: readonly Place[], reassurance: string): readonly string[] {
  const hosts = [...new Set(places.map(({ host }) => host.name))].join(', ');
  return hosts === '' ? [] : [`This replaces files on ${hosts}. ${reassurance}`];
}

/** Whether the host has the note of an earlier, interrupted copy for this service. */
function hasNote({ members }: Survey, { host, service }: Place): boolean {
  return members.some(
    ({ name, facts }) => name === host.name && unfinishedConfigs(facts).includes(service),
  );
}

/**
 * Returns the interpreter for the steps of `copy-config`. It checks the master again before each copy: the
 * confirmation may have taken hours, and meanwhile the master may have failed or changed.
 */
function interpreterOn(executor: Executor, via: Host): Interpreter<ConfigurationWork> {
  return {
    clock: executor.clock,
    commandOf(work) {
      if (work.kind === 'take-config') return pipeLine(...transferRequests(work.kind, work));
      if (work.kind === 'take-files') return pipeLine(...copyRequests(work));
      return work.kind === 'reload' ? requestLine(work) : lineOf(work);
    },
    async attempt(work) {
      if (work.kind === 'reload') return outcomeOf(await executor.request(work), true);
      if (work.kind !== 'take-config' && work.kind !== 'take-files')
        return await act(executor, work);
      const cluster = await executor.cluster(via);
      if (cluster === undefined || cluster.leader === '')
        return { kind: 'waiting', missing: 'nobody leads' };
      requireProven([sourceOf(work)], cluster);
      const requests =
        work.kind === 'take-files'
          ? copyRequests(work, work.order)
          : transferRequests(work.kind, work);
      return outcomeOf(await executor.pipe(...requests), true);
    },
  };
}

/**
 * Returns the handler of `copy-config` for an executor. It shows how each host's configuration differs from the
 * primary's, asks, copies the files, and reloads the servers.
 */
export function copyConfigOn(executor: Executor): Run<CopyOptions> {
  return async (session, [wanted], options) => {
    const seen = await survey(session, executor, options);
    const cluster = requireLeaderView(seen);
    requireReach(seen);
    const { servers, applications } = await chooseServices(executor, seen, cluster, wanted);
    const transfers = servers.flatMap((service) => transfersOf(service, seen, cluster));
    const compare = async (one: Transfer) => ({ ...one, findings: await compareOn(executor, one) });
    const requireFit = (all: readonly Compared[]) => {
      const obstacles = all.flatMap(({ host, findings }) =>
        prefixWithHost(host, findings.obstacles),
      );
      if (obstacles.length > 0) throw refused(obstacles.join('\n'), 'nothing was changed');
    };
    // A mistake on the primary is reported once, and not for each host.
    const primaries = await Promise.all(
      transfers.filter((one) => one.host === one.primary).map(compare),
    );
    requireFit(primaries);
    const standbys = await Promise.all(
      transfers.filter((one) => one.host !== one.primary).map(compare),
    );
    for (const one of standbys) printFindings(session, one);
    requireFit(standbys);

    const { compared: files, refusals } = await compareApplications(
      executor,
      applications,
      seen,
      cluster,
    );
    for (const one of files) printComparison(session, one);

    const changedServers = standbys.filter(({ findings }) => findings.differences.length > 0);
    const changedFiles = files.filter(({ changes }) => changes.length > 0);
    const changed: readonly Place[] = [...changedServers, ...changedFiles];
    const sources = [...changedServers, ...changedFiles].map(sourceOf);
    const view = options.dryRun ? cluster : await viewAfterSurveys(executor, seen.via, sources);
    requireProven(sources, view, 'nothing was changed');
    const interpreter = interpreterOn(executor, seen.via);
    if (cluster.maintenance && changed.length > 0)
      await takeSteps(session, interpreter, [remark(UNCHECKED)], options);
    if (changed.length > 0 && !options.yes && !options.dryRun) {
      const risks = [
        ...riskOn(
          changedServers,
          'The previous version of each file is kept next to it, as .NAME.koi-former.',
        ),
        ...riskOn(
          changedFiles,
          "Each host saves the application's previous files in /var/lib/koi-former.",
        ),
      ];
      await confirmByTyping(session, { word: 'copy', needs: 'copy-config', risks });
      requireProven(sources, await executor.cluster(seen.via), 'nothing was changed');
    }
    const absent = [...seen.absent].filter(([name]) =>
      cluster.runners.some((one) => one.name === name),
    );
    const all = [...standbys, ...primaries];
    const noted = [...all, ...files].filter((one) => changed.includes(one) || hasNote(seen, one));
    const steps = [
      ...changed.map((one) => noteStep('begin-config', one)),
      ...all.flatMap(stepsOf),
      ...applicationSteps(changedFiles, seen.via),
      ...noted.map((one) => noteStep('end-config', one)),
      ...absent.map(([name, why]) =>
        remark(`skips ${name}, so run the command again later: ${why}`),
      ),
    ];
    await takeSteps(session, interpreter, steps, options);
    if (refusals.length === 0) return undefined;
    throw refused(
      refusals.map(({ message }) => message).join('\n'),
      ...new Set(refusals.flatMap(({ hints }) => hints)),
    );
  };
}

/** Runs `koi-setup copy-config` over ssh: copies the primary's configuration files to the other hosts, and reloads. */
export const run: Run<CopyOptions> = (session, args, options) =>
  copyConfigOn(sshWith(options))(session, args, options);
