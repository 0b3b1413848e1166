// Removes secrets from the logs in a report: those that koi knows, and what looks like one.
export const HIDDEN = '(hidden)';

/** The minimum length of a secret. A shorter text would hide ordinary words and numbers, too. */
const SECRET_MIN = 4;

/** Booleans are never secrets: the JSON of a report needs these words. */
const BOOLEAN = /^(true|false)$/;

const SECRET_WORD = String.raw`[\w.-]*(?:pass(?:word|wd|phrase)|secret|token)`;
const SECRET_NAME = String.raw`(?:${SECRET_WORD}|[\w.-]*(?:pass|pwd|key|auth))`;
const VALUE = String.raw`(?:\\?"[^"\n]*"|'[^'\n]*'|[^\s"',\]}\\]+)`;

/** Patterns of text that looks like a secret. Each has the part that stays in its first group. */
const PATTERNS = [
  /(-----BEGIN [A-Z ]*PRIVATE KEY-----)[^-]*/g,
  /(\b[a-z][a-z0-9+]*:\/\/[^\s:/@"']*:)[^\s"']*(?=@)/gi,
  // The path of a webhook is its password.
  /(\bhttps?:\/\/[^\s/"']+\/)[^\s"',}]+/gi,
  new RegExp(String.raw`(\b${SECRET_NAME}\s*=\s*)${VALUE}`, 'gi'),
  new RegExp(String.raw`(--${SECRET_NAME}["']?,?\s+(?:-\s+)?)${VALUE}`, 'gi'),
  // In YAML and JSON. Fewer names count here, since `key:` in koi.yaml names a file.
  new RegExp(String.raw`(\b${SECRET_WORD}\\?["']?:[ \t]*)${VALUE}`, 'gi'),
  // As curl and the clients of MariaDB and MySQL take them.
  /((?:^|[\s"'[,])(?:-u|--user)["',\s]+(?:-\s+)?[\w.@-]+:)[^\s"',\]]+/g,
  /(\b(?:mysql|mariadb)[^\n]{0,200}?[\s"',]-p)[^\s"',\]]+/g,
  /(\b(?:bearer|authorization:\s*basic)\s+)[\w.~+/=-]+/gi,
  /(\b(?:password|identified by)\s+)'[^'\n]*'/gi,
];

/**
 * Returns the possible secrets in the text of a file of passwords or variables: each line, and its value after `=`,
 * after libpq's four fields, or in a TSIG key.
 */
export function secretsIn(text: string): readonly string[] {
  // A line that starts with # may be a comment, or a password.
  const values = text.split('\n').flatMap((line) => {
    const field = /^(?:[^:]*:){4}(.*)$/.exec(line)?.[1] ?? '';
    const value = /^[\w-]+=["']?(.*?)["']?$/.exec(line)?.[1] ?? '';
    const key = /\bsecret\s+"?([^";]+)/.exec(line)?.[1] ?? '';
    return [line, field, field.replace(/\\(.)/g, '$1'), value, key];
  });
  return values
    .map((value) => value.trim())
    .filter((value) => value.length >= SECRET_MIN && !BOOLEAN.test(value));
}

/**
 * Returns the text with "(hidden)" for these values of settings, which a program may have logged whole or in part. Most
 * are ordinary words, so only whole words are replaced, and none of `harmless`.
 */
export function withoutValues(
  text: string,
  values: readonly string[],
  harmless: ReadonlySet<string>,
): string {
  const parts = values.flatMap((value) => {
    const [, afterName = ''] = /=(.*)/s.exec(value) ?? [];
    // As in -pPASSWORD.
    const [, afterOption = ''] = /^-\w(.*)/s.exec(value) ?? [];
    return [value, afterName, afterOption, ...value.split(/[\s=:;,@&?/"']+/)];
  });
  const forms = parts
    .filter((part) => part.length >= SECRET_MIN && !harmless.has(part))
    .flatMap((part) => [part, JSON.stringify(part).slice(1, -1)])
    .toSorted((one, other) => other.length - one.length);
  if (forms.length === 0) return text;
  const choice = [...new Set(forms)].map(RegExp.escape).join('|');
  return text.replace(new RegExp(String.raw`(?<![\w-])(?:${choice})(?![\w-])`, 'g'), HIDDEN);
}

/**
 * Returns the text with "(hidden)" for each of the known secrets, and for anything that looks like a password, token or
 * private key.
 */
export function withoutSecrets(text: string, secrets: readonly string[]): string {
  // Logs have them as strings of JSON.
  const forms = secrets.flatMap((secret) => [secret, JSON.stringify(secret).slice(1, -1)]);
  const known = forms
    .toSorted((one, other) => other.length - one.length)
    .reduce((rest, secret) => rest.replaceAll(secret, HIDDEN), text);
  return PATTERNS.reduce((rest, pattern) => rest.replace(pattern, `$1${HIDDEN}`), known);
}
