// Parses the fuzzer's command line: the number of messages, the first seed and the target, or one failing case
// to repeat. Mistakes are refused with a message.
import { parseArgs } from 'node:util';

/** The targets for the messages. */
export const TARGETS = ['in-process', 'elector', 'runner', 'admin'] as const;
export type FuzzTarget = (typeof TARGETS)[number];

/** The kinds of cases for the simulator. */
export const PLAYS = ['outsiders', 'traitors', 'replays'] as const;
export type Play = (typeof PLAYS)[number];

export const FUZZ_USAGE = `usage: npm run fuzz -- [--messages N] [--seed S] [--target ${TARGETS.join('|')}]
       npm run fuzz -- --play ${PLAYS.join('|')} --seed S [--path P]

  --messages N   messages in all (1,000,000); without --target most of them in process, the others over real TLS
                 to real daemons, which take no more than so many a second
  --seed S       the first seed (1)
  --target T     all of them against one target:
                   in-process   production cores and services in the simulator
                   elector      real electors, by electors, strangers and raw bytes under HTTP/2
                   runner       real electors by runners, and a real runner by an elector
                   admin        the admin API of real electors
  --play P       one case again, as a failure has printed it
  --path P       the shrunk case of it

exit: 0 nothing happened that must not, 1 something did, 2 the command was not understood`;

export interface Fuzzing {
  readonly kind: 'fuzz';
  readonly messages: number;
  readonly seed: number;
  /** Undefined: all targets. */
  readonly target: FuzzTarget | undefined;
}

export interface OneCase {
  readonly kind: 'case';
  readonly play: Play;
  readonly seed: number;
  readonly path: string | undefined;
}

export type FuzzRequest =
  | Fuzzing
  | OneCase
  | { readonly kind: 'help' }
  | { readonly kind: 'refused'; readonly sentence: string };

const OPTIONS = {
  messages: { type: 'string' },
  seed: { type: 'string' },
  target: { type: 'string' },
  play: { type: 'string' },
  path: { type: 'string' },
  help: { type: 'boolean' },
} as const;

const MESSAGES_DEFAULT = 1_000_000;

/** Parses a command line. Returns the reason if it is wrong. */
export function understandFuzz(args: readonly string[]): FuzzRequest {
  try {
    const { values } = parseArgs({ args: [...args], options: OPTIONS });
    return requestOf(values);
  } catch (error) {
    // After its first sentence, Node's message has advice for programmers.
    const sentence = error instanceof Error ? (error.message.split('. ')[0] ?? '') : '';
    return { kind: 'refused', sentence };
  }
}

function requestOf(
  values: ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values'],
): FuzzRequest {
  if (values.help === true) return { kind: 'help' };
  const { messages, target, play, path } = values;
  const seed = whole('seed', values.seed ?? '1');
  if (play !== undefined) {
    if (messages !== undefined || target !== undefined) {
      throw new Error('--play takes --seed and --path alone');
    }
    return { kind: 'case', play: oneOf('play', PLAYS, play), seed, path };
  }
  if (path !== undefined) throw new Error('--path makes no sense without --play');
  return {
    kind: 'fuzz',
    messages: messages === undefined ? MESSAGES_DEFAULT : whole('messages', messages),
    seed,
    target: target === undefined ? undefined : oneOf('target', TARGETS, target),
  };
}

function oneOf<Word extends string>(name: string, words: readonly Word[], text: string): Word {
  const word = words.find((one) => one === text);
  if (word !== undefined) return word;
  throw new Error(`--${name} takes one of ${words.join(', ')}, not "${text}"`);
}

function whole(name: string, text: string): number {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (value >= 1 && value <= Number.MAX_SAFE_INTEGER) return value;
  throw new Error(`--${name} takes a whole number above 0, not "${text}"`);
}
