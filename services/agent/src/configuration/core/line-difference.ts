// Shows people how the lines of a file change, without passwords.
import type { Line } from './configuration-tree.ts';

export const HIDDEN = '(hidden)';

const SECRET_NAME =
  /pass|pwd|secret|token|key$|salt|auth$|conninfo|command|credential|dsn|url|uri$/;

/** A setting with a name like these has no secret, although it looks so. */
const PUBLIC_NAME = /^(password_encryption|default_password_lifetime)$/;

/** As in a connection string or a URL. */
const SECRET_VALUE = /pass|pwd|secret|token|:\/\/|identified/i;

/** Returns a setting's value for display: the value itself, or `(hidden)` if its name or value suggests a secret. */
export function shownValue(name: string, value: string): string {
  const isSecret = (SECRET_NAME.test(name) && !PUBLIC_NAME.test(name)) || SECRET_VALUE.test(value);
  return isSecret && value !== '' ? HIDDEN : value;
}

function keyOf({ heading, name, value }: Line): string {
  return JSON.stringify([heading, name, value]);
}

/** Returns the lines that `others` contains too, each at most as often as it occurs there. */
function sharedLines(lines: readonly Line[], others: readonly Line[]): readonly Line[] {
  const left = Map.groupBy(others, keyOf);
  return lines.filter((line) => left.get(keyOf(line))?.pop() !== undefined);
}

/**
 * Returns a diff for display, without passwords: the removed lines with `-`, then the added lines with `+`. Order
 * matters, so a line that has moved is both removed and added.
 */
export function lineDifference(before: readonly Line[], after: readonly Line[]): readonly string[] {
  const [old, next] = [sharedLines(before, after), sharedLines(after, before)];
  const marked = (mark: string, all: readonly Line[], own: readonly Line[], others: typeof own) => {
    const keys = others.map(keyOf);
    const staying = new Set(own.filter((line, index) => keyOf(line) === keys[index]));
    return all
      .filter((line) => !staying.has(line))
      .map(({ heading, shown }) => [mark, heading, shown].filter(Boolean).join(' '));
  };
  return [...marked('-', before, old, next), ...marked('+', after, next, old)];
}
