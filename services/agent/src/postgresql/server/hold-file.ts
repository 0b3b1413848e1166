// The file DATA.koi-hold next to the data. Its first line says whether other data replace them, and the rest is for
// people.
import { rareTextOf, removeDurably, replaceDurably, writtenAt } from '../../io/owned-files.ts';
import type { Hold } from '../core/situation.ts';

function fileOf(data: string): string {
  return `${data}.koi-hold`;
}

/** Returns the hold that keeps the server of these data down during a major upgrade, or undefined if there is none. */
export function readHold(data: string): Hold | undefined {
  const [kind, ...lines] = rareTextOf(fileOf(data))?.trim().split('\n') ?? [];
  if (kind === undefined) return undefined;
  return {
    text: lines.join(' ') || `${fileOf(data)} prevents the server from starting: remove that file`,
    replacedFor: kind === 'replaced' ? Math.abs(Date.now() - writtenAt(fileOf(data))) : undefined,
  };
}

/**
 * Writes the hold file, which keeps the agent from starting or promoting the server of these data. `replaced` means
 * that other data have taken their place. `text` is the explanation for the administrator.
 */
export async function writeHold(
  data: string,
  kind: 'held' | 'replaced',
  text: string,
): Promise<void> {
  await replaceDurably(fileOf(data), `${kind}\n${text}\n`);
}

/** Removes the hold file, if there is one, so that the agent may start the server of these data again. */
export async function removeHold(data: string): Promise<void> {
  if (readHold(data) !== undefined) await removeDurably(fileOf(data));
}
