// Reads the words SETTING=VALUE of the command line, and compares them with a service that exists.

import { deepEqual } from '@koi/lib/base/deep-equal';
import { ACTIONS } from '@koi/lib/base/service-action';
import { nearest } from '@koi/lib/config/config-value';
import { contentIfValid } from '@koi/lib/config/yaml-parser';
import type { AgentFacts, Written } from '@koi/lib/services/host-inventory';
import { valueSchema } from '@koi/lib/settings/setting';
import { misused } from '@koi/lib/terminal/command-failure';
import { DATABASE_KINDS } from './database-kinds.ts';
import { hasTypedSame, NO_PROPOSAL } from './same-draft.ts';

type Rule = AgentFacts['settings'][number];

/** The text that scripts get for a value, or what is wrong with it. */
function read(rule: Rule, value: unknown): { text: string } | { fault: string } {
  const result = valueSchema(rule, '/')['~standard'].validate(value);
  if (result instanceof Promise) throw new Error("a setting's schema must validate synchronously");
  return result.issues ? { fault: result.issues[0]?.message ?? '' } : { text: result.value };
}

/**
 * Returns the agent's rule for a setting, or throws. A list can be named in the singular: `address` for `addresses`.
 */
function ruleFor(key: string, { name: agent, settings }: AgentFacts): Rule {
  const rule =
    settings.find(({ name }) => name === key) ??
    settings.find(({ name, many }) => many && [`${key}s`, `${key}es`].includes(name));
  if (rule !== undefined) return rule;
  const names = settings.map(({ name }) => name);
  const near = nearest(key, names);
  throw misused(
    `the agent ${agent} has no setting ${key}${near === undefined ? '' : `: did you mean ${near}?`}`,
    names.length === 0 ? 'it has no settings' : `its settings are ${names.join(', ')}`,
  );
}

/** Parses a value like `[a, b]` as a list. Any other value is a single entry. */
function entriesIn(key: string, value: string): readonly unknown[] {
  if (!value.startsWith('[')) return [value];
  const entries = contentIfValid(value);
  if (Array.isArray(entries)) return entries;
  throw misused(`${key}: must be a list like [a, b]`, 'or repeat the setting for each entry');
}

/**
 * Returns the value of a key such as `status.fall`. A check may be a list or a section in YAML, and a repeated one is a
 * list too. The hosts validate it.
 */
function sectionValue(key: string, value: string, earlier: unknown): unknown {
  if (key !== 'status.master' && key !== 'status.standby') return value;
  if (earlier !== undefined) {
    if (/^\w+:\/\//.test(String(earlier)) || /^[[{]/.test(value))
      throw misused(`${key} is given twice`, 'put each check after the unit= that it applies to');
    return [earlier, value].flat();
  }
  if (!/^[[{]/.test(value)) return value;
  const check = contentIfValid(value);
  if (check !== undefined) return check;
  throw misused(`${key}: must be a URL, or a command in quotes like '[apachectl, -t]'`);
}

/** Returns the section `same` with one more typed word. The hosts validate its entries. */
function sameValue(key: string, value: string, earlier: unknown): unknown {
  if (key === 'same' && value === NO_PROPOSAL && earlier === undefined) return value;
  const [, list] = /^same\.(package|path)s?$/.exec(key) ?? [];
  if (list === undefined || earlier === NO_PROPOSAL)
    throw misused(
      `${key}: use same.packages=NAME or same.paths=PATH, or only same=${NO_PROPOSAL} to compare nothing`,
    );
  const section = Object(earlier);
  return { ...section, [`${list}s`]: [...(section[`${list}s`] ?? []), ...entriesIn(key, value)] };
}

function requireValid(rule: Rule, value: unknown): void {
  const reading = read(rule, value);
  if ('fault' in reading) throw misused(`${rule.name}: ${reading.fault}`);
  // The service's directory gets no other files.
  if (rule.type === 'path' && [value].flat().some((one) => /^[^/$]/.test(String(one))))
    throw misused(`${rule.name}: must be an absolute path on the hosts`);
}

/**
 * Parses the arguments SETTING=VALUE into a service's settings. Throws for a setting that the agent lacks, and for a
 * wrong value.
 */
export function readTypedSettings(words: readonly string[], agent: AgentFacts): Written {
  const typed: Record<string, unknown> = {};
  for (const word of words) {
    const [, key, value] = /^([^=]+)=(.*)$/s.exec(word) ?? [];
    if (key === undefined || value === undefined) throw misused(`${word}: must be SETTING=VALUE`);
    const [action = '', part, deeper] = key.split('.');
    if (ACTIONS.some((one) => one === action)) {
      if (part === undefined || deeper !== undefined)
        throw misused(`${key}: name one of its keys, as in ${key}.timeout=20s`);
      const section = Object(typed[action]);
      typed[action] = { ...section, [part]: sectionValue(key, value, section[part]) };
    } else if (action === 'same' && !agent.settings.some(({ name }) => name === 'same')) {
      typed[action] = sameValue(key, value, typed[action]);
    } else if (key === 'first-host' && DATABASE_KINDS[agent.name]?.startsOnMaster) {
      // The agent has no such setting, but the command needs to know where the data are.
      typed[key] = value;
    } else {
      const { name, many } = ruleFor(key, agent);
      if (!many && name in typed) throw misused(`${name} is given twice`);
      typed[name] = many ? [typed[name] ?? [], entriesIn(key, value)].flat() : value;
    }
  }
  for (const rule of agent.settings) if (rule.name in typed) requireValid(rule, typed[rule.name]);
  return typed;
}

/**
 * Returns the effective value of the setting `name`, as the text that scripts get: the written value, or else the
 * agent's default. Empty if there is neither.
 */
export function textInForce(
  agent: Pick<AgentFacts, 'settings'>,
  written: Written,
  name: string,
): string {
  const rule = agent.settings.find((one) => one.name === name);
  if (rule === undefined || written[name] === undefined) return rule?.unset ?? '';
  const reading = read(rule, written[name]);
  return 'text' in reading ? reading.text : JSON.stringify(written[name]);
}

/**
 * Returns the names of the typed settings whose values differ from those of the existing service, `present`. Settings
 * that were not typed are ignored.
 */
export function differingSettings(agent: AgentFacts, typed: Written, present: Written) {
  return Object.keys(typed).filter((name) => {
    if (name === 'same' && !agent.settings.some((one) => one.name === name))
      return !hasTypedSame(typed, present);
    if (!ACTIONS.some((action) => action === name))
      return textInForce(agent, typed, name) !== textInForce(agent, present, name);
    const section = { ...Object(present[name]) };
    return !deepEqual({ ...section, ...Object(typed[name]) }, section);
  });
}

/** Returns the usage error for a required setting that was not given, with an example. */
export function missingSetting({ name: agent, settings }: AgentFacts, name: string) {
  const rule = settings.find((one) => one.name === name);
  const [example = 'VALUE'] = [rule?.example ?? []].flat();
  return misused(
    `the agent ${agent} needs the setting ${name}: ${rule?.summary}`,
    `add ${name}=${example}`,
  );
}
