// Logs the same message at most once a minute, or an error at each new connection attempt would flood the log. The
// first message is logged at once. Repetitions are counted, and their number is logged after a minute.
import type { Clock, Duration } from '../base/time.ts';

/** How long a message is not repeated. */
export const THROTTLE_INTERVAL: Duration = 60_000;

/** How many different messages are remembered. Above that, the oldest is forgotten. */
export const SENTENCES_MAX = 100;

type WriteLine = (text: string) => void;

/** Whether the problem in a message is over. Repeating the message then would look like a new problem. */
type IsOver = () => boolean;

interface Repeated {
  /** How often the message was repeated since it was last logged. */
  left: number;
  /** The latest text of the message, and the function that logs it. */
  last: string;
  emit: WriteLine;
  isOver: IsOver | undefined;
  cancel: () => void;
}

/** Durations are ignored when messages are compared, since they differ each time. */
const DURATION = /\d+(\.\d+)? (ms|s|min|h)\b/g;

export class LogThrottle {
  readonly #clock: Pick<Clock, 'now' | 'at'>;
  readonly #recent = new Map<string, Repeated>();

  constructor(clock: Pick<Clock, 'now' | 'at'>) {
    this.#clock = clock;
  }

  /** Whether a message was logged recently, so that it would only be counted now. */
  knows(sentence: string): boolean {
    return this.#recent.has(keyOf(sentence));
  }

  /** Logs a message, or counts it. `about`: its subject, if the text does not name it. */
  say(sentence: string, emit: WriteLine, about = '', isOver?: IsOver): void {
    const key = keyOf(sentence, about);
    const found = this.#recent.get(key);
    if (found !== undefined) {
      found.left += 1;
      found.last = sentence;
      found.emit = emit;
      found.isOver = isOver;
      return;
    }
    const message: Repeated = { left: 0, last: sentence, emit, isOver, cancel: () => {} };
    this.#recent.set(key, message);
    this.#wait(key, message);
    if (this.#recent.size > SENTENCES_MAX) this.#forgetOldest();
    emit(sentence);
  }

  /** Logs the number of repetitions once a minute. Forgets the message if there were none, or its problem is over. */
  #wait(key: string, message: Repeated): void {
    const end = () => {
      if (message.left === 0 || message.isOver?.()) this.#recent.delete(key);
      else {
        writeCount(message);
        this.#wait(key, message);
      }
    };
    message.cancel = this.#clock.at(this.#clock.now() + THROTTLE_INTERVAL, end, 'idle');
  }

  #forgetOldest(): void {
    const [oldest] = this.#recent;
    if (oldest === undefined) return;
    const [key, message] = oldest;
    this.#recent.delete(key);
    message.cancel();
    if (message.left > 0) writeCount(message);
  }
}

function keyOf(sentence: string, about = ''): string {
  return `${about} ${sentence.replaceAll(DURATION, '')}`;
}

function writeCount(message: Repeated): void {
  const { left, last, emit } = message;
  message.left = 0;
  emit(`${last} (${left} more within the last minute)`);
}

/** The subject of a message, as fields of its line. */
type Fields = Readonly<Record<string, unknown>>;

type Level = 'info' | 'warn' | 'error';

export type SentenceLog = Readonly<
  Record<Level, (sentence: string, fields?: Fields, isOver?: IsOver) => void>
>;

/** The underlying log. The fields come first, as in pino. */
export type LogSink = Readonly<Record<Level, (fields: Fields, sentence: string) => void>>;

/** Wraps a log so that a repeated message of the given levels is logged only once a minute, with its count. */
export function throttledLog(
  sink: LogSink,
  clock: Pick<Clock, 'now' | 'at'>,
  throttledLevels: readonly Level[] = ['warn', 'error'],
): SentenceLog {
  const repetition = new LogThrottle(clock);
  const at =
    (level: Level) =>
    (sentence: string, fields: Fields = {}, isOver?: IsOver) => {
      const emit = (text: string) => sink[level](fields, text);
      if (throttledLevels.includes(level))
        repetition.say(sentence, emit, JSON.stringify(fields), isOver);
      else emit(sentence);
    };
  return { info: at('info'), warn: at('warn'), error: at('error') };
}
