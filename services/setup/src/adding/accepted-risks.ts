// Asks in `add-service` for the losses that the setting `may-lose` has to accept, before koi manages a server.
import { listIn, type Risk } from '@koi/lib/services/host-inventory';
import { refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import type { Draft } from './service-draft.ts';

/** Returns the risks that a new service does not accept yet. An existing service has its checks for that. */
export function openRisks(risks: readonly Risk[], { settings, existing }: Draft): readonly Risk[] {
  const accepted = listIn(settings, 'may-lose');
  return existing === undefined ? risks.filter(({ kind }) => !accepted.includes(kind)) : [];
}

/**
 * Has the user accept these risks, and returns the settings that record that, as words of the command line. Throws if
 * nobody can be asked: a loss is accepted only by its name, and so not by --yes.
 */
export async function acceptRisks(
  session: CommandRun,
  risks: readonly Risk[],
  mayAsk: boolean,
): Promise<readonly string[]> {
  const words = risks.map(({ kind }) => `may-lose=${kind}`);
  if (!mayAsk || session.terminal.ask === undefined)
    throw refused(
      risks.map(({ text }) => text).join('\n'),
      ...risks.map(({ remedy }) => `to keep that data, ${remedy}`),
      `or accept the loss for good, by adding ${words.join(' ')} to this command`,
    );
  const lines = [
    ...risks.map(({ text, remedy }) => `${text}. To keep that data, press Enter and ${remedy}`),
    `koi can accept this loss for good, by writing ${words.join(' ')} into the service's settings`,
  ];
  await confirmByTyping(session, { word: 'lose', needs: 'add-service', risks: lines });
  return words;
}
