// Reads the configuration again while a daemon runs. Some changes take effect at once, others are reported as waiting
// for a restart, and a wrong file changes nothing.
import { isDeepStrictEqual } from 'node:util';
import type { Clock, WallTime } from '../base/time.ts';
import { type Config, type Daemon, RELOADED, unusedKeys } from '../config/config.ts';
import { ConfigError, problemWith } from '../config/config-error.ts';
import { configWarnings, loadSafeConfig } from '../config/config-safety.ts';
import type { Log } from '../log/log.ts';
import { TlsFileError } from '../tls/tls-files.ts';
import type { TlsReload } from '../tls/tls-reload.ts';

/** The changes of a reload, as keys of the file. */
export interface ReloadOutcome {
  readonly applied: string[];
  /** Keys that are changed in the file and take effect after a restart. */
  readonly restart: string[];
}

export interface ConfigReloadOptions {
  readonly config: Config;
  readonly daemon: Daemon;
  readonly clock: Pick<Clock, 'wall'>;
  /** Reads the certificates again. Absent: there are none. */
  readonly tls?: Pick<TlsReload, 'reload'> | undefined;
  readonly log: Pick<Log, 'info' | 'warn' | 'error'>;
}

export class ConfigReload {
  readonly #options: ConfigReloadOptions;
  /** The configuration that was last applied. */
  #applied: Config;
  readonly #warned: Set<string>;
  #readAt: WallTime;
  #apply: (config: Config) => void = () => {};
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: ConfigReloadOptions) {
    const { config, daemon, clock } = options;
    this.#options = options;
    this.#applied = config;
    this.#warned = new Set(configWarnings(config, daemon));
    this.#readAt = clock.wall();
  }

  get file(): string {
    return this.#options.config.file;
  }

  /** When the file was last read without mistakes, by this host's wall clock. */
  get readAt(): WallTime {
    return this.#readAt;
  }

  /** Sets the function that applies a changed configuration. It uses only keys that a reload can change. */
  onChange(apply: (config: Config) => void): void {
    this.#apply = apply;
  }

  /**
   * Reads the file and the certificates again, and applies the changes that need no restart. Rejects with a
   * `ConfigError` if either is wrong. `orderedBy` is for the log.
   */
  reload(orderedBy: string): Promise<ReloadOutcome> {
    // One reload after the other, or the older content might be applied last.
    const reload = this.#last.then(() => this.#reload(orderedBy));
    this.#last = reload.catch(() => {});
    return reload;
  }

  async #reload(orderedBy: string): Promise<ReloadOutcome> {
    const { log, daemon, tls } = this.#options;
    try {
      const config = await loadSafeConfig(this.file, { daemon, regularFileOnly: true });
      // Turning certificates on or off needs a restart. New files, and new contents, are used now.
      const renewed = typeof config.tls === 'object' && (await tls?.reload(config.tls));
      const outcome = this.#take(config);
      if (renewed) outcome.applied.push('certificates');
      log.info(`${orderedBy}: ${describeOutcome(this.file, outcome)}`);
      for (const warning of configWarnings(config, daemon)) {
        if (!this.#warned.has(warning)) log.warn(warning);
        this.#warned.add(warning);
      }
      return outcome;
    } catch (caught) {
      const isTls = caught instanceof TlsFileError;
      const error = isTls
        ? new ConfigError([problemWith(this.file, caught.message, 'tls')])
        : caught;
      if (!(error instanceof ConfigError)) throw error;
      log.error(
        `${orderedBy}: the configuration is invalid, so the previous one stays in effect:\n${error.message}`,
      );
      throw error;
    }
  }

  /** Applies the changed keys that can be reloaded. Returns them, and those that need a restart. */
  #take(config: Config): ReloadOutcome {
    const { clock, config: first, daemon } = this.#options;
    this.#readAt = clock.wall();
    const applied = changedKeys(this.#applied, config).filter((key) =>
      RELOADED[daemon].includes(key),
    );
    const reloaded = Object.values(RELOADED).flat();
    const unused = unusedKeys(daemon, first);
    const restart = changedKeys(first, config).filter(
      (key) => !reloaded.includes(key) && !unused.includes(key.split('.', 1)[0] ?? ''),
    );
    this.#applied = config;
    if (applied.length > 0) this.#apply(config);
    return { applied, restart };
  }
}

/** The keys that differ between two configurations, in the order of the file. */
function changedKeys(before: Config, after: Config): readonly string[] {
  const one = valuesOf(before);
  const other = valuesOf(after);
  const keys = new Set([...other.keys(), ...one.keys()]);
  return [...keys].filter((key) => !isDeepStrictEqual(one.get(key), other.get(key)));
}

/** The values by their keys. Keys in sections have the section's name, as in `timing.heartbeat`. */
function valuesOf(config: Config): ReadonlyMap<string, unknown> {
  const found = Object.entries(config).flatMap(([key, value]): (readonly [string, unknown])[] => {
    const isSection = typeof value === 'object' && !Array.isArray(value) && key !== 'notify';
    if (!isSection) return [[key, value]];
    return Object.entries(value).map(([inner, one]) => [`${key}.${inner}`, one]);
  });
  return new Map(found);
}

function describeOutcome(file: string, { applied, restart }: ReloadOutcome): string {
  if (applied.length + restart.length === 0) return `reloaded ${file}: nothing has changed`;
  const parts: string[] = [];
  if (applied.length > 0) parts.push(`now in effect: ${applied.join(', ')}`);
  if (restart.length > 0)
    parts.push(`changed, but not in effect until a restart: ${restart.join(', ')}`);
  return `reloaded ${file}; ${parts.join('; ')}`;
}
