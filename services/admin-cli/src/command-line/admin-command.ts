// A command of koi-admin: one of the commander library, whose code is loaded only when it runs.
import { Command, Option } from 'commander';
import type { Change } from '../changes/change-goal.ts';
import type { ChangeOptions } from '../changes/request-change.ts';
import { readElector, readTimeout } from '../terminal/option-values.ts';
import type { Run } from '../terminal/terminal.ts';

/** The options of every command. */
export const GENERAL_OPTIONS: readonly Option[] = [
  new Option('--config <file>', 'configuration file (default: $KOI_CONFIG, or /etc/koi/koi.yaml)'),
  new Option('-o, --output <format>', 'wide has more columns, json is proto3 JSON')
    .choices(['text', 'wide', 'json'])
    .default('text'),
];

/** The options of every command that asks an elector. */
export const ELECTOR_OPTIONS: readonly Option[] = [
  new Option('--elector <host:port>', 'ask only this elector').argParser(readElector),
  new Option(
    '--timeout <duration>',
    'give up after this long, like 500ms or 1m (default: 5s for an answer, 10m for --wait)',
  ).argParser(readTimeout),
];

type Load = () => Promise<{ readonly run: Run<never> }>;

/**
 * Values are named after what they take, like `<runner>` or `<file>`: shells complete them by that name. `runs`, `asks`
 * or `changes` ends the description of a command.
 */
export class AdminCommand extends Command {
  declare readonly commands: readonly AdminCommand[];
  /** Imports the command's code. Undefined: the command is a group of others, like `pki`. */
  load: Load | undefined;

  override createCommand(name?: string): AdminCommand {
    return new AdminCommand(name);
  }

  /** Adds a text to the help, below the options. */
  details(text: string): this {
    return this.addHelpText('after', text);
  }

  /** Adds examples to the help, without the program's name. */
  examples(...lines: readonly string[]): this {
    const shown = lines.map((line) => `  $ koi-admin ${line}`);
    return this.addHelpText('after', ['', 'Examples:', ...shown].join('\n'));
  }

  addOptions(options: readonly Option[]): this {
    for (const option of options) this.addOption(option);
    return this;
  }

  /** A command that needs no elector. */
  runs(load: Load): void {
    this.addOptions(GENERAL_OPTIONS).load = load;
  }

  /** A command that asks an elector. */
  asks(load: Load): void {
    this.addOptions(ELECTOR_OPTIONS).runs(load);
  }

  /** A command that changes the cluster. `describe`: the change for an argument, such as the name of a runner. */
  changes(describe: (argument: string, options: ChangeOptions) => Change): void {
    const run: Run<ChangeOptions> = async (session, [argument = ''], options) => {
      const { requestChange } = await import('../changes/request-change.ts');
      return await requestChange(session, describe(argument, options), options);
    };
    this.option('--wait', 'wait until the change is complete (the default on a terminal)')
      .option('--no-wait', 'end as soon as the change is committed')
      .asks(async () => ({ run }));
  }
}

/**
 * Splits a command line, even if it is unfinished or wrong. `places`: the positions of the command's name. `operands`:
 * its arguments. `values`: the options' values by name. `open`: the last option, if its value is still missing.
 */
export function readWords(program: AdminCommand, args: readonly string[]) {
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
      const named = (one: AdminCommand) => one.name() === word || one.aliases().includes(word);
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
function optionsOf(command: AdminCommand): readonly Option[] {
  return [...command.options, ...command.commands.flatMap(optionsOf)];
}
