// Which names are allowed. Names appear in output, environment variables, certificates and file names, and are compared
// as text.
import { isSafeToPrint } from './escape-control-characters.ts';

/** For hosts, clusters and administrators: at most 64 letters, digits, dots, hyphens and underscores. */
export const NAME_PATTERN: RegExp = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;

/** The longest file name on Linux, in bytes of UTF-8. */
export const SERVICE_NAME_BYTES_MAX = 255;

/** The character that decoders put in place of bytes that are not UTF-8. */
const NO_TEXT = '\ufffd';

/**
 * Returns why a service cannot have this name, as a clause, or '' if it can. The name is a file name, so nearly
 * anything is allowed, except characters that would control a terminal or break a log or a script's environment.
 */
export function objectionToServiceName(name: string): string {
  if (name === '') return 'its name is empty';
  if (Buffer.byteLength(name) > SERVICE_NAME_BYTES_MAX) {
    return `its name is longer than ${SERVICE_NAME_BYTES_MAX} bytes`;
  }
  if (name.includes('/')) return 'it has a slash in its name';
  if (name.includes(NO_TEXT)) return 'its name is not UTF-8';
  if (isSafeToPrint(name)) return '';
  return 'its name contains a control character, or a character that reverses or hides text';
}
