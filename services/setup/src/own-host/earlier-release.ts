// All that koi-setup concludes from the text that an earlier release of koi has printed.
import { text } from 'node:stream/consumers';
import { EXIT } from '@koi/lib/terminal/command-failure';

export const EARLIER_RELEASE = 'has an earlier release of koi: upgrade it first';

/**
 * Whether a command's exit code and error output show that the host has an earlier release of koi, which lacks that
 * hidden command or step. Earlier releases refuse an unknown step with exit code 1 or 70.
 */
export function isEarlierRelease(said: {
  readonly code: number | null;
  readonly errors: string;
}): boolean {
  return (
    said.code === EXIT.USAGE || /the request is not valid: (step|upgrade\.stage):/.test(said.errors)
  );
}

/**
 * Parses one line of error output into an error or a hint, by its prefix such as "koi-setup: hint:". A line without a
 * prefix is a part of the error. Earlier releases print their failures only in this form, not as JSON.
 */
export function printedRefusal(line: string): { error: string; hints: string[] } {
  const [, kind, rest = line] = /^koi-(?:setup|admin): (error|hint): (.*)/.exec(line) ?? [];
  return kind === 'hint' ? { error: '', hints: [rest] } : { error: rest, hints: [] };
}

/** Whether the page of an earlier `koi-admin get-cluster` says BLOCKED or DOWN. Its exit code does not. */
export function showsUnreadiness(page: string): boolean {
  return /automatic failover: BLOCKED|^DOWN: /m.test(page);
}

/** Returns the lines of an earlier release's page with an outage that it has missed, instead of its own verdict. */
export function withOutage(page: readonly string[], outage: string): readonly string[] {
  const others = page.filter((text) => !/^(automatic failover: READY|DOWN: )/.test(text));
  return [...others, `DOWN: ${outage}`];
}

/**
 * Reads all of standard input, and returns its last line: the message from another host. A workstation with an earlier
 * release passes on that host's login greeting before it.
 */
export async function pipedLine(): Promise<string> {
  return (await text(process.stdin)).trimEnd().split('\n').at(-1) ?? '';
}
