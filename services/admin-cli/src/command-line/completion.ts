// `koi-admin completion`: prints a shell's completion script, and looks up the names that it offers.
import type { Duration } from '@koi/lib/base/time';
import type { Names } from '@koi/lib/terminal/candidates';
import { readConfig } from '@koi/lib/terminal/config-choice';
import { completionScript } from '@koi/lib/terminal/shell-scripts';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { askCluster } from '../electors/ask-elector.ts';

/** Names that koi-admin can look up. Electors are listed by address; agents and services are those of this host. */
const NAME_KINDS = ['runners', 'nodes', 'electors', 'groups', 'agents', 'services'] as const;

type NameKind = (typeof NAME_KINDS)[number];

/** How long to wait for names from the cluster. It is short, because the user has just pressed Tab. */
const NAMES_MAX: Duration = 1_000;

/** Names without characters that are special in a shell. */
const PLAIN = /^[A-Za-z0-9[][A-Za-z0-9._:/[\]-]*$/;

/** Prints the completion script for a shell, or with --names the names of that kind, one per line. */
export const run: Run<{ names?: NameKind }> = async (session, [shell = ''], { names }) => {
  const { terminal } = session;
  if (names === undefined) terminal.out(completionScript(shell, 'koi-admin'));
  else for (const name of await namesOf(session, names)) terminal.out(`${name}\n`);
};

/**
 * Returns the kind of names that complete an argument's placeholder, such as 'runners' for "runner", or undefined if
 * koi-admin has no names for it.
 */
export function kindOf(placeholder: string): NameKind | undefined {
  return placeholder === 'host:port'
    ? 'electors'
    : NAME_KINDS.find((one) => one === `${placeholder}s`);
}

/**
 * Returns the names that the shell offers for an argument's placeholder. Empty if there are none, or they cannot be
 * read.
 */
export const namesFor: Names = async (session, placeholder) => {
  const kind = kindOf(placeholder);
  return kind === undefined ? [] : await namesOf(session, kind);
};

/** Names of one kind, sorted. Returns an empty list if they cannot be read. */
async function namesOf(session: CommandRun, kind: NameKind): Promise<readonly string[]> {
  // An error message would disturb the command line that the user is typing.
  const found = await findNames(session, kind).catch(() => []);
  return [...new Set(found)].filter((name) => PLAIN.test(name)).sort();
}

async function findNames(session: CommandRun, kind: NameKind): Promise<readonly string[]> {
  if (kind === 'agents') {
    const { agentsOfHost } = await import('../commands/agents.ts');
    return (await agentsOfHost(session)).map(({ name }) => name);
  }
  if (kind === 'electors') {
    // Addresses, as `--elector` expects. The configuration has them even if no elector answers.
    const { electors } = await readConfig(session).catch(() => fetchCluster(session));
    return electors.map(({ address }) => address);
  }
  if (kind === 'services') {
    const { createFolderReader } = await import('@koi/lib/services/services-folder');
    const { servicesDirectory } = (await readConfig(session)).runner;
    const contents = await createFolderReader(servicesDirectory, { warn: () => {} }).read();
    return contents.kind === 'folder' ? contents.services.map(({ name }) => name) : [];
  }
  const { runners, electors, groups } = await fetchCluster(session);
  if (kind === 'groups') return groups.map(({ name }) => name);
  return (kind === 'nodes' ? [...runners, ...electors] : runners).map(({ name }) => name);
}

async function fetchCluster({ terminal, options }: CommandRun) {
  const { cluster } = await askCluster({ terminal, options: { ...options, timeout: NAMES_MAX } });
  return cluster ?? { runners: [], electors: [], groups: [] };
}
