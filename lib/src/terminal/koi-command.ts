// A command of koi-admin or koi-setup: one of the commander library, whose code is loaded only when it runs.
import { Command, Option } from 'commander';
import { versionText } from '../base/version.ts';
import { describeFailure, misused } from './command-failure.ts';
import type { Run, Terminal } from './terminal.ts';

/** The options of every command. */
export const GENERAL_OPTIONS: readonly Option[] = [
  new Option('--config <file>', 'configuration file (default: $KOI_CONFIG, or /etc/koi/koi.yaml)'),
  new Option('-o, --output <format>', 'output format: wide adds columns, json prints proto3 JSON')
    .choices(['text', 'wide', 'json'])
    .default('text'),
];

export type Load = () => Promise<{ readonly run: Run<never> }>;

/**
 * A commander command whose code is loaded on demand. Its arguments and options' values are named after what they take,
 * like `<runner>` or `<file>`: shells complete them by that name.
 */
export class KoiCommand extends Command {
  declare readonly commands: readonly KoiCommand[];
  /** Imports the command's code. Undefined: the command is a group of others, like `pki`. */
  load: Load | undefined;

  override createCommand(name?: string): KoiCommand {
    return new KoiCommand(name);
  }

  /** Makes this command a whole program. Commands that are added afterwards inherit the settings. */
  printsTo(terminal: Terminal): this {
    return this.version(versionText(terminal.outIsTerminal))
      .enablePositionalOptions()
      .exitOverride()
      .configureOutput({
        writeOut: (text) => terminal.out(text),
        writeErr: (text) => terminal.err(text),
        outputError: (text, write) => write(describeUsage(text, this.name())),
        getOutHasColors: () => terminal.colour,
        getErrHasColors: () => false,
      });
  }

  /** Adds a text to the help, below the options. */
  details(text: string): this {
    return this.addHelpText('after', text);
  }

  /** Adds examples to the help, without the program's name. */
  examples(...lines: readonly string[]): this {
    const shown = lines.map((line) => `  $ ${programOf(this).name()} ${line}`);
    return this.addHelpText('after', ['', 'Examples:', ...shown].join('\n'));
  }

  addOptions(options: readonly Option[]): this {
    for (const option of options) this.addOption(option);
    return this;
  }

  /** Sets the function that loads the command's code, and adds the general options. It ends a command's description. */
  runs(load: Load): void {
    this.addOptions(GENERAL_OPTIONS).load = load;
  }
}

function programOf(command: Command): Command {
  return command.parent === null ? command : programOf(command.parent);
}

/** Rewords commander's error message. Its suggestion becomes a hint. */
function describeUsage(text: string, program: string): string {
  const [complaint = '', suggestion = ''] = text
    .trim()
    .replace(/^error: /, '')
    .replace(/^option '.*?(--[\w-]+) .*?' argument '(.*)' is invalid\. /s, '$1 $2: ')
    .split('\n');
  const hint =
    suggestion.replace(/^\((.*)\)$/, '$1') || `run \`${program} --help\` to list the commands`;
  return describeFailure(misused(complaint, hint), program);
}

/**
 * Splits a command line, even if it is unfinished or wrong. `places`: the positions of the command's name. `operands`:
 * its arguments. `values`: the options' values by name. `open`: the last option, if its value is still missing.
 */
export function readWords(program: KoiCommand, args: readonly string[]) {
  let command = program;
  const places: number[] = [];
  const operands: string[] = [];
  const values: Record<string, string> = {};
  let open: Option | undefined;
  for (const [place, word] of args.entries()) {
    if (open !== undefined) {
      values[open.name()] = word;
      open = undefined;
    } else if (word.startsWith('-')) {
      const [, flag = word, value] = /^(--[^=]+)=(.*)$/s.exec(word) ?? [];
      const option = optionsOf(command).find(({ short, long }) => flag === short || flag === long);
      if (option?.required !== true) continue;
      if (value === undefined) open = option;
      else values[option.name()] = value;
    } else {
      const named = (one: KoiCommand) => one.name() === word || one.aliases().includes(word);
      const next = operands.length === 0 ? command.commands.find(named) : undefined;
      if (next === undefined) operands.push(word);
      else {
        command = next;
        places.push(place);
      }
    }
  }
  return { command, places, operands, values, open };
}

/** The options of a command. For a group, also those of its commands, because they can precede the command's name. */
function optionsOf(command: KoiCommand): readonly Option[] {
  return [...command.options, ...command.commands.flatMap(optionsOf)];
}
