// The part of `copy-config` for the paths that services name in `same`.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { printAnswer } from '@koi/lib/terminal/answer';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import { line, span } from '@koi/lib/terminal/page';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import {
  compareFiles,
  type FilesComparison,
  type FilesTransfer,
  hasComparedFiles,
  scopesOn,
} from '../hosts/application-files.ts';
import { groupsIn, type Survey } from '../hosts/cluster-survey.ts';
import type { Requester } from '../hosts/host-request.ts';

export type ComparedFiles = FilesTransfer & FilesComparison;

const TONES = { '+': 'good', '-': 'bad' } as const;

/** Returns the names of the services that have the key `same` or systemd units on some host. */
export function applicationsIn(cluster: Cluster): readonly string[] {
  const all = groupsIn(cluster).flatMap(({ runners }) =>
    runners.flatMap(({ services }) => services),
  );
  return [...new Set(all.filter(hasComparedFiles).map(({ name }) => name))];
}

/** Throws if a host cannot survey its files, or if a path cannot be copied. */
async function compareStandby(
  executor: Requester,
  transfer: FilesTransfer,
): Promise<ComparedFiles> {
  const comparison = await compareFiles(executor, transfer);
  if (comparison.obstacles.length === 0) return { ...transfer, ...comparison };
  throw refused(comparison.obstacles.join('\n'));
}

/**
 * Compares each standby of these services with its master. Throws if a service has none. A service whose comparison is
 * refused has a failure in `refusals` instead, so that it does not hold up the others.
 */
export async function compareApplications(
  executor: Requester,
  services: readonly string[],
  { members }: Survey,
  cluster: Cluster,
) {
  const compared: ComparedFiles[] = [];
  const refusals: Failure[] = [];
  for (const service of services) {
    const has = (one: { readonly services: readonly { readonly name: string }[] }) =>
      one.services.some(({ name }) => name === service);
    const group = groupsIn(cluster).find(({ runners }) => runners.some(has));
    const hosts = members.filter(({ name }) =>
      group?.runners.some((one) => one.name === name && has(one)),
    );
    const master = hosts.find(({ name }) => name === group?.master);
    if (master === undefined)
      throw refused(
        `${service} has no master, so there is no host to copy the files from`,
        'run `koi-admin why` to see the cause',
      );
    const { scope } =
      (await scopesOn(executor, master)).find((one) => one.service === service) ?? {};
    if (scope === undefined)
      throw refused(
        `the koi-service.yaml of ${service} on the master ${master.name} has no \`same\` key`,
        'run `koi-setup copy-services` to give all hosts the same settings',
        'if you are upgrading koi, finish that first',
      );
    const transfers = hosts
      .filter((host) => host !== master)
      .map((host) => ({ master, host, service, scope }));
    try {
      compared.push(...(await Promise.all(transfers.map((one) => compareStandby(executor, one)))));
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      refusals.push(refused(`${service} was skipped: ${error.message}`, ...error.hints));
    }
  }
  return { compared, refusals };
}

export function printComparison(
  session: CommandRun,
  { master, host, service, changes, notes }: ComparedFiles,
): void {
  const title = `${service} on ${host.name}`;
  const toneOf = ([sign]: string) => (sign === '+' || sign === '-' ? TONES[sign] : 'plain');
  const page = [
    changes.length === 0
      ? `${title} has the same files as ${master.name}`
      : `${title} differs from ${master.name}, so koi adds (+), replaces (~) and removes (-):`,
    ...changes.map((text) => line(span(`  ${text}`, toneOf(text)))),
    ...notes.map((note) => line(span(`${host.name} ${note}`, 'warning'))),
  ];
  printAnswer(session, { service, host: host.name, changes, notes }, page, 0);
}
