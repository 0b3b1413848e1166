// The password of a call. koi-runner reads its file as root, unless the path leads through another user's link (A1).
// Then this process tries with its own rights.
import { closeSync, constants, openSync, readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import type { Assignment } from '@koi/gen/koi/agent/v1/agent_service_pb';

export interface CallPassword {
  readonly text: string;
  /**
   * Why the password could not be read, if a symbolic link is the cause. The database itself reports what it cannot do
   * without a password.
   */
  readonly refusal?: string;
}

/**
 * Returns the password that koi-runner sent with a call. If its file is behind another user's link, reads the file
 * instead, and returns an empty password with the reason if that fails.
 */
export function passwordIn({ password, settings }: Assignment): CallPassword {
  if (password?.behindForeignLink !== true) return { text: password?.text ?? '' };
  const file = String(settings['password-file']?.value.value);
  try {
    return { text: firstLineOf(file) };
  } catch {
    const refusal =
      `the path ${file} contains a symbolic link that a user other than root could have created, ` +
      `and ${userInfo().username} does not have permission to read its target. ` +
      'Move the file to a directory owned by root, such as /etc/koi';
    return { text: '', refusal };
  }
}

export function firstLineOf(path: string): string {
  // Open without blocking, because the path may be a link to a FIFO.
  const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    return readFileSync(file, 'utf8').split('\n')[0] ?? '';
  } finally {
    closeSync(file);
  }
}
