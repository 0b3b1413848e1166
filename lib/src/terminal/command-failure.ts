// Failures of a command: the exit code, the error message, and hints what to do.
import { escapeControlCharacters } from '../base/escape-control-characters.ts';

/** Exit codes. They are documented, and scripts rely on them. */
export const EXIT = {
  DONE: 0,
  /** Refused or failed; the reason is on standard error. */
  REFUSED: 1,
  /** The command line itself is wrong. */
  USAGE: 2,
  /** No elector answers, or nobody leads. */
  UNREACHABLE: 3,
  /** A bug in koi, reported by lib/src/daemon/uncaught-error.ts. */
  FAULT: 70,
  /** Refused for now: the same command may succeed later. It is EX_TEMPFAIL of sysexits.h. */
  NOT_YET: 75,
  /** Ctrl-C while a command followed a change: the code that a shell gives a program that SIGINT ended. */
  INTERRUPTED: 130,
  /** `is-master` has no answer. With any lower code, systemd's ExecCondition= would skip the job in silence. */
  CANNOT_TELL: 255,
} as const;

/** The exit code with which `koi-setup diff` reports a difference. */
export const EXIT_DIFFERS = 4;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT] | typeof EXIT_DIFFERS;

/**
 * What has become of the change that a failed command has requested. `unknown`: it may have taken effect. `complete`:
 * it has, but a service is down.
 */
export type ChangeEffect = 'unknown' | 'complete';

/** Ends a command. The message is printed after `PROGRAM: error: `, each hint on a line of its own. */
export class Failure extends Error {
  readonly exitCode: ExitCode;
  readonly hints: readonly string[];
  declare effect?: ChangeEffect;

  constructor(exitCode: ExitCode, message: string, ...hints: readonly string[]) {
    super(message);
    this.name = 'Failure';
    this.exitCode = exitCode;
    this.hints = hints;
  }

  /** Records the change's effect for koi-setup, which cannot tell it from the exit code. */
  withEffect(effect: ChangeEffect): this {
    this.effect = effect;
    return this;
  }
}

/** Returns a `Failure` to throw when a command is refused or fails: exit code 1. */
export function refused(message: string, ...hints: readonly string[]): Failure {
  return new Failure(EXIT.REFUSED, message, ...hints);
}

/** Returns a `Failure` to throw when the command line is wrong: exit code 2. */
export function misused(message: string, ...hints: readonly string[]): Failure {
  return new Failure(EXIT.USAGE, message, ...hints);
}

/** Returns a `Failure` to throw when no elector answers or nobody leads: exit code 3. */
export function unreachable(message: string, ...hints: readonly string[]): Failure {
  return new Failure(EXIT.UNREACHABLE, message, ...hints);
}

/** Formats a failure for stderr: `PROGRAM: error: …` lines, then the hints, each in lower case without a full stop. */
export function describeFailure(failure: Failure, program = 'koi-admin'): string {
  // An invalid configuration has one line per problem.
  const lines = failure.message.split('\n').map((text) => `${program}: error: ${asClause(text)}`);
  for (const hint of failure.hints) lines.push(`${program}: hint: ${asClause(hint)}`);
  return `${lines.join('\n')}\n`;
}

/**
 * Turns a sentence into the second half of a line: lowers its first letter, drops the full stop, and escapes control
 * characters. Acronyms keep their capitals.
 */
export function asClause(sentence: string): string {
  const text = escapeControlCharacters(sentence).replace(/\.$/, '');
  return /^[A-Z][a-z ]/.test(text) ? text.charAt(0).toLowerCase() + text.slice(1) : text;
}
