// Finds the words with which a shell can complete a command line.
import type { Argument, Option } from 'commander';
import { type KoiCommand, readWords } from './koi-command.ts';
import type { CommandRun, Terminal } from './terminal.ts';

/** Looks up the names that fit a placeholder, such as `runner`. `values`: the options that are typed already. */
export type Names = (
  session: CommandRun,
  placeholder: string,
  values: Readonly<Record<string, string>>,
) => Promise<readonly string[]>;

interface Candidate {
  readonly word: string;
  readonly summary?: string;
}

/** The candidate that tells the shell's script to complete file names. */
const FILES = '/';

/**
 * Prints the shell completions for the last typed word, one per line, each with a tab and a summary. The shell's script
 * picks those that match the typed letters. `names` looks up the names of runners, nodes and so on.
 */
export async function printCandidates(
  program: KoiCommand,
  typed: readonly string[],
  terminal: Terminal,
  names: Names = async () => [],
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
        : await valuesOf(wanted, (placeholder) => names(session, placeholder, words.values));
  for (const { word, summary } of candidates) {
    const before = words.open === undefined || word === FILES ? '' : begun;
    terminal.out(`${before}${word}${summary === undefined ? '' : `\t${summary}`}\n`);
  }
}

type Words = ReturnType<typeof readWords>;

function optionsOf(command: KoiCommand): readonly Candidate[] {
  const options = command.createHelp().visibleOptions(command);
  return options.map(({ long = '', description }) => ({ word: long, summary: description }));
}

/** The commands that can follow: those of a group, or all and `help`. */
function commandsAt({ command, operands }: Words): readonly Candidate[] {
  const visible = command
    .createHelp()
    .visibleCommands(command)
    .filter((one) => one.name() !== 'help');
  const commands = visible.flatMap((one) =>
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

/** The values of an argument or an option: its choices, or the names that fit its placeholder. */
async function valuesOf(
  wanted: Argument | Option,
  ask: (placeholder: string) => Promise<readonly string[]>,
): Promise<readonly Candidate[]> {
  const placeholder = 'flags' in wanted ? /<(.*)>/.exec(wanted.flags)?.[1] : wanted.name();
  if (placeholder === 'file' || placeholder === 'directory') return [{ word: FILES }];
  const words = wanted.argChoices ?? (await ask(placeholder ?? ''));
  return words.map((word) => ({ word }));
}
