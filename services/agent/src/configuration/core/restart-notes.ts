// Tells the user which changes of the configuration files take effect only after a restart.
import type { PlacedLine } from './configuration-tree.ts';
import { shownValue } from './line-difference.ts';

/**
 * Returns a note that a restart will change a setting from its `running` value to the value in the files (`filed`).
 * Secrets are hidden.
 */
export function restartNote(name: string, running: string, filed: string): string {
  const [now, next] = [running, filed].map((value) => shownValue(name, value) || 'empty');
  return `${name} is ${now}, and will become ${next} after \`koi-admin restart\``;
}

export interface RunningServer {
  /** The files that are newer than the server. */
  readonly changed: readonly string[];
  /** The lines whose values the server reports in the same form. */
  readonly lines: readonly PlacedLine[];
  readonly running: ReadonlyMap<string, string>;
  /** Normalises a value, so that equal values have the same text. */
  plain(value: string): string;
}

/**
 * Returns notes for the user on what needs a restart: one for each setting whose running value differs from the files,
 * and one that names the changed files. Empty if no file has changed since the server's start.
 */
export function restartNotes({ changed, lines, running, plain }: RunningServer): readonly string[] {
  if (changed.length === 0) return [];
  const filed = new Map(lines.map(({ name, value }) => [name, value]));
  const values = [...filed].flatMap(([name, value]) => {
    const present = running.get(name);
    if (present === undefined || plain(present) === plain(value)) return [];
    return restartNote(name, present, value);
  });
  const files = changed.join(', ');
  return [
    ...values,
    `the server has not read ${files} since the last change: run \`koi-admin restart\``,
  ];
}
