// Finds out where notifications should go, and plans the steps that set that up on the hosts.
import { misused } from '@koi/lib/terminal/command-failure';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import type { Step } from './host-work.ts';
import type { Host } from './shell-host.ts';

/** `value` is the webhook's URL, which is a secret, or the program's path. */
export type WantedReceiver =
  | { readonly kind: 'webhook' | 'program'; readonly value: string }
  | { readonly kind: 'none'; readonly value?: never };

const CHOICES = "a webhook's URL, the full path of a program on the hosts, or none";

const QUESTION = [
  'koi can tell you of a failover, and of a standby that could not take over.',
  `Where should it send notifications? Type ${CHOICES}:`,
].join('\n');

/** Reads a receiver as a user has typed it. The error does not repeat the text, which may be a secret. */
export function readReceiver(written: string): WantedReceiver {
  const value = written.trim();
  if (/^(none|no|off)$/i.test(value)) return { kind: 'none' };
  if (value.startsWith('/')) return { kind: 'program', value };
  const url = URL.parse(value);
  if (url === null || !/^https?:$/.test(url.protocol))
    throw misused(
      `the receiver of notifications must be ${CHOICES}`,
      'a URL begins with https:// or http://',
    );
  // Every user of this machine can read a command line.
  process.title = 'koi-setup';
  return { kind: 'webhook', value: url.href };
}

/** Asks the user for a receiver. Undefined if nobody can be asked, or the answer is empty. */
export async function askReceiver({
  terminal,
  options,
}: CommandRun): Promise<WantedReceiver | undefined> {
  if (terminal.ask === undefined || options.output === 'json') return undefined;
  const answer = await terminal.ask(QUESTION);
  return answer.trim() === '' ? undefined : readReceiver(answer);
}

/** Returns a step for each host that writes the receiver into its koi.yaml, and reloads a running elector. */
export function receiverSteps(hosts: readonly Host[], receiver: WantedReceiver): readonly Step[] {
  const action = receiver.kind === 'none' ? 'turns notifications off' : 'sets up notifications';
  return hosts.map((host) => ({
    kind: 'write-notify',
    host,
    receiver: receiver.kind,
    input: receiver.value ?? '',
    title: `${action} on ${host.name}`,
  }));
}

/** Returns the step in which each elector sends a test message, unless notifications are off. */
export function testSteps(host: Host, receiver: WantedReceiver): readonly Step[] {
  if (receiver.kind === 'none') return [];
  const leaves =
    'the cluster is running, but its notifications do not arrive: correct them with `koi-setup notify`';
  return [
    { kind: 'test-notify', host, title: 'sends a test message from each voting host', leaves },
  ];
}
