// `koi-setup status`: shows the cluster and the verdict of `koi-admin get-cluster --check`, from any machine. It asks
// all remembered hosts at once, so a host that is off causes no delay. It also names unfinished commands.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';
import { printAnswer, printPage } from '@koi/lib/terminal/answer';
import { EXIT, type ExitCode, Failure, unreachable } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import * as v from 'valibot';
import {
  announce,
  findEntrance,
  type Member,
  type ReachOptions,
  whyNoEntrance,
} from '../hosts/cluster-entrance.ts';
import { survey } from '../hosts/cluster-survey.ts';
import { runs } from '../hosts/host-facts.ts';
import type { Executor } from '../hosts/host-work.ts';
import type { ShellResult } from '../hosts/shell-host.ts';
import { SSH } from '../hosts/ssh-executor.ts';
import { collectNotes } from './host-notes.ts';
import {
  type HostNotes,
  type UnfinishedCommand,
  unfinishedCommands,
} from './unfinished-commands.ts';

const VERDICTS = [EXIT.DONE, EXIT.REFUSED, EXIT.UNREACHABLE];

/** One host's output and exit code of `koi-admin get-cluster --check`. */
interface View {
  readonly member: Member;
  readonly said: ShellResult;
  readonly verdict: ExitCode;
}

/** Runs `koi-setup status` over ssh: prints the cluster, and returns its verdict as the exit code. */
export const run: Run<ReachOptions> = (session, _, options) => showStatus(SSH, session, options);

/**
 * Prints the cluster's state, and warns of unfinished commands. Returns the exit code: 0 for READY, 1 for BLOCKED or
 * DOWN, 3 if nobody leads. Throws if no host answers.
 */
export async function showStatus(
  executor: Executor,
  session: CommandRun,
  options: ReachOptions,
): Promise<ExitCode> {
  const { asked, isRemembered } = await askHosts(executor, session, options).catch((error) => {
    if (!(error instanceof Failure) || error.exitCode !== EXIT.REFUSED) throw error;
    // Monitoring takes exit code 1 for a statement about the cluster.
    throw unreachable(error.message, ...error.hints);
  });
  const views = asked.map(async (one) => viewOf(executor, session, await one));
  const view = await Promise.any(views.map(requireLeader)).catch(async () => {
    const all = await Promise.all(views);
    const answer = all.find((one) => typeof one !== 'string');
    if (answer !== undefined) return answer;
    const reasons = all.filter((one) => typeof one === 'string');
    if (isRemembered) throw unreachable(...whyNoEntrance(session, reasons));
    throw unreachable(reasons.join('\n'), 'use --via to name a voting host');
  });
  if (isRemembered) announce(session, view.member);
  const cluster = await executor.cluster(view.member);
  const notes = await collectNotes(executor, session, options, { ...view, cluster });
  const hosts = notes.filter((one) => typeof one !== 'string');
  const unfinished = unfinishedCommands(hosts, cluster);
  printView(session, view.said, unfinished);
  // A host that is off may have the CA too.
  const hasAskedAll = [...view.member.config.electors, ...(cluster?.runners ?? [])].every(
    ({ name }) => hosts.some((host) => host.name === name),
  );
  const warnings = [
    ...notes.flatMap((why) =>
      typeof why === 'string' ? `cannot check for unfinished commands: ${why}` : [],
    ),
    ...unfinished.map(({ text }) => text),
    ...(hasAskedAll ? authorityWarnings(hosts, cluster) : []),
  ];
  for (const text of warnings) session.terminal.err(`warning: ${escapeControlCharacters(text)}\n`);
  return view.verdict;
}

/**
 * Warns if only one host has the CA, or if a witness has it without need. If none has it, the administrator keeps it
 * elsewhere.
 */
function authorityWarnings(
  hosts: readonly HostNotes[],
  cluster: Cluster | undefined,
): readonly string[] {
  const holders = hosts.filter(({ hasAuthority }) => hasAuthority);
  const witnesses = holders.filter(
    ({ name }) => !cluster?.runners.some((one) => one.name === name),
  );
  if (cluster?.leader && holders.length - witnesses.length >= 2)
    return witnesses.map(
      ({ name }) =>
        `the witness ${name} has a copy of the CA that is no longer needed: ` +
        'run `koi-setup renew-certificates` to delete it',
    );
  const [only, second] = holders;
  if (only === undefined || second !== undefined || hosts.length === 1) return [];
  return [
    `only ${only.name} has the CA, so no host could be added if it died: run \`koi-setup renew-certificates\``,
  ];
}

function printView(
  session: CommandRun,
  { out, errors }: ShellResult,
  unfinished: readonly UnfinishedCommand[],
): void {
  if (session.options.output !== 'json') {
    printPage(session, out.trimEnd().split('\n'));
  } else if (out.startsWith('{')) {
    const answer = parseMessage(v.looseObject({}), out, 'the answer of get-cluster');
    printAnswer(session, { ...answer, unfinished }, []);
  } else session.terminal.err(out);
  if (errors !== '') session.terminal.err(`${errors}\n`);
}

async function askHosts(executor: Executor, session: CommandRun, options: ReachOptions) {
  // A survey finds the other hosts, and remembers them.
  if (options.via !== undefined || options.user !== undefined) {
    const { via } = await survey(session, executor, options);
    return { asked: [Promise.resolve(via)], isRemembered: false };
  }
  const { asked, isRemembered } = await findEntrance(session, executor, options);
  return { asked: [...asked.values()], isRemembered };
}

/** Returns a host's view of the cluster, or why it has none. */
async function viewOf(
  executor: Executor,
  { options }: CommandRun,
  member: Member | string,
): Promise<View | string> {
  if (typeof member === 'string') return member;
  // Without an elector, koi-admin needs an administrator's certificate.
  if (member.destination !== '' && !runs(member.facts, 'elector'))
    return `koi-elector is not running on ${member.name}`;
  const said = await executor.status(member, options.output);
  const verdict = VERDICTS.find((code) => code === said.code);
  if (verdict !== undefined && said.out !== '') return { member, said, verdict };
  return `on ${member.name}: ${said.errors}`;
}

async function requireLeader(asked: Promise<View | string>): Promise<View> {
  const view = await asked;
  if (typeof view === 'string' || view.verdict === EXIT.UNREACHABLE) throw new Error('no leader');
  return view;
}
