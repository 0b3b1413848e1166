// The file DATA.koi-hold next to the data. Its first line says whether other data replace them, and the rest is for
// people.
import { rareTextOf, removeDurably, replaceDurably, writtenAt } from '../../io/owned-files.ts';
import type { Hold } from '../core/situation.ts';

function fileOf(data: string): string {
  return `${data}.koi-hold`;
}

export function readHold(data: string): Hold | undefined {
  const [kind, ...lines] = rareTextOf(fileOf(data))?.trim().split('\n') ?? [];
  if (kind === undefined) return undefined;
  return {
    text: lines.join(' ') || `${fileOf(data)} keeps the server down: remove that file`,
    replacedFor: kind === 'replaced' ? Math.abs(Date.now() - writtenAt(fileOf(data))) : undefined,
  };
}

export async function writeHold(
  data: string,
  kind: 'held' | 'replaced',
  text: string,
): Promise<void> {
  await replaceDurably(fileOf(data), `${kind}\n${text}\n`);
}

export async function removeHold(data: string): Promise<void> {
  if (readHold(data) !== undefined) await removeDurably(fileOf(data));
}
