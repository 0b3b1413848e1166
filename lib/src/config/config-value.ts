// The kinds of values in koi.yaml, koi-service.yaml and agent.yaml, as schemas. ConfigSource reads every single value
// as text, so that 1.10 and `no` can be names. Messages complete the sentence "KEY …" and name the remedy.

import { readFileSync, statSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';
import * as v from 'valibot';
import { messageOf } from '../base/caught-error.ts';
import { isSafeToPrint } from '../base/escape-control-characters.ts';
import { NAME_PATTERN } from '../base/name-pattern.ts';
import { readAddress } from './config-address.ts';
import { DURATION_MAX, formatDuration, readDuration } from './config-duration.ts';
import { isWatchdogDevice, SOFTDOG } from './watchdog-device.ts';

/** Formats a configuration value for an error message: as JSON cut to 60 characters, or "nothing" if it is missing. */
export function shown(value: unknown): string {
  if (value === null || value === undefined) return 'nothing';
  const isNumber = typeof value === 'string' && /^-?\d+(\.\d+)?$/.test(value);
  const written = isNumber ? value : JSON.stringify(value);
  return written.length <= 60 ? written : `${written.slice(0, 59)}…`;
}

/** Returns the known word that `written` is most likely a misspelling of, or undefined if none is similar enough. */
export function nearest(written: string, known: readonly string[]): string | undefined {
  const distances = known.map((word) => editDistance(written.toLowerCase(), word.toLowerCase()));
  const least = Math.min(...distances);
  // Up to two letters may be wrong, or a third of them in a long word.
  const allowed = Math.max(2, Math.floor(written.length / 3));
  return least <= allowed ? known[distances.indexOf(least)] : undefined;
}

/** How many letters must be added, removed or changed to turn one word into the other. */
function editDistance(from: string, to: string): number {
  let row = Array.from({ length: to.length + 1 }, (_, index) => index);
  for (let i = 1; i <= from.length; i++) {
    const next = [i];
    for (let j = 1; j <= to.length; j++) {
      const changed = (row[j - 1] ?? 0) + (from[i - 1] === to[j - 1] ? 0 : 1);
      next.push(Math.min(changed, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[to.length] ?? 0;
}

/** Returns a function that makes a schema's error message: "must be WHAT, not INPUT". */
export function wanted(what: string): (issue: { readonly input: unknown }) => string {
  return ({ input }) => `must be ${what}, not ${shown(input)}`;
}

/** A parsed value, or an error message. */
export type Reading<Output> = { readonly value: Output } | string;

/**
 * Returns a schema that parses its input with `read`, which returns the value or an error message. The input is a text,
 * unless the file has a list, a section or nothing there.
 */
export function readBy<Output>(read: (input: unknown) => Reading<Output>) {
  return v.pipe(
    v.unknown(),
    v.rawTransform<unknown, Output>(({ dataset, addIssue, NEVER }) => {
      const result = read(dataset.value);
      if (typeof result !== 'string') return result.value;
      addIssue({ message: result });
      return NEVER;
    }),
  );
}

/** A schema that converts the result of another one. */
export function mapped<Schema extends v.GenericSchema, Output>(
  schema: Schema,
  convert: (value: v.InferOutput<Schema>) => Output,
) {
  return v.pipe(schema, v.transform(convert));
}

/**
 * A schema for a text, or for a credential with this text. `read` returns undefined if it is not `what`. The message
 * shows neither secrets nor the content of a credential.
 */
function text<Output>(what: string, read: (text: string) => Output | undefined, isSecret = false) {
  return readBy<Output>((input) => {
    const credential = credentialName(input);
    const written = credential === undefined ? { value: input } : readCredential(credential);
    if (typeof written === 'string') return written;
    const value = typeof written.value === 'string' ? read(written.value) : undefined;
    if (value !== undefined) return { value };
    if (credential !== undefined) {
      return `must be ${what}, but the credential "${credential}" contains something else`;
    }
    return isSecret ? `must be ${what}` : wanted(what)({ input });
  });
}

/** Returns a schema that parses a duration such as `1.6s` into milliseconds, from `min` to `max`. */
export function duration(min: number, max = DURATION_MAX) {
  const range = `from ${formatDuration(min)} to ${formatDuration(max)}`;
  return text(`a duration ${range}, like 200ms, 1.6s, 6m or 1h`, (written) => {
    const value = readDuration(written) ?? Number.NaN;
    return value >= min && value <= max ? value : undefined;
  });
}

/** A schema that parses `3%` into 0.03. */
export const percentage = text('a percentage of at most 50%, like 3%', (written) => {
  const [, number] = /^(\d+(?:\.\d+)?) ?%$/.exec(written.trim()) ?? [];
  const share = Number(number) / 100;
  return share <= 0.5 ? share : undefined;
});

/** Returns a schema for a number from `min` to `max` that passes `isKind`. Messages call such a number `kind`. */
export function number(min: number, max: number, kind = 'number', isKind = Number.isFinite) {
  return text(`a ${kind} from ${min} to ${max}`, (written) => {
    const value = /\d/.test(written) ? Number(written) : Number.NaN;
    return isKind(value) && value >= min && value <= max ? value : undefined;
  });
}

/** Returns a schema for a whole number from `min` to `max`. */
export function integer(min: number, max: number) {
  return number(min, max, 'whole number', Number.isInteger);
}

/**
 * Parses a boolean, or returns undefined if the input is not one. Also accepts yes, no, on and off, which older
 * versions of YAML and many people use.
 */
export function parseBoolean(input: unknown): boolean | undefined {
  if (/^(yes|on|true)$/i.test(String(input))) return true;
  return /^(no|off|false)$/i.test(String(input)) ? false : undefined;
}

export const flag = text('true or false', parseBoolean);

/** Returns a schema that accepts exactly one of these words. */
export function word<const Word extends string>(...words: readonly Word[]) {
  const what = words.map((one) => `"${one}"`).join(' or ');
  return text(what, (written) => words.find((one) => one === written));
}

export const name = text(
  'a name of at most 64 letters, digits, dots, hyphens and underscores that starts with a letter or digit',
  (written) => (NAME_PATTERN.test(written) ? written : undefined),
);

export const address = text('an address like 10.0.0.1:42012 or "[fd00::1]:42012"', (written) =>
  typeof readAddress(written) === 'string' ? undefined : written,
);

/** A schema for the URL of a webhook. Messages do not show the URL, since it often contains a secret. */
export const webhook = text(
  'an address that begins with https://, http:// or file:/',
  webhookUrl,
  true,
);

/** Like `webhook`, for a key that also takes a path, which another schema reads. */
export const webhookOrPath = text(
  'an address that begins with https://, http:// or file:/, or the full path of a program',
  webhookUrl,
  true,
);

/** `file:/PATH` names a file with the address, which is a secret. Only the elector reads that file. */
function webhookUrl(written: string): string | undefined {
  const url = URL.parse(written);
  if (written.startsWith('file:/')) return url?.host === '' ? url.href : undefined;
  return url !== null && /^https?:$/.test(url.protocol) ? url.href : undefined;
}

/** The longest path that the kernel accepts. */
const PATH_BYTES_MAX = 4_095;

/**
 * Returns a schema that yields an absolute path. Relative paths start at `folder`, and `credential:NAME` yields the
 * path of that systemd credential.
 */
export function pathIn(folder: string) {
  return readBy<string>((input) => {
    const credential = credentialName(input);
    if (credential !== undefined) return findCredential(credential);
    const isPath = typeof input === 'string' && input !== '' && isSafeToPrint(input);
    return isPath && Buffer.byteLength(input) <= PATH_BYTES_MAX
      ? { value: resolve(folder, input) }
      : wanted('a path')({ input });
  });
}

/** A schema for a watchdog: `softdog`, or the full path of a device. */
export const watchdog = text(`a path like /dev/watchdog0, or "${SOFTDOG}"`, (written) =>
  isWatchdogDevice(written) ? written : undefined,
);

function isSection(input: unknown): boolean {
  return typeof input === 'object' && input !== null && !Array.isArray(input);
}

/**
 * Returns a schema for a YAML mapping with these keys and no others. The issue of an unknown key lists the known ones,
 * for `checkedContent`.
 */
export function section<const Entries extends v.ObjectEntries>(
  entries: Entries,
  what = 'a section of keys',
) {
  const known = v.never(Object.keys(entries).join(', '));
  // The inferred type allows additional keys, which `v.never` rejects.
  const object = v.objectWithRest(entries, known, 'is missing') as unknown;
  return v.pipe(
    v.custom<object>(isSection, wanted(what)),
    object as v.ObjectSchema<Entries, 'is missing'>,
  );
}

/** Returns a schema for a YAML mapping whose keys the user chooses: `name` checks each key, `entry` each value. */
export function sectionOf<Entry extends v.GenericSchema>(
  name: v.GenericSchema<string, string>,
  entry: Entry,
  what: string,
) {
  return v.pipe(v.custom<object>(isSection, wanted(what)), v.record(name, entry));
}

/** Returns a schema for a YAML mapping with these keys. If the mapping is missing or empty, their defaults apply. */
export function optionalSection<const Keys extends v.ObjectEntries>(entries: Keys, what?: string) {
  return v.nullish(section(entries, what), {});
}

/** The prefix of `credential:NAME`. A key for a path gets the path of that credential, any other key its content. */
const PREFIX = 'credential:';

/** The size limit of a credential whose content becomes a configuration value, in bytes. */
export const CREDENTIAL_BYTES_MAX = 4_096;

/** The name of the credential that a value stands for; undefined: it is an ordinary value. */
function credentialName(value: unknown): string | undefined {
  if (typeof value !== 'string' || !value.startsWith(PREFIX)) return undefined;
  return value.slice(PREFIX.length);
}

/** The path of a credential, or a sentence that says why there is none. */
function findCredential(name: string): Reading<string> {
  // A file name that systemd accepts.
  if (!/^[A-Za-z0-9_][A-Za-z0-9_.@:-]{0,254}$/.test(name)) {
    return 'must be a credential name that contains only letters, digits, dots, hyphens and underscores';
  }
  const places = directories();
  const path = places.map((place) => join(place, name)).find(isFile);
  if (path !== undefined) return { value: path };
  return (
    `needs the credential "${name}", which was not found in ` +
    `${places.join(' or ')}: add LoadCredential=${name}:/path to the systemd unit`
  );
}

/** The content of a credential without surrounding white space, or a sentence that says why there is none. */
function readCredential(name: string): Reading<string> {
  const found = findCredential(name);
  if (typeof found === 'string') return found;
  try {
    const { size } = statSync(found.value);
    if (size <= CREDENTIAL_BYTES_MAX) return { value: readFileSync(found.value, 'utf8').trim() };
    return `needs the credential "${name}", which has ${size} bytes, but at most ${CREDENTIAL_BYTES_MAX} are allowed`;
  } catch (error) {
    return `needs the credential "${name}", which cannot be read: ${messageOf(error)}`;
  }
}

/** Whether a path is in a directory of systemd credentials. systemd alone decides who may open such a file. */
export function isCredential(path: string): boolean {
  return directories().some((directory) => path.startsWith(directory + sep));
}

/** Returns the directories in which systemd credentials are looked up. */
function directories(): readonly string[] {
  const { CREDENTIALS_DIRECTORY: own } = process.env;
  if (own?.startsWith('/')) return [own];
  // When root types koi-admin, that process has no credentials of its own, so it uses those of koi's units.
  return ['koi-elector', 'koi-runner'].map((unit) => `/run/credentials/${unit}.service`);
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}
