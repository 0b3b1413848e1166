// Writes koi.yaml and each koi-service.yaml again for a report, with only the values that are known to be harmless.
// Nobody can list the ways in which a command line spells a password. Comments are left out, too.
import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { ACTIONS } from '@koi/lib/base/service-action';
import { ConfigError } from '@koi/lib/config/config-error';
import { ConfigSource } from '@koi/lib/config/config-source';
import type { Agent } from '@koi/lib/settings/agent-file';
import { LOCAL_PREFIX } from '@koi/lib/settings/agent-folders';
import type { Setting } from '@koi/lib/settings/setting';
import { stringify } from 'yaml';
import { HIDDEN } from './secret-filter.ts';

/** A settings file as a diagnostic report contains it. */
export interface RedactedFile {
  readonly text: string;
  /** The values that are left out, and so must not appear in the logs either. */
  readonly hidden: readonly string[];
}

type KeyPath = readonly (string | number)[];
/** Whether the value at this key is harmless, so that a report may show it. */
type Judge = (value: string, path: KeyPath) => boolean;

/** The sections of koi.yaml with only names, addresses, times and paths. The address of a webhook is a password. */
const HARMLESS_SECTIONS: readonly unknown[] = [
  ...['cluster', 'name', 'electors', 'preempt', 'elector', 'runner'],
  ...['timing', 'services', 'recovery', 'http', 'tls'],
];

/** The agents' settings of the type `text` that name a host, a user, a unit, a program or a session. */
const NAMES: readonly string[] = [
  ...['first-host', 'read-replicas', 'delayed-replicas', 'tls-domain', 'interface'],
  ...['cluster', 'service', 'user', 'program', 'resource-agent', 'unit', 'base-unit'],
  ...['name', 'zone', 'take-over', 'bgp-sessions', 'triggers'],
];

const NAME = /^[\w@./-]+$/;
const HOST_ADDRESS = /^[\w.-]+=(\d+(\.\d+){3}|[\da-f]*:[\da-f:.]+)$/i;
const AMOUNT = /^(\d[\d.]* ?(ms|s|m|h|d)? ?)+$/;
const KEY = /^[a-z][a-zA-Z-]*$/;

/**
 * Redacts the text of a valid koi.yaml for a diagnostic report. Returns the text with only harmless values, and the
 * values that it hides.
 */
export function redactConfig(written: string): RedactedFile {
  const { content } = new ConfigSource(written, 'koi.yaml');
  // The file is valid, so it has only known keys and the names of groups.
  return redact(content, /^/, (_, [section, key]) =>
    section === 'notify' ? key === undefined : HARMLESS_SECTIONS.includes(section),
  );
}

/**
 * Redacts the text of a koi-service.yaml for a diagnostic report. Returns the text with only the values that are
 * harmless for its agent, and the values that it hides. Invalid YAML is hidden entirely.
 */
export function redactService(written: string, agents: readonly Agent[]): RedactedFile {
  let content: unknown;
  try {
    content = new ConfigSource(written, 'koi-service.yaml').content;
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    const hidden = written.replaceAll(/^\s*(#.*|[a-z-]+:)/gm, '').split(/[\s,[\]{}"'*&!]+/);
    return { text: `# This file is not valid YAML: see check-config.txt.\n`, hidden };
  }
  const agent = agents.find(({ name }) => name === Object(content).agent);
  return redact(content, KEY, (value, [key, ...below]) => {
    if (key === 'agent') return value === agent?.name;
    if (ACTIONS.some((action) => action === key)) return below.length <= 1 && AMOUNT.test(value);
    const setting = agent?.settings.find(({ name }) => name === key);
    // koi cannot know what the texts of a local agent mean.
    if (agent?.name.startsWith(LOCAL_PREFIX) && setting?.type === 'text') return false;
    return setting !== undefined && below.length <= 1 && isHarmless(value, setting, below[0]);
  });
}

/**
 * Whether a report may show this value of a setting. Its form counts too: a file with a mistake may have anything in
 * any place.
 */
function isHarmless(value: string, { name, type, choices }: Setting, index: unknown): boolean {
  switch (type) {
    case 'number':
    case 'duration':
      return AMOUNT.test(value);
    case 'boolean':
      return /^(yes|no|true|false|on|off)$/i.test(value);
    case 'choice':
      return choices.includes(value);
    case 'address':
      return /^(\d+(\.\d+){3}|[\da-f]*:[\da-f:.]+)(\/\d+)?$/i.test(value);
    case 'path':
      return isPath(value);
    case 'text':
      if (name === 'command') return (index ?? 0) === 0 && NAME.test(value);
      if (name === 'addresses') return HOST_ADDRESS.test(value);
      return NAMES.includes(name) && NAME.test(value);
  }
}

/**
 * Whether the value is an absolute path in an existing directory. A password in place of the name of its file has no
 * directory.
 */
function isPath(value: string): boolean {
  return /^\/.+\//.test(value) && NAME.test(value) && existsSync(dirname(value));
}

/** Writes parsed YAML again, and hides the values that `judge` refuses and the keys that do not match `keyForm`. */
function redact(content: unknown, keyForm: RegExp, judge: Judge): RedactedFile {
  const hidden: string[] = [];
  const hide = (text: string) => {
    hidden.push(text);
    return HIDDEN;
  };
  const filter = (value: unknown, path: KeyPath): unknown => {
    if (value === null) return value;
    if (typeof value !== 'object') return judge(`${value}`, path) ? value : hide(`${value}`);
    if (Array.isArray(value)) return value.map((entry, index) => filter(entry, [...path, index]));
    // A key without a value, or in an entry of a list, is often a part of a text with a colon or a comma.
    const isText = keyForm === KEY && path.some((step) => typeof step === 'number');
    const entries = Object.entries(value).map(([key, entry]) => [
      keyForm.test(key) && entry !== null && !isText ? key : hide(key),
      filter(entry, [...path, key]),
    ]);
    return Object.fromEntries(entries);
  };
  return {
    text: stringify(filter(content, []), { schema: 'failsafe', customTags: ['null'] }),
    hidden,
  };
}
