// Recognises an I/O error in a server's log, and words what follows from it. A full disk is no such error.
import type { Instant } from '@koi/lib/base/time';
import { type Check, checkOf } from '../facts/check.ts';
import type { Invocation } from '../facts/invocation.ts';
import { rebuildCommand } from './copy-advice.ts';

/** The C library's words for EIO, EROFS, EBADMSG, ESTALE, EUCLEAN and EREMOTEIO. */
const ERROR_WORDS =
  /Input\/output error|Read-only file system|Bad message|Stale file handle|Structure needs cleaning|Remote I\/O error/;

/** Their numbers in Linux. */
export const ERROR_NUMBER = '(5|30|74|116|117|121)(?!\\d)';

/** Stands for the error of a server that has exited, and whose log koi cannot search. */
export const UNKNOWN_CAUSE = 'unknown';

/** What a snapshot says about I/O errors. */
export interface DiskErrorFacts {
  /** The I/O error that has ended a stopped server. */
  readonly diskError?: string;
  /** The failed check of a host whose server has died of an I/O error, until that operation has worked again. */
  readonly diskChecks?: readonly Check[];
}

/** Whether a message has the C library's words for an error of a disk or a file system. */
export function namesDiskError(message: string): boolean {
  return ERROR_WORDS.test(message);
}

/** Returns the part of a log that follows the server's last start. `start` matches the line that it then writes. */
export function sinceLastStart(log: string, start: RegExp): string {
  const lines = log.split('\n');
  return lines.slice(lines.findLastIndex((line) => start.test(line)) + 1).join('\n');
}

/** Returns the file that an error names in quotation marks, and whether the server was reading. */
export function failedOperation(error: string) {
  return {
    file: /["']([\w@#./-]+)["']/.exec(error)?.[1],
    isRead: /\bp?read\b(?!-only)/i.test(error),
  };
}

/** Returns the sentence for a server that has exited by itself. */
export function exitText({ log, diskError }: { readonly log: string } & DiskErrorFacts): string {
  return diskError === undefined
    ? `the server has exited: see ${log} for the reason`
    : `the server has exited after an I/O error: ${diskError}. See ${log} for details`;
}

/**
 * Returns the failed check of a host whose server has died of this I/O error. `trouble`: why koi's last attempt to
 * repeat the operation has failed. A primary serves its clients meanwhile, so the check does not take its role away.
 */
export function diskErrorCheck(
  error: string,
  trouble: string | undefined,
  { host, isPromoted }: Invocation,
  now: Instant,
): Check {
  const attempt = trouble === undefined ? '' : ` The last attempt has failed: ${trouble}.`;
  const cause =
    error === UNKNOWN_CAUSE
      ? 'the server has exited, and koi cannot rule out an I/O error, since there is no plain log file in English. ' +
        'koi therefore has the server write its data until that works'
      : `the server has failed with an I/O error: ${error}. koi repeats that operation until it works`;
  const text =
    `${cause}.${attempt} Check the disk and its file system. ` +
    `If files are damaged and another host is the primary, run ${rebuildCommand(host)}`;
  return checkOf('disk-has-recovered', 'failed', text, now, isPromoted ? undefined : 'serving');
}
