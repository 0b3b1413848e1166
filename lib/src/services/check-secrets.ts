// K1: finds what may be secret in `status.master` and `status.standby`, and hides it in texts. Programs repeat
// a request or an argument in their errors, and those reach the verdict, which everybody can read.
import { unescape as decodePercents } from 'node:querystring';
import type { ApplicationCheck, StatusRule } from '../base/service-action.ts';

const HIDDEN = '***';

/** A shorter value would hide ordinary words and numbers too. */
const VALUE_MIN = 4;

/** The names of parameters, options and headers whose values are credentials. */
const SECRET_NAME = /pass|pwd|secret|token|key|auth|sig|cookie|credential/i;

/** The ways in which a command line passes a password without naming it. The password is the first group. */
const LOGINS = [
  /(?:^|\s)(?:-u|--user)[\s=]["']?[^\s:]+:([^\s"']+)/g,
  /\b(?:mysql|mariadb).*?\s-p["']?([^\s"']+)/g,
  /-cli\s(?:.*?\s)?-a\s["']?([^\s"']+)/g,
  /\b(?:bearer|basic)\s+([^\s"']+)/gi,
];

/** `NAME=VALUE`, `--name VALUE` and `Name: VALUE`. */
const NAMED_VALUES = [
  /([\w-]+)=("[^"]*"|'[^']*'|[^\s"'&]+)/g,
  /--([\w-]+)\s+("[^"]*"|'[^']*'|[^\s"'-]\S*)/g,
  /([\w-]+):\s+([^\s"']+)/g,
];

export interface CheckSecrets {
  /** Passwords and tokens. They are hidden in all output of the service. */
  readonly credentials: readonly string[];
  /** The other values and arguments. Most are ordinary words, so they are hidden only in the result of the check. */
  readonly values: readonly string[];
}

/** Returns the user and password of a URL as HTTP sends them. Empty if it has none. */
export function loginOf({ username, password }: URL): string {
  if (username === '' && password === '') return '';
  return Buffer.from(decodePercents(`${username}:${password}`)).toString('base64');
}

/** Returns the words of a text that look generated: long ones, in which digits and letters alternate. */
function tokensIn(text: string): readonly string[] {
  return (text.match(/[\w-]{12,}/g) ?? []).filter(
    (word) => (word.match(/\d[a-z]|[a-z]\d/gi) ?? []).length >= 3,
  );
}

function secretsOfUrl(url: URL): CheckSecrets {
  const { username, password, pathname, search } = url;
  const parameters = search.slice(1).split(/[&;]/).filter(Boolean);
  const afterName = (parameter: string) => parameter.slice(parameter.indexOf('=') + 1);
  // A short value is recognized by its name.
  const secretOf = (one: string) => (afterName(one).length < VALUE_MIN ? one : afterName(one));
  const named = parameters.filter((one) => SECRET_NAME.test(one.split('=')[0] ?? ''));
  return {
    credentials: [
      loginOf(url),
      // Without a password, the user is the token.
      password || username,
      ...named.filter(afterName).map(secretOf),
      ...tokensIn(`${pathname} ${decodePercents(search)}`),
    ],
    values: [search, username, ...parameters.map(secretOf)],
  };
}

function secretsOfCommand(command: readonly string[]): CheckSecrets {
  const line = command.join(' ');
  const words = command.slice(1).filter((word) => !/^\.{0,2}\//.test(word));
  const urls = (line.match(/\b\w+:\/\/[^\s"']+/g) ?? []).flatMap((one) => URL.parse(one) ?? []);
  const ofUrls = urls.map(secretsOfUrl);
  const named = NAMED_VALUES.flatMap((pattern) => [...line.matchAll(pattern)])
    .filter(([, name = '']) => SECRET_NAME.test(name))
    .map(([, , value = '']) => value.replace(/^["']|["']$/g, ''))
    .filter((value) => value.length >= VALUE_MIN && !value.startsWith('/'));
  // An argument with spaces is a shell command. Hiding all of it would hide the error.
  const plain = words.filter((word) => !/\s|:\/\//.test(word));
  return {
    credentials: [
      ...ofUrls.flatMap(({ credentials }) => credentials),
      ...LOGINS.flatMap((pattern) => [...line.matchAll(pattern)].map(([, value = '']) => value)),
      ...named,
      // A path that contains a hash is not a token.
      ...tokensIn(words.join(' ').replaceAll(/\S*\/\S*/g, '')),
    ],
    values: [
      ...ofUrls.flatMap(({ values }) => values),
      ...plain.map((word) => word.replace(/^--[^=]*=?|^-./, '')),
    ],
  };
}

/** Returns what may be secret in a check, as it is written there. */
export function secretsOf(check: ApplicationCheck): CheckSecrets {
  const { credentials, values } =
    'url' in check ? secretsOfUrl(new URL(check.url)) : secretsOfCommand(check.command);
  const expected = 'url' in check ? tokensIn(check.contains ?? '') : [];
  return {
    credentials: [...credentials, ...expected].filter(Boolean),
    values: values.filter((value) => value.length >= VALUE_MIN),
  };
}

/** Returns the secrets of both checks of a service. */
export function secretsOfChecks({ master, standby }: StatusRule = {}): CheckSecrets {
  const all = [master, standby].flatMap((check) => (check ? secretsOf(check) : []));
  return {
    credentials: all.flatMap(({ credentials }) => credentials),
    values: all.flatMap(({ values }) => values),
  };
}

/** Returns the ways in which a program may repeat a secret: as it is, decoded, encoded again, or in JSON. */
function spellingsOf(secret: string): readonly string[] {
  const decoded = [secret, decodePercents(secret), decodePercents(secret.replaceAll('+', ' '))];
  return decoded.flatMap((one) => {
    const encoded = encodeURIComponent(one.toWellFormed());
    const json = JSON.stringify(one).slice(1, -1);
    const ascii = json.replaceAll(
      /[^ -~]/g,
      (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
    );
    const escaped = [json, ascii].flatMap((text) => [text, text.replaceAll('/', '\\/')]);
    return [one, encoded, encoded.replaceAll('%20', '+'), ...escaped];
  });
}

/** Returns a function that replaces these secrets in a text by `***`. A very short one counts only as a whole word. */
export function hiderOf(secrets: readonly string[]): (text: string) => string {
  const spellings = [...new Set(secrets.flatMap(spellingsOf))].filter((one) => one.trim() !== '');
  if (spellings.length === 0) return (text) => text;
  const choices = spellings
    .toSorted((one, other) => other.length - one.length)
    .map((one) => {
      const exact = RegExp.escape(one);
      return one.length < VALUE_MIN ? `(?<!\\w)${exact}(?!\\w)` : exact;
    });
  const pattern = new RegExp(choices.join('|'), 'gi');
  return (text) => text.replace(pattern, HIDDEN);
}
