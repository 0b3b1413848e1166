// K1: reads the keys `status.master` and `status.standby` of a koi-service.yaml. No message repeats a URL or a command,
// since either may contain a password.
import { isIP } from 'node:net';
import * as v from 'valibot';
import { isSafeToPrint } from '../base/escape-control-characters.ts';
import type { ApplicationCheck } from '../base/service-action.ts';
import { integer, mapped, type Reading, readBy, section, wanted } from '../config/config-value.ts';

/** The most characters of a URL, a command or an expected text. koi-runner's record contains them. */
const LENGTH_MAX = 2_048;

const URL_FORM = 'a URL like http://localhost/health, https://example.org/ or tcp://localhost:8080';
const COMMAND_FORM = 'a command as a list, like [nginx, -t]';
const ANY_FORM = `${URL_FORM}, or ${COMMAND_FORM}`;

/** Words that only a shell understands. A program would take them as arguments, and might succeed. */
const SHELL_WORDS = ['|', '||', '&&', '2>&1', '>/dev/null'];

function readUrl(input: unknown, form: string): Reading<string> {
  const written = typeof input === 'string' ? input.trim() : '';
  const url = /^(https?|tcp):\/\/[^\s/]\S*$/i.test(written) ? URL.parse(written) : null;
  if (url === null || url.port === '0' || !isSafeToPrint(written)) return `must be ${form}`;
  if (url.href.length > LENGTH_MAX) return `must have at most ${LENGTH_MAX} characters`;
  const isPlainPort = url.port !== '' && url.href.replace(/\/$/, '') === `tcp://${url.host}`;
  if (url.protocol === 'tcp:' && !isPlainPort)
    return 'must contain only a host and a port, like tcp://localhost:8080';
  return { value: url.href };
}

function readCommand(input: unknown): Reading<readonly string[]> {
  if (!Array.isArray(input) || !input[0]) return `must be ${COMMAND_FORM}`;
  if (!input.every((word) => typeof word === 'string' && !word.includes('\0')))
    return 'must be a list of words: put quotes around each word with a colon, a brace or a bracket';
  if (/^\w+:\/\//.test(input[0]))
    return 'must be either one URL or a command: write a URL without the brackets';
  if (/^[^/]*\s|\s[-/]/.test(input[0]))
    return 'must have a comma after the program and between its arguments, like [nginx, -t]';
  if (input.some((word) => SHELL_WORDS.includes(word)))
    return 'is run without a shell: write [sh, -c, "COMMAND LINE"]';
  if (input.join(' ').length > LENGTH_MAX)
    return `must have at most ${LENGTH_MAX} characters: move the command into a script`;
  return { value: input };
}

function optionalText(what: string, isValid: (text: string) => boolean) {
  const isText = (input: unknown) => typeof input === 'string' && isValid(input);
  return v.optional(v.custom<string>(isText, wanted(what)));
}

const urlSection = v.pipe(
  section({
    url: readBy((input) => readUrl(input, URL_FORM)),
    address: optionalText(
      'an IP address of this host',
      (text) => /^[^%]+$/.test(text) && isIP(text) !== 0,
    ),
    code: v.optional(integer(200, 599)),
    contains: optionalText('a short text', (text) => text !== '' && text.length <= LENGTH_MAX),
  }),
  v.check(
    ({ url, code, contains }) => !url.startsWith('tcp:') || (code ?? contains) === undefined,
    'only connects to a tcp:// URL: remove "code" and "contains", or use http://',
  ),
);

const commandSection = section({
  command: readBy(readCommand),
  user: optionalText('the name of a user', (text) => /^\w[\w.@-]{0,63}$/.test(text)),
});

/** The schema of a check: a URL, a command, or a section with one of them and its options. */
export const checkSetting = v.lazy((input): v.GenericSchema<unknown, ApplicationCheck> => {
  if (Array.isArray(input)) return mapped(readBy(readCommand), (command) => ({ command }));
  if (typeof input === 'object' && input !== null)
    return v.pipe(v.any(), 'command' in input || 'user' in input ? commandSection : urlSection);
  return mapped(
    readBy((written) => readUrl(written, ANY_FORM)),
    (url) => ({ url }),
  );
});
