// Checks how the keys of a configuration fit together. The schema checks single keys.
import { NAME_PATTERN } from '../base/name-pattern.ts';
import type { Config, Daemon, ElectorEntry } from './config.ts';
import { isLoopback, readAddress } from './config-address.ts';
import { formatDuration } from './config-duration.ts';
import type { ConfigProblem } from './config-error.ts';
import type { ConfigSource, KeyPath } from './config-source.ts';
import { checkTimes } from './timing-rules.ts';
import { WATCHDOG_TIMEOUT_MIN } from './watchdog-device.ts';

/**
 * Returns the problems that involve several keys: a name or address used twice, unsafe times, an address other than
 * loopback without TLS, or, for koi-elector only, this host missing from the elector list. `listed` are the electors in
 * the order of the file; `config` has them sorted.
 */
export function checkConfig(
  config: Config,
  listed: readonly ElectorEntry[],
  source: ConfigSource,
  daemon: Daemon | undefined,
): ConfigProblem[] {
  const { name, timing, tls, elector } = config;
  const problems = checkDuplicates(listed, source);
  const refuse = (path: KeyPath, text: string) => problems.push(source.atValue(path, text));
  if (!NAME_PATTERN.test(name)) {
    refuse(
      ['name'],
      `is missing, and this host's name "${name}" cannot be used as the default: add this key`,
    );
  }
  for (const { key, text } of checkTimes(timing, listed.length)) refuse(['timing', key], text);
  if (config.runner.watchdog !== undefined && timing.demoteGrace < WATCHDOG_TIMEOUT_MIN) {
    const least = `needs a timing.demoteGrace of at least ${formatDuration(WATCHDOG_TIMEOUT_MIN)}`;
    const remedy = 'choose longer timeouts with koi-setup set-times, or remove this key';
    refuse(
      ['runner', 'watchdog'],
      `${least}, not ${formatDuration(timing.demoteGrace)}, because its timer counts whole seconds: ${remedy}`,
    );
  }
  const open = listed.findIndex(({ address }) => !isLoopback(address));
  if (tls === 'absent' && open >= 0) {
    // One report is enough: one decision repairs all of them.
    refuse(['electors', open, 'address'], `${listed[open]?.address} ${NO_TLS}`);
  } else if (tls === 'absent' && elector.listen !== undefined && !isLoopback(elector.listen)) {
    refuse(['elector', 'listen'], `${elector.listen} ${NO_TLS}`);
  }
  const names = listed.map((one) => one.name);
  if (daemon === 'elector' && !names.includes(name)) {
    const text = `${name} is not in the elector list (${names.join(', ')}), so no elector can run here`;
    refuse(['name'], `${text}: correct it, or add this host to the list`);
  }
  return problems;
}

const NO_TLS =
  'is not a loopback address. Without tls, only 127.0.0.0/8, ::1 and localhost are allowed: ' +
  'set up tls, write "tls: insecure" if you trust the network, or use loopback addresses for a test';

function checkDuplicates(listed: readonly ElectorEntry[], source: ConfigSource): ConfigProblem[] {
  return (['name', 'address'] as const).flatMap((key) => {
    const values = listed.map((elector) =>
      key === 'name' ? elector.name : canonical(elector.address),
    );
    return values.flatMap((value, index) => {
      const first = values.indexOf(value);
      if (first === index) return [];
      const { line } = source.atValue(['electors', first, key], '');
      const text =
        `${listed[index]?.[key]} is already used by the elector on line ` +
        `${line}: each elector needs its own ${key}`;
      return [source.atValue(['electors', index, key], text)];
    });
  });
}

/** Returns a key that is equal for two spellings of one address: host names ignore case, and ports leading zeros. */
function canonical(address: string): string {
  const read = readAddress(address);
  return typeof read === 'string' ? address : `${read.host.toLowerCase()} ${read.port}`;
}
