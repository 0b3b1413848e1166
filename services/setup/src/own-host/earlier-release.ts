// All that koi-setup concludes from the text that an earlier release of koi has printed.
import { text } from 'node:stream/consumers';
import { EXIT } from '@koi/lib/terminal/command-failure';

export const EARLIER_RELEASE = 'has an earlier release of koi: upgrade it first';

/** Whether a host lacks a hidden command or a step. Earlier releases refuse an unknown step with exit code 1 or 70. */
export function isEarlierRelease(said: {
  readonly code: number | null;
  readonly errors: string;
}): boolean {
  return (
    said.code === EXIT.USAGE || /the request is not valid: (step|upgrade\.stage):/.test(said.errors)
  );
}

/** Earlier releases print their failures only for people. Any other line is a part of the error. */
export function printedRefusal(line: string): { error: string; hints: string[] } {
  const [, kind, rest = line] = /^koi-(?:setup|admin): (error|hint): (.*)/.exec(line) ?? [];
  return kind === 'hint' ? { error: '', hints: [rest] } : { error: rest, hints: [] };
}

/** The line that another host has sent. An earlier workstation passes on that host's greeting before it. */
export async function pipedLine(): Promise<string> {
  return (await text(process.stdin)).trimEnd().split('\n').at(-1) ?? '';
}
