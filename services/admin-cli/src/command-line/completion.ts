// `koi-admin completion`: prints the completion scripts for bash, zsh and fish. The scripts get all candidates from
// koi-admin, and never evaluate typed or received text.
import type { Duration } from '@koi/lib/base/time';
import type { Argument, Option } from 'commander';
import { askCluster } from '../electors/ask-elector.ts';
import { readConfig } from '../electors/find-elector.ts';
import type { CommandRun, Run, Terminal } from '../terminal/terminal.ts';
import { type AdminCommand, readWords } from './admin-command.ts';

/** Names that koi-admin can look up. Electors are listed by address; agents and services are those of this host. */
const NAME_KINDS = ['runners', 'nodes', 'electors', 'groups', 'agents', 'services'] as const;

type NameKind = (typeof NAME_KINDS)[number];

interface Candidate {
  readonly word: string;
  readonly summary?: string;
}

/** The candidate that tells the shell's script to complete file names. */
const FILES = '/';

/** How long to wait for names from the cluster. It is short, because the user has just pressed Tab. */
const NAMES_MAX: Duration = 1_000;

/** Names without characters that are special in a shell. */
const PLAIN = /^[A-Za-z0-9[][A-Za-z0-9._:[\]-]*$/;

export const run: Run<{ names?: NameKind }> = async (session, [shell = ''], { names }) => {
  const { terminal } = session;
  if (names === undefined) terminal.out(SCRIPTS[shell] ?? '');
  else for (const name of await namesOf(session, names)) terminal.out(`${name}\n`);
};

/**
 * Prints the candidates for the last word, one per line, each with a tab and a summary. The shell's script picks those
 * that match the typed letters. `names`: looks up the names of runners, nodes and so on.
 */
export async function printCandidates(
  program: AdminCommand,
  typed: readonly string[],
  terminal: Terminal,
  names = namesOf,
): Promise<void> {
  const last = typed.at(-1) ?? '';
  // --output=j
  const [begun = '', option = ''] = /^(--[^=]+)=/.exec(last) ?? [];
  const words = readWords(program, [...typed.slice(0, -1), ...(option === '' ? [] : [option])]);
  const { config, elector } = words.values;
  const session: CommandRun = { terminal, options: { config, elector, output: 'text' } };
  const wanted = words.open ?? argumentAt(words);
  const candidates =
    words.open === undefined && last.startsWith('-')
      ? optionsOf(words.command)
      : wanted === undefined
        ? commandsAt(words)
        : await valuesOf(wanted, (kind) => names(session, kind));
  for (const { word, summary } of candidates) {
    const before = words.open === undefined || word === FILES ? '' : begun;
    terminal.out(`${before}${word}${summary === undefined ? '' : `\t${summary}`}\n`);
  }
}

type Words = ReturnType<typeof readWords>;

function optionsOf(command: AdminCommand): readonly Candidate[] {
  const options = command.createHelp().visibleOptions(command);
  return options.map(({ long = '', description }) => ({ word: long, summary: description }));
}

/** The commands that can follow: those of a group, or all and `help`. */
function commandsAt({ command, operands }: Words): readonly Candidate[] {
  const commands = command.commands.flatMap((one) =>
    [one.name(), ...one.aliases()].map((word) => ({ word, summary: one.description() })),
  );
  if (operands.length > 0) return operands.join() === 'help' ? commands : [];
  const help = { word: 'help', summary: 'show the help of a command' };
  return command.parent === null ? [...commands, help] : commands;
}

function argumentAt({ command, operands }: Words): Argument | undefined {
  const { registeredArguments: wanted } = command;
  return wanted[operands.length] ?? wanted.findLast(({ variadic }) => variadic);
}

/** The values of an argument or an option: its choices, or names of the kind that its placeholder names. */
async function valuesOf(
  wanted: Argument | Option,
  ask: (kind: NameKind) => Promise<readonly string[]>,
): Promise<readonly Candidate[]> {
  const placeholder = 'flags' in wanted ? /<(.*)>/.exec(wanted.flags)?.[1] : wanted.name();
  if (placeholder === 'file' || placeholder === 'directory') return [{ word: FILES }];
  const kind =
    placeholder === 'host:port' ? 'electors' : NAME_KINDS.find((one) => one === `${placeholder}s`);
  const words = wanted.argChoices ?? (kind === undefined ? [] : await ask(kind));
  return words.map((word) => ({ word }));
}

/** Names of one kind, sorted. Returns an empty list if they cannot be read. */
async function namesOf(session: CommandRun, kind: NameKind): Promise<readonly string[]> {
  // An error message would disturb the command line that the user is typing.
  const found = await findNames(session, kind).catch(() => []);
  return [...new Set(found)].filter((name) => PLAIN.test(name)).sort();
}

async function findNames(session: CommandRun, kind: NameKind): Promise<readonly string[]> {
  if (kind === 'agents') {
    const { agentNames, findAgentsFolder } = await import('@koi/lib/settings/agent-file');
    return await agentNames(findAgentsFolder());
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

const BASH = `# bash completion of koi-admin, made by: koi-admin completion bash

_koi_admin() {
  local -a words=()
  local word glue='' cut
  # bash also splits words at = and :, so join the parts again.
  for word in "\${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
    if [[ \${#words[@]} -gt 0 && ( -n $glue || $word == [=:]* ) ]]; then
      words[-1]+=$word
    else
      words+=("$word")
    fi
    glue=''
    if [[ $word == *[=:] ]]; then glue=yes; fi
  done
  # bash replaces only the last part of such a word.
  if [[ $word == [=:] ]]; then word=''; fi
  cut=\${words[-1]%"$word"}
  COMPREPLY=()
  while IFS=$'\\t' read -r word _; do
    if [[ $word == / ]]; then
      # Let bash complete file names: it handles quotes and tildes.
      compopt -o default
    elif [[ $word == "\${words[-1]}"* ]]; then
      COMPREPLY+=("\${word#"$cut"}")
    fi
  done < <("\${words[0]/#\\~\\//$HOME/}" completion --words "\${words[@]:1}" 2>/dev/null </dev/null)
}

complete -F _koi_admin koi-admin
`;

const ZSH = `#compdef koi-admin
# zsh completion of koi-admin, made by: koi-admin completion zsh

_koi-admin() {
  local -a candidates typed=("\${(@Q)words[2,CURRENT-1]}" "\${(Q)PREFIX}")
  candidates=(\${(f)"$(\${(Q)words[1]} completion --words "\${typed[@]}" 2>/dev/null </dev/null)"})
  if [[ $candidates[1] == / ]]; then
    compset -P '--*='
    _files
  else
    # zsh expects a colon between a word and its summary.
    candidates=("\${(@)candidates//:/\\\\:}")
    candidates=("\${(@)candidates/$'\\t'/:}")
    _describe -t values value candidates
  fi
}

if [[ $funcstack[1] == _koi-admin ]]; then
  _koi-admin "$@"
else
  compdef _koi-admin koi-admin
fi
`;

const FISH = `# fish completion of koi-admin, made by: koi-admin completion fish

function __koi_admin_candidates
    set -l words (commandline -opc)
    set -l last (commandline -ct)
    set -l candidates ($words[1] completion --words $words[2..-1] "$last" 2>/dev/null </dev/null)
    if test "$candidates" = /
        # Complete file names, as fish does for unknown commands.
        complete -C "__fish_command_without_completions $last"
    else
        string join -- \\n $candidates
    end
end

complete -c koi-admin -f -a '(__koi_admin_candidates)'
`;

const SCRIPTS: Readonly<Record<string, string>> = { bash: BASH, zsh: ZSH, fish: FISH };
