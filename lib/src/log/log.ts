// The log of a program: JSON lines on standard error, one per fact. systemd puts them into the journal, and standard
// output stays free for the output of commands.
import { type Logger, pino } from 'pino';
import { escapeInJson } from '../base/escape-control-characters.ts';
import type { Duration } from '../base/time.ts';

export type Log = Logger;

/** Characters kept of a log message, so that a flood from a script does not become one huge line in the journal. */
export const LOG_TEXT_MAX = 4_096;

/** Bytes buffered while nobody reads the log; further ones are dropped. */
const LOG_BUFFER_MAX = 1_048_576;

/** How long a process that ends waits until its log was read. */
export const LOG_FLUSH_MAX: Duration = 300;

/** The destinations of the logs that have not ended. */
const destinations = new WeakMap<Log, ReturnType<typeof pino.destination>>();

const LEVELS: readonly string[] = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'];

/**
 * Makes a program's log. Each line contains the program and this host's configured name. KOI_LOG_LEVEL is the lowest
 * level that is logged (trace, debug, info, warn, error, fatal, silent); the default is info.
 */
export function createLog(program: string, name: string): Log {
  const { KOI_LOG_LEVEL: wish } = process.env;
  const known = wish === undefined || LEVELS.includes(wish);
  // Not synchronous: a full pipe must not block the loop.
  const destination = pino.destination({ fd: 2, sync: false, maxLength: LOG_BUFFER_MAX });
  // If the disk is full, the lines wait for the next one, and are lost if the process ends first. Without this the
  // destination would retry for ever.
  destination.on('error', () => {
    destination.flushSync = () => {};
  });
  const log: Log = pino(
    {
      level: known ? (wish ?? 'info') : 'info',
      base: { program, name, pid: process.pid },
      timestamp: () => `,"time":"${new Date().toISOString()}"`,
      formatters: { level: (label) => ({ level: label }) },
      serializers: { err: shortError },
      hooks: {
        logMethod(args, method) {
          // A destination that has ended would throw. Later messages are simply lost.
          if (!destinations.has(log)) return;
          const cut = args.map((arg) => (typeof arg === 'string' ? cutText(arg) : arg));
          // TypeScript loses the number and the types of the arguments here; they have not changed.
          method.apply(this, cut as typeof args);
        },
        // pino escapes only what JSON requires, and other characters could still control a terminal.
        streamWrite: escapeInJson,
      },
    },
    destination,
  );
  destinations.set(log, destination);
  if (!known) log.warn(`KOI_LOG_LEVEL is "${wish}": it must be one of ${LEVELS.join(', ')}`);
  return log;
}

/**
 * Flushes and closes a log. Resolves when every line is written, in order, but after `LOG_FLUSH_MAX` in any case.
 * Later messages are dropped. A process that exits without this call may lose or swap its last lines.
 */
export function endLog(log: Log): Promise<void> {
  const destination = destinations.get(log);
  if (destination === undefined) return Promise.resolve();
  destinations.delete(log);
  return new Promise((resolve) => {
    setTimeout(resolve, LOG_FLUSH_MAX).unref();
    destination.once('close', resolve);
    destination.end();
  });
}

/** How many characters of a line of a stack are kept: it may quote the source of a bundle. */
const STACK_LINE_MAX = 300;

/** Serialises an error for the log, with its message and stack truncated. */
function shortError(error: Error): object {
  const { message, stack, ...rest } = pino.stdSerializers.err(error);
  const lines = stack.split('\n').map((line) => line.slice(0, STACK_LINE_MAX));
  return { ...rest, message: cutText(message), stack: cutText(lines.join('\n')) };
}

/** Truncates a text to `LOG_TEXT_MAX` characters, and appends how many were cut off, if any. */
export function cutText(text: string): string {
  if (text.length <= LOG_TEXT_MAX) return text;
  return `${text.slice(0, LOG_TEXT_MAX)} … (${text.length - LOG_TEXT_MAX} more characters)`;
}
