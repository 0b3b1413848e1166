// Collects what unfinished commands have left on the hosts. It takes no lock, since such a command may still run.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { HANDED_BACK, HandBackAnswer, type HandBackRequest } from '@koi/lib/services/hand-back';
import { UPGRADE_FILE, UpgradeFacts } from '@koi/lib/services/major-upgrade';
import { Failure } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import type { Member, ReachOptions } from '../hosts/cluster-entrance.ts';
import { isHeard, survey } from '../hosts/cluster-survey.ts';
import {
  hasPath,
  isReplacingAuthority,
  shareAuthority,
  UNWATCHED,
  unfinishedConfigs,
} from '../hosts/host-facts.ts';
import { answerTo, type Requester } from '../hosts/host-request.ts';
import { ANSWER_MAX } from '../hosts/shell-host.ts';
import type { HostNotes } from './unfinished-commands.ts';

/**
 * Collects what unfinished commands have left on the hosts. Each entry has one host's notes, or the reason why they
 * could not be read. It skips hosts that the cluster does not hear, since each would cost ssh's timeout.
 */
export async function collectNotes(
  executor: Requester,
  session: CommandRun,
  options: ReachOptions,
  { member, cluster }: { readonly member: Member; readonly cluster: Cluster | undefined },
): Promise<readonly (HostNotes | string)[]> {
  const silent = [...member.config.electors, ...(cluster?.runners ?? [])]
    .map(({ name }) => name)
    .filter((name) => name !== member.name && !isHeard(cluster, name));
  // The command has named the cluster already.
  const quiet = { ...session, terminal: { ...session.terminal, err: () => {} } };
  const seen = await survey(quiet, executor, { ...options, dryRun: true }, silent).catch(reasonOf);
  if (typeof seen === 'string') return [seen];
  const notes = seen.members.map((host) => notesOn(executor, host).catch(reasonOf));
  return [...(await Promise.all(notes)), ...seen.absent.values()];
}

function reasonOf(error: unknown): string {
  if (error instanceof Failure) return error.message;
  throw error;
}

async function notesOn(executor: Requester, host: Member): Promise<HostNotes> {
  const { name, facts, config } = host;
  const has = (path: string) => hasPath(facts, path);
  const request = (command: string, body?: HandBackRequest) => ({
    host,
    command: [command],
    body,
    limit: ANSWER_MAX,
  });
  const [handedBack, database] = await Promise.all([
    has(HANDED_BACK)
      ? answerTo(executor, request('hand-back-step', { step: 'list' }), HandBackAnswer)
      : undefined,
    has(UPGRADE_FILE)
      ? answerTo(executor, request('describe-postgresql'), UpgradeFacts)
      : undefined,
  ]);
  return {
    name,
    unfinished: facts.unfinished,
    rebootDue: facts.rebootDue,
    hasAuthority: shareAuthority(facts.authority, facts.trusted),
    isReplacingAuthority: isReplacingAuthority(facts),
    differs: config.runner.differs,
    isUnwatched: has(UNWATCHED),
    configs: unfinishedConfigs(facts),
    services: handedBack?.services ?? [],
    upgrade: database?.upgrade,
  };
}
