// Which of Redis' words koi may repeat. Redis quotes the commands and lines that it refuses, in whole or in part, and
// everybody can read koi's checks. So nothing here masks a password: the words are left out.
import type { ConfigurationLine } from './configuration-lines.ts';

/** The starts of replies that tell the cause, and repeat no argument. */
const REFUSALS = [
  'WRONGPASS invalid username-password pair or user is disabled',
  'ERR max number of clients reached',
  'ERR unknown command',
  'DENIED Redis is running in protected mode',
];

const CODES = /^(WRONGPASS|NOAUTH|NOPERM|BUSY|LOADING|DENIED)\b/;

/** The causes for the refusal of a line that quote nothing of it. */
const CAUSES = [
  /^(Bad directive or )?wrong number of arguments$/,
  /^Unbalanced quotes in configuration line$/,
  /^argument(\(s\))? (must be|couldn't be parsed) /,
  /^(No such file or directory|Permission denied|Not a directory|Invalid save parameters)$/,
  /^Can't open the log file: /,
  /^replicaof directive not allowed in cluster mode$/,
];

/** The lines of Redis' log that may quote a rule for a user, a login or another command. sed reads this, too. */
export const QUOTING_LINE =
  '(^|[^a-z/])(acls?|auth)([^a-z/]|$)|argv\\[|with args|backlog is|sending an error|requirepass|masterauth';

export const LEFT_OUT =
  'koi has omitted a line about ACLs, a login or a command, because it may contain a password';

function hasSecret([command, action, name]: readonly string[]): boolean {
  return command === 'AUTH' || action === 'SETUSER' || (action === 'SET' && name === 'masterauth');
}

/**
 * Returns the server's error reply to `command` without the parts that may quote a password. The first word remains an
 * error code.
 */
export function publicReply(command: readonly string[], reply: string): string {
  if (!hasSecret(command)) return reply.replace(/, with args beginning with.*/s, '');
  const known = REFUSALS.find((start) => reply.startsWith(start));
  const code = CODES.exec(reply)?.[0] ?? 'ERR';
  return (
    known ??
    `${code} the server refused ${command[0]}, and its reply is hidden because it may contain the password`
  );
}

/** Returns a line of Redis' log unchanged, or a placeholder if it may contain a password. */
export function publicLogLine(line: string): string {
  return new RegExp(QUOTING_LINE, 'i').test(line) ? LEFT_OUT : line;
}

/**
 * Splits a server's error output into messages that contain no password. A fatal configuration error is replaced by the
 * FILE:LINE of the refused line, if that is among `lines`.
 */
export function publicErrors(
  output: string,
  lines: readonly ConfigurationLine[],
): readonly string[] {
  const [before = '', refusal] = output.split('*** FATAL CONFIG FILE ERROR');
  const others = before.split('\n').filter(Boolean).map(publicLogLine);
  if (refusal === undefined) return others;
  const reported = refusal.trimEnd().split('\n');
  const line = lines.find(({ text }) => reported.includes(`>>> '${text}'`));
  const last = reported.at(-1) ?? '';
  const cause = CAUSES.some((form) => form.test(last)) ? `: ${last}` : '';
  const verdict =
    line === undefined
      ? `Redis rejects its configuration${cause}. Start it by hand with that file to see more`
      : `${line.place}: Redis rejects this line${cause}. Correct it`;
  return [...others, verdict];
}
