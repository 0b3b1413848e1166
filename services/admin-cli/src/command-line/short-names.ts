// Lets commands take the short name of a host, such as pg-1 for pg-1.example.com, if only one host has it.
import { fullName } from '@koi/lib/base/host-names';
import { Failure } from '@koi/lib/terminal/command-failure';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { UnknownHost } from '../electors/api-failure.ts';
import { clusterOrFailure, hostNamesOf } from '../electors/cluster-hosts.ts';

/**
 * Expands short host names to the cluster's full names. The names stay as typed if no elector answers: the command
 * itself then reports why.
 */
export async function fullNames(session: CommandRun, typed: readonly string[]) {
  const cluster = await clusterOrFailure(session);
  const names = cluster instanceof Failure ? [] : hostNamesOf(cluster);
  return typed.map((name) => fullName(name, names));
}

/**
 * Wraps a command whose arguments are hosts, so that it accepts short names: if the cluster refuses a name as unknown,
 * which changes nothing, the command runs again with the full names. So a full name costs no further request, and a
 * confirmation is asked for again with the name that is really meant.
 */
export function withShortNames(run: Run<never>): Run<never> {
  return async (session, typed, options) => {
    try {
      return await run(session, typed, options);
    } catch (error) {
      if (!(error instanceof UnknownHost)) throw error;
      const names = await fullNames(session, typed);
      if (names.every((name, index) => name === typed[index])) throw error;
      return await run(session, names, options);
    }
  };
}
