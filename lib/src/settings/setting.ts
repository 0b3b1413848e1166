// The settings of agents: how a value in a koi-service.yaml becomes the text in a script's environment.
import { isIP } from 'node:net';
import * as v from 'valibot';
import { normalisedHost } from '../config/config-address.ts';
import {
  duration,
  flag,
  mapped,
  nearest,
  parseBoolean,
  pathIn,
  type Reading,
  readBy,
  section,
  shown,
  wanted,
} from '../config/config-value.ts';

export const SETTING_TYPES = [
  'text',
  'number',
  'duration',
  'boolean',
  'choice',
  'path',
  'address',
] as const;

/** A schema for a text that is not empty. */
export const prose = v.pipe(
  v.string(wanted('text')),
  v.trim(),
  v.minLength(1, 'must not be empty'),
);

/** A schema for a text that becomes one line, even if the file breaks it into several. */
export const sentence = mapped(prose, (written) => written.replaceAll(/\s+/g, ' '));

/** A setting as agent.yaml describes it. */
export const settingSchema = section({
  summary: sentence,
  type: v.picklist(SETTING_TYPES, wanted(`one of ${SETTING_TYPES.join(', ')}`)),
  /** Whether it is a list. A single value is then accepted, too. */
  many: v.optional(flag, 'no'),
  /** Whether an address has a prefix length. */
  prefix: v.optional(flag, 'no'),
  choices: v.optional(v.array(sentence, wanted('a list of choices')), []),
  required: v.optional(flag, 'no'),
  /** These two are as they are written in a file. */
  default: v.optional(v.unknown()),
  example: v.optional(v.unknown()),
});

/** Whole numbers, with both limits included. */
export interface NumberRange {
  readonly from: number;
  readonly to?: number | undefined;
}

interface ValueRule extends Readonly<v.InferOutput<typeof settingSchema>> {
  readonly range?: NumberRange | undefined;
}

export interface Setting extends ValueRule {
  readonly name: string;
  /** The text for scripts if a service does not set it. */
  readonly unset: string;
}

/** Returns the environment variable in which scripts get a setting: `first-host` is `KOI_SET_FIRST_HOST`. */
export function variableOf({ name }: Pick<Setting, 'name'>): string {
  return `KOI_SET_${name.toUpperCase().replaceAll('-', '_')}`;
}

/** Returns a setting's name in camelCase, as the resident agent uses it: `first-host` is `firstHost`. */
export function propertyOf({ name }: Pick<Setting, 'name'>): string {
  return name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

/** The value of a setting. A duration is in milliseconds. */
export type SettingValue = string | number | boolean | readonly SettingValue[];

/**
 * Reads a setting from a service's environment variables, or takes its default, and converts it to its type. Undefined
 * if the value is empty.
 */
export function valueOfSetting(
  setting: Setting,
  variables: Readonly<Record<string, string | undefined>>,
): SettingValue | undefined {
  // A service that runs may have been started before the agent had this setting.
  const text = variables[variableOf(setting)] ?? setting.unset;
  if (text === '') return undefined;
  const valueIn = (line: string): SettingValue => {
    if (setting.type === 'boolean') return line === 'yes';
    return setting.type === 'number' || setting.type === 'duration' ? Number(line) : line;
  };
  return setting.many ? text.split('\n').map(valueIn) : valueIn(text);
}

/**
 * Returns a schema that checks a setting's value in koi-service.yaml, and turns it into the text of its environment
 * variable, with one line for each entry of a list. Relative paths start at `folder`.
 */
export function valueSchema(rule: ValueRule, folder: string) {
  const one = schemaOf(rule, folder);
  const line = v.pipe(
    one,
    v.check((text) => !text.includes('\n'), 'must be a single line, like each entry of a list'),
  );
  const list = mapped(v.array(line), (texts) => texts.join('\n'));
  const value = rule.many ? v.lazy((input) => (Array.isArray(input) ? list : line)) : one;
  const isGiven = (text: string) => !rule.required || text !== '';
  return v.pipe(value, v.check(isGiven, `is missing or empty: set a value${likeOf(rule)}`));
}

/** `, like nginx.service`; empty if there is no example. */
function likeOf({ example }: Pick<ValueRule, 'example'>): string {
  const first: unknown = Array.isArray(example) ? example[0] : example;
  return first === undefined ? '' : `, like ${String(first)}`;
}

function schemaOf(rule: ValueRule, folder: string): v.GenericSchema<unknown, string> {
  const like = likeOf(rule);
  switch (rule.type) {
    case 'text':
      return readBy((input) => readText(input, like));
    case 'number':
      return rule.range === undefined
        ? textBy(`a number${like || ', like 10'}`, (text) => numberIn(text)?.toString())
        : wholeNumber(rule.range, likeOf({ example: rule.example ?? rule.default }));
    case 'duration':
      return mapped(duration(0), (time) => String(Math.round(time)));
    case 'boolean':
      return textBy('yes or no', (text) => {
        const truth = parseBoolean(text);
        return truth === undefined ? undefined : truth ? 'yes' : 'no';
      });
    case 'choice':
      return readBy((input) => readChoice(input, rule.choices));
    case 'path':
      return pathIn(folder);
    case 'address': {
      const [what, usual] = rule.prefix
        ? ['an address with its prefix length', '192.0.2.10/24']
        : ['an IP address', '192.0.2.10'];
      return textBy(`${what}${like || `, like ${usual}`}`, (text) => ipAddress(text, rule.prefix));
    }
  }
}

/**
 * Checks a setting of type `text`. A refusal does not quote the text: it may have a password, and everybody can read
 * the reason.
 */
function readText(input: unknown, like: string): Reading<string> {
  if (input === null || input === undefined) return wanted(`text${like}`)({ input });
  if (typeof input !== 'string')
    return `must be text${like}, not a list or a section: put it in quotes`;
  const hasControls = /[^\P{Cc}\n\t]/u.test(input);
  return hasControls ? `must be text without control characters${like}` : { value: input };
}

function numberIn(text: string): number | undefined {
  const number = text.trim() === '' ? Number.NaN : Number(text);
  const isExact = Math.abs(number) <= Number.MAX_SAFE_INTEGER;
  return isExact && /^-?\d+(\.\d+)?$/.test(String(number)) ? number : undefined;
}

function wholeNumber({ from, to }: NumberRange, like: string) {
  const limits = to === undefined ? `of at least ${from}` : `from ${from} to ${to}`;
  return textBy(`a whole number ${limits}${like}`, (text) => {
    const number = numberIn(text) ?? Number.NaN;
    // In many countries 6.000 is six thousand.
    const isWhole = Number.isInteger(number) && !/\.\d{3}/.test(text);
    return isWhole && number >= from && number <= (to ?? number) ? String(number) : undefined;
  });
}

/** A schema for a text; `read` returns undefined if it is not `what`. */
function textBy(what: string, read: (text: string) => string | undefined) {
  return readBy<string>((input) => {
    const value = typeof input === 'string' ? read(input) : undefined;
    return value === undefined ? wanted(what)({ input }) : { value };
  });
}

/** One of the choices, or the reason why it is none of them. */
function readChoice(input: unknown, choices: readonly string[]): Reading<string> {
  const isChoice = typeof input === 'string' && choices.includes(input);
  return isChoice ? { value: input } : notAChoice(input, choices);
}

/** Returns the error message for a value that is none of the choices, with a suggestion if it resembles one. */
export function notAChoice(input: unknown, choices: readonly string[]): string {
  const near = typeof input === 'string' ? nearest(input, choices) : undefined;
  const meant = near === undefined ? '' : `: did you mean ${near}?`;
  return `must be one of ${choices.join(', ')}, not ${shown(input)}${meant}`;
}

/** Returns an IP address in the form that `ip` prints, or undefined if it is invalid. */
function ipAddress(text: string, hasPrefix: boolean): string | undefined {
  const [, host = '', length] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text.trim()) ?? [];
  const version = isIP(host);
  if (version === 0 || hasPrefix !== (length !== undefined)) return undefined;
  // An address with a zone, as in fe80::1%eth0, stays as it is.
  const isZoned = host.includes('%');
  const address = isZoned ? host : normalisedHost(host);
  if (!hasPrefix) return address;
  const lengthMax = version === 4 ? 32 : 128;
  return isZoned || Number(length) > lengthMax ? undefined : `${address}/${Number(length)}`;
}
