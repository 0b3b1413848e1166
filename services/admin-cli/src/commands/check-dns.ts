// Checks the settings of the agent dns, before the agent runs. It does not ask the name server: `try --dry-run` does.
import { isIP } from 'node:net';
import { isLoopbackHost, normalisedHost } from '@koi/lib/config/config-address';
import { readConfigText } from '@koi/lib/config/config-file';
import { ConfigSource } from '@koi/lib/config/config-source';
import { GuardedPath } from '@koi/lib/config/guarded-path';
import { agentNameOf } from '@koi/lib/settings/agent-folders';
import type { ServiceSettings } from '@koi/lib/settings/service-file';
import { variableOf } from '@koi/lib/settings/setting';

interface Mistake {
  readonly setting: string;
  /** The index of the wrong entry, if the setting is a list. */
  readonly index?: number;
  readonly text: string;
}

const LABEL = /^[a-z0-9_][a-z0-9_-]{0,62}$/;
/** The maximum length of the DNS name. The name of its marker record is five characters longer, and may have 253. */
const NAME_LENGTH_MAX = 248;
const KEY_CLAUSES = [
  /\balgorithm\s+"?hmac-(md5|sha(1|224|256|384|512))(-\d+)?"?\s*;/i,
  /\bsecret\s+"?[\w+/=\s]+"?\s*;/i,
];
const TTL_MAX = 86_400_000;
const INTERVAL_MIN = 1_000;

function normalizeName(name: string): string {
  return name.toLowerCase().replace(/\.$/, '');
}

function isName(name: string): boolean {
  return name.length <= NAME_LENGTH_MAX && name.split('.').every((label) => LABEL.test(label));
}

function nameMistakes(name: string, zone: string): readonly Mistake[] {
  if (!isName(name) || !name.includes('.') || isIP(name) !== 0) {
    const text =
      'must be a fully qualified name, made of letters, digits, hyphens and dots, like db.example.com';
    return [{ setting: 'name', text }];
  }
  if (zone === '' || `.${name}`.endsWith(`.${zone}`)) return [];
  const text = `must be a suffix of ${name}, like ${name.replace(/^[^.]*\./, '')}`;
  return [{ setting: 'zone', text }];
}

/**
 * Returns what is wrong with a HOST=ADDRESS entry, or undefined if nothing is. An address must have its short form,
 * since the agent compares addresses as texts with those that dig prints.
 */
function faultOfEntry(entry: string): string | undefined {
  const [, address = ''] = /^[A-Za-z0-9][\w.-]*=([^%]*)$/.exec(entry) ?? [];
  if (isIP(address) === 0) return 'must be HOST=ADDRESS without a prefix length, like a=192.0.2.1';
  if (isLoopbackHost(address))
    return `clients cannot reach ${address}: use the host's network address`;
  const printed = normalisedHost(address);
  return printed === address ? undefined : `write ${address} in its short form: ${printed}`;
}

function addressMistakes(list: string, host: string): readonly Mistake[] {
  if (list === '') return [];
  const entries = list.split('\n');
  const mistakes = entries.flatMap((entry, index) => {
    const text = faultOfEntry(entry);
    return text === undefined ? [] : [{ setting: 'addresses', index, text }];
  });
  if (mistakes.length > 0 || entries.some((entry) => entry.startsWith(`${host}=`))) return mistakes;
  return [{ setting: 'addresses', text: `has no entry for this host: add ${host}=ADDRESS` }];
}

/** Returns the text of a file, or undefined if it cannot be read, which `checkNamedFiles` reports. */
function contentOf(path: string): string | undefined {
  try {
    using place = new GuardedPath(path);
    return place.read().bytes.toString();
  } catch {
    return undefined;
  }
}

/** Returns the mistakes in a TSIG key file. They do not quote the file, which has the secret. */
function keyMistakes(path: string): readonly Mistake[] {
  const content = contentOf(path) ?? '';
  if (content.startsWith('\uFEFF')) {
    const text = `${path} starts with a byte-order mark, which nsupdate rejects: remove the mark`;
    return [{ setting: 'key-file', text }];
  }
  const bare = content.replaceAll(/("[^"]*")|(?:#|\/\/).*|\/\*[\s\S]*?\*\//g, '$1').trim();
  const [, clauses = ''] = /^key\s+(?:"[^"]+"|\S+)\s*\{([^{}]*)\}\s*;$/i.exec(bare) ?? [];
  if (content.trim() === '' || KEY_CLAUSES.every((clause) => clause.test(clauses))) return [];
  const wanted = 'only a file that contains a single key, with an algorithm such as hmac-sha256';
  const text =
    `${path} is not a TSIG key: ` +
    `use the format that tsig-keygen prints (see guides/dns.md). dig accepts ${wanted}`;
  return [{ setting: 'key-file', text }];
}

/**
 * Returns the errors in the settings of a service with the agent dns, with their positions in its koi-service.yaml,
 * `file`. Empty for any other agent. `host` is the name of this host.
 */
export async function checkDns(file: string, settings: ServiceSettings, host: string) {
  if (agentNameOf(settings) !== 'dns') return [];
  const value = (name: string) => settings.variables[variableOf({ name })] ?? '';
  const demand = (setting: string, holds: boolean, text: string) =>
    holds ? [] : [{ setting, text }];
  const [ttl, holder] = [Number(value('ttl')), value('take-over')];
  const mistakes: readonly Mistake[] = [
    ...nameMistakes(normalizeName(value('name')), normalizeName(value('zone'))),
    ...demand('server', !value('server').includes('%'), 'must not be a link-local address'),
    ...keyMistakes(value('key-file')),
    ...addressMistakes(value('addresses'), host),
    ...demand(
      'ttl',
      ttl % 1_000 === 0 && ttl <= TTL_MAX,
      'must be a whole number of seconds, up to one day, like 5s',
    ),
    ...demand('interval', Number(value('interval')) >= INTERVAL_MIN, 'must be at least 1s'),
    ...demand(
      'take-over',
      holder === '' || /^[\w:-]*[.:-][\w.:-]*$/.test(holder),
      'must be the address, the CNAME target or the owner that the dns-name check reports',
    ),
  ];
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  return mistakes.map(({ setting, index, text }) => {
    const isEntry = index !== undefined && source.has([setting, index]);
    return source.atValue(isEntry ? [setting, index] : [setting], text);
  });
}
