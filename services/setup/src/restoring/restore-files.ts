// `koi-setup restore-files`: brings the files that hosts have set aside to the master (R5). A host removes a file only
// when the master has it on its disk, so the same command continues after an interruption.
import { messageOf } from '@koi/lib/base/caught-error';
import { tidyPath } from '@koi/lib/services/file-directories';
import { listIn } from '@koi/lib/services/host-inventory';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { askCatalog } from '../adding/adding-work.ts';
import { withAgent } from '../adding/service-draft.ts';
import {
  isHeard,
  type Member,
  requireLeaderView,
  requireServiceSourceHost,
  type Survey,
  survey,
} from '../hosts/cluster-survey.ts';
import type { Requester } from '../hosts/host-request.ts';
import { printNotes } from '../hosts/setup-steps.ts';
import { SSH } from '../hosts/ssh-executor.ts';
import { groupOf } from '../leaving/departure-choice.ts';
import {
  copyStep,
  dismissSteps,
  type Find,
  mergeSteps,
  type RestoreOptions,
  transfersOf,
} from './restore-plan.ts';
import { reportFinds, reportLeftovers } from './restore-report.ts';
import { ServiceRestore } from './service-restore.ts';
import { EXPIRY } from './shelves.ts';

async function filesServicesOn(executor: Requester, host: Member) {
  return withAgent((await askCatalog(executor, host, 'files')).services, 'files');
}

async function directoriesOf(
  executor: Requester,
  { service, master }: ServiceRestore,
): Promise<string[]> {
  const own = (await filesServicesOn(executor, master)).find(({ name }) => name === service);
  const directories = listIn(own?.written ?? {}, 'directory').map(tidyPath);
  if (directories.length > 0) return directories;
  throw refused(
    `${service} has no directory on ${master.name}`,
    'run `koi-admin check-config` there',
  );
}

async function dismiss(
  session: CommandRun,
  restore: ServiceRestore,
  finds: readonly Find[],
  { yes, dryRun }: RestoreOptions,
): Promise<void> {
  const steps = finds.flatMap((find) => dismissSteps(restore, find));
  if (steps.length === 0) return;
  if (!yes && !dryRun) {
    const risks = [`These files will not be restored, and ${EXPIRY}.`];
    await confirmByTyping(session, { word: 'dismiss', needs: '--dismiss', risks });
  }
  await restore.take(steps);
  if (!dryRun) await restore.say(`the files are no longer set aside, and ${EXPIRY}`);
}

/** Copies all parcels before it changes a live file, so that one question covers all replacements. */
async function restoreParcels(
  session: CommandRun,
  restore: ServiceRestore,
  finds: readonly Find[],
  { replace, yes, dryRun }: RestoreOptions,
): Promise<void> {
  const transfers = transfersOf(finds);
  await restore.take(transfers.map((transfer) => copyStep(restore, transfer)));
  let isOffered = false;
  for (const { host, parcel, id } of replace && !dryRun ? transfers : []) {
    const { notes } = await restore.ask(restore.master, { step: 'compare', parcel, id });
    if (notes.length === 0) continue;
    isOffered = true;
    await restore.say(`these live files differ from the versions on ${host.name}:`, notes);
  }
  if (isOffered && !yes) {
    const risks = [
      `The live versions move to ${restore.stateOn(restore.master)}/kept, and ${EXPIRY}.`,
    ];
    await confirmByTyping(session, { word: 'replace', needs: '--replace', risks });
  }
  await restore.take(transfers.flatMap((transfer) => mergeSteps(restore, transfer)));
}

/** Restores one service's files. Returns why some hosts may have more. */
async function restoreService(
  session: CommandRun,
  executor: Requester,
  seen: Survey,
  service: string,
  options: RestoreOptions,
): Promise<readonly string[]> {
  const { from, dryRun } = options;
  const restore = new ServiceRestore(session, executor, seen, service, options);
  const directories = await directoriesOf(executor, restore);
  const cluster = requireLeaderView(seen);
  const names = (groupOf(service, cluster)?.runners ?? [])
    .map(({ name }) => name)
    .filter((name) => from === undefined || name === from.host);
  const hosts = new Set([
    restore.master,
    ...seen.members.filter(({ name }) => names.includes(name)),
  ]);
  const selection = from
    ? tidyPath(from.directory)
    : options.all || options.dismiss
      ? 'all'
      : 'last';
  const finds: Find[] = [];
  for (const host of hosts) {
    const answer = await restore.ask(host, { step: 'survey', directories, selection });
    if (from === undefined || host.name === from.host) finds.push({ ...answer, host });
  }
  if (from && finds.every(({ parcels }) => parcels.length === 0))
    throw refused(
      seen.absent.get(from.host) ?? `${from.host} has no files of ${service} in ${from.directory}`,
      `run \`koi-setup restore-files ${service} --dry-run\` to list the places that contain files`,
    );
  await reportFinds(restore, finds, options);
  const tidy = async (host: Member) => {
    if (!dryRun)
      printNotes(session, (await restore.ask(host, { step: 'tidy', directories })).notes);
  };
  // The copies of an interrupted command may take the room that this one needs.
  for (const host of hosts) await tidy(host);
  if (options.dismiss) await dismiss(session, restore, finds, options);
  else {
    await restoreParcels(session, restore, finds, options).catch(async (error: unknown) => {
      await tidy(restore.master).catch((cause: unknown) =>
        printNotes(session, [
          `copies may remain on ${restore.master.name} until you run this command again: ${messageOf(cause)}`,
        ]),
      );
      throw error;
    });
    await tidy(restore.master);
    await reportLeftovers(restore, finds, options);
  }
  return names.flatMap(
    (name) =>
      seen.absent.get(name) ??
      (isHeard(cluster, name, 'runner') ? [] : `koi-runner on ${name} is not responding`),
  );
}

/** Returns the handler of `restore-files` for an executor. */
export function restoreFilesOn(executor: Requester): Run<RestoreOptions> {
  return async (session, [wanted], options) => {
    const seen = await survey(session, executor, options);
    const all = (await filesServicesOn(executor, requireServiceSourceHost(seen))).map(
      ({ name }) => name,
    );
    if (all.length === 0) throw refused('no service uses the files agent');
    if (wanted !== undefined && !all.includes(wanted))
      throw refused(
        `there is no service named ${wanted} that uses the files agent`,
        `these services use it: ${all.join(', ')}`,
      );
    if (options.from && wanted === undefined && all.length > 1)
      throw misused(
        '--from needs the name of a service',
        `these services use the files agent: ${all.join(', ')}`,
      );
    const missed: string[] = [];
    for (const service of wanted === undefined ? all : [wanted])
      missed.push(...(await restoreService(session, executor, seen, service, options)));
    if (missed.length > 0)
      throw refused(
        [...new Set(missed)].join('\n'),
        'such a host may have more files to restore: run the same command again when it is a standby',
      );
  };
}

export const run = restoreFilesOn(SSH);
