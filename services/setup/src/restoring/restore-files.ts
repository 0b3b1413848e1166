// `koi-setup restore-files`: brings the files that hosts have set aside to the master (R5). A host removes them only
// when the master has each on its disk, so the same command continues after an interruption.
import { randomBytes } from 'node:crypto';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { filesStateOf, tidyPath } from '@koi/lib/services/file-directories';
import { listIn } from '@koi/lib/services/host-inventory';
import { formatBytes } from '@koi/lib/terminal/byte-size';
import { refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { askCatalog } from '../adding/adding-work.ts';
import { withAgent } from '../adding/service-draft.ts';
import {
  isHeard,
  type Member,
  requireLeaderView,
  requireServiceSourceHost,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { countOfFiles, whyIncomplete } from '../hosts/files-services.ts';
import {
  answerFrom,
  answerTo,
  pipeLine,
  type Request,
  type Requester,
  requestLine,
} from '../hosts/host-request.ts';
import {
  type Interpreter,
  printNotes,
  remark,
  type StepOf,
  takeSteps,
} from '../hosts/setup-steps.ts';
import { SSH } from '../hosts/ssh-executor.ts';
import { groupOf, reportedOn } from '../leaving/departure-choice.ts';
import { type Parcel, RestoreAnswer, type RestoreRequest } from './restore-request.ts';

/** `from`: the request whose output this one reads. */
type Work = Readonly<{ kind: 'request'; request: Request; from?: Request }>;

const AGAIN = 'then type the same command again: it continues';

/** Returns the name of the service's master. Throws unless it is promoted, and has all files. */
function requireMaster(service: string, cluster: Cluster | undefined): string {
  if (!cluster?.leader) throw refused('nobody leads', 'wait for the election', AGAIN);
  if (cluster.maintenance)
    throw refused(
      'in maintenance koi does not know the state of its services',
      'type `koi-admin maintenance off`',
      AGAIN,
    );
  const master = groupOf(service, cluster)?.master ?? '';
  const reported = reportedOn(master, service, cluster);
  if (reported?.state !== ServiceState.PROMOTED || !isHeard(cluster, master, 'runner'))
    throw refused(
      `${service} is not promoted on any host`,
      'correct what `koi-admin why` shows',
      AGAIN,
    );
  const lack = whyIncomplete(reported);
  if (lack !== undefined)
    throw refused(`the master ${master} may lack files of ${service}: ${lack}`, AGAIN);
  return master;
}

function interpreterFor(
  executor: Requester,
  { via }: Survey,
  service: string,
  master: string,
): Interpreter<Work> {
  return {
    clock: executor.clock,
    commandOf: ({ from, request }) => (from ? pipeLine(from, request) : requestLine(request)),
    async attempt({ from, request }) {
      if (requireMaster(service, await executor.cluster(via)) !== master)
        throw refused(`${master} is no longer master`, 'type the same command again: it continues');
      const said = await (from ? executor.pipe(from, request) : executor.request(request));
      if (!said.succeeded) return { kind: 'failed', said };
      const { notes } = answerFrom(request.host.name, said, RestoreAnswer);
      return { kind: 'done', notes: [...notes, ...said.errors.split('\n').filter(Boolean)] };
    },
  };
}

function stateOn({ name, config }: Member, service: string): string {
  return filesStateOf(config.cluster, name, service);
}

function requestTo(host: Member, body: RestoreRequest): Request {
  return { host, command: ['restore-files-step'], body, locks: true, limit: 'none' };
}

/** tar does not notice an archive that ends between two files. So they are placed only after the pipe has succeeded. */
function parcelSteps(
  service: string,
  parcel: Parcel,
  host: Member,
  master: Member,
): readonly StepOf<Work>[] {
  const id = `${new Date().toISOString().slice(0, 10)}-from-${host.name}-${randomBytes(4).toString('hex')}`;
  const on = (one: Member, step: 'pack' | 'receive' | 'place' | 'discard') =>
    requestTo(one, { step, state: stateOn(one, service), parcel, id });
  const amount = `${countOfFiles(parcel.files)} (${formatBytes(BigInt(parcel.bytes))})`;
  const common = {
    kind: 'request',
    leaves: `the files are still set aside on ${host.name}`,
  } as const;
  return [
    {
      ...common,
      from: on(host, 'pack'),
      request: on(master, 'receive'),
      title: `copies ${amount} that ${host.name} has set aside`,
    },
    {
      ...common,
      request: on(master, 'place'),
      title: `puts them into ${parcel.directory} on ${master.name}`,
    },
    {
      kind: 'request',
      request: on(host, 'discard'),
      title: `removes them from ${stateOn(host, service)}/aside on ${host.name}`,
    },
  ];
}

async function filesServicesOn(executor: Requester, host: Member) {
  return withAgent((await askCatalog(executor, host, 'files')).services, 'files');
}

/** Restores one service's files. Returns why some hosts may have more. */
async function restoreService(
  session: CommandRun,
  executor: Requester,
  seen: Survey,
  service: string,
  options: SurveyOptions,
): Promise<readonly string[]> {
  const cluster = requireLeaderView(seen);
  const masterName = requireMaster(service, cluster);
  const master = seen.members.find(({ name }) => name === masterName);
  if (master === undefined)
    throw refused(`the master ${masterName} cannot be used: ${seen.absent.get(masterName)}`);
  const own = (await filesServicesOn(executor, master)).find(({ name }) => name === service);
  const directories = listIn(own?.written ?? {}, 'directory').map(tidyPath);
  if (directories.length === 0)
    throw refused(
      `${service} has no directory on ${masterName}`,
      'type `koi-admin check-config` there',
    );
  const interpreter = interpreterFor(executor, seen, service, masterName);
  const take = (...steps: readonly StepOf<Work>[]) =>
    takeSteps(session, interpreter, steps, options);
  const names = groupOf(service, cluster)?.runners.map(({ name }) => name) ?? [];
  for (const host of new Set([
    master,
    ...seen.members.filter(({ name }) => names.includes(name)),
  ])) {
    const ask = (step: 'list' | 'tidy') =>
      answerTo(
        executor,
        requestTo(host, { step, state: stateOn(host, service), directories }),
        RestoreAnswer,
      );
    const { parcels, notes } = await ask('list');
    await take(
      remark(`${service}: ${host.name} has set ${notes.length === 0 ? 'no ' : ''}files aside`),
    );
    // The copies of an interrupted command may take the room that this one needs.
    printNotes(session, options.dryRun ? notes : (await ask('tidy')).notes);
    await take(...parcels.flatMap((parcel) => parcelSteps(service, parcel, host, master)));
    if (!options.dryRun && parcels.length > 0) printNotes(session, (await ask('tidy')).notes);
  }
  return names.flatMap(
    (name) =>
      seen.absent.get(name) ??
      (isHeard(cluster, name, 'runner') ? [] : `the runner of ${name} is not heard`),
  );
}

/** Returns the handler of `restore-files` for an executor. */
export function restoreFilesOn(executor: Requester): Run<SurveyOptions> {
  return async (session, [wanted], options) => {
    const seen = await survey(session, executor, options);
    const all = (await filesServicesOn(executor, requireServiceSourceHost(seen))).map(
      ({ name }) => name,
    );
    if (all.length === 0) throw refused('no service has the agent files');
    if (wanted !== undefined && !all.includes(wanted))
      throw refused(`no service ${wanted} has the agent files`, `these have it: ${all.join(', ')}`);
    const missed: string[] = [];
    for (const service of wanted === undefined ? all : [wanted])
      missed.push(...(await restoreService(session, executor, seen, service, options)));
    if (missed.length > 0)
      throw refused(
        [...new Set(missed)].join('\n'),
        'such a host may have more files: type the same command again when it is a standby',
      );
  };
}

export const run = restoreFilesOn(SSH);
