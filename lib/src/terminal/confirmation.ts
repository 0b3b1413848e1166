// Asks a person to confirm something that can lose data, by typing a word.
import { escapeControlCharacters } from '../base/escape-control-characters.ts';
import { misused, refused } from './command-failure.ts';
import type { CommandRun } from './terminal.ts';

interface Question {
  readonly word: string;
  /** The command or option that needs the confirmation. */
  readonly needs: string;
  readonly risks: readonly string[];
}

/** Shows the risks, and asks the user to type a word to confirm. Throws at any other answer, or without a terminal. */
export async function confirmByTyping(
  { terminal }: CommandRun,
  { word, needs, risks }: Question,
): Promise<void> {
  if (terminal.ask === undefined)
    throw misused(
      `there is no terminal to ask for confirmation, so ${needs} needs --yes`,
      ...risks,
    );
  const lines = [...risks, `Type ${word} to confirm: `].map(escapeControlCharacters);
  if ((await terminal.ask(lines.join('\n'))).trim() !== word)
    throw refused('not confirmed, so nothing was changed');
}
