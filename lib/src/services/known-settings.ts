// Remembers the last valid koi-service.yaml of each service: if the file is wrong later, these settings stay in force.
import { join } from 'node:path';
import { ConfigError, describeProblem } from '../config/config-error.ts';
import { AGENT_FILE } from '../settings/agent-file.ts';
import { TRAITS_FILE } from '../settings/agent-traits.ts';
import { RANGES_FILE } from '../settings/number-ranges.ts';
import { readServiceFile, SERVICE_FILE, type ServiceSettings } from '../settings/service-file.ts';
import { ABSENT, printOf } from './script-fingerprint.ts';
import type { FolderEntry } from './service-place.ts';

const MISTAKES_TOLD_MAX = 3;

export interface SettingsInForce {
  /** Undefined: the file has never been valid. */
  readonly settings: ServiceSettings | undefined;
  /** The mistakes in the current file; empty: there are none. */
  readonly mistake: string;
  /** The fingerprint of the file when it was read. */
  readonly print: string;
}

interface Valid {
  readonly settings: ServiceSettings;
  /** The fingerprints of the files that these settings come from; empty: they must be read again. */
  readonly prints: string;
}

const NONE: ServiceSettings = { agent: '', variables: {}, status: {}, timeouts: {} };

export class KnownSettings {
  readonly #agents: string;
  /** By the directory of the service. */
  readonly #valid: Map<string, Valid>;

  /** `found`: services of an earlier process. */
  constructor(agents: string, found: readonly FolderEntry[]) {
    this.#agents = agents;
    this.#valid = new Map(found.flatMap(validIn));
  }

  /** The settings in force for the service in a directory; undefined: it has no such file. */
  async of(directory: string): Promise<SettingsInForce | undefined> {
    const file = join(directory, SERVICE_FILE);
    const print = await printOf(file);
    if (print === ABSENT) {
      this.#valid.set(directory, { settings: NONE, prints: '' });
      return undefined;
    }
    const valid = this.#valid.get(directory);
    if (valid !== undefined && valid.prints === (await printsWith(print, valid.settings))) {
      return { settings: valid.settings, mistake: '', print };
    }
    try {
      return { settings: await readServiceFile(file, this.#agents), mistake: '', print };
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      const told = error.problems.slice(0, MISTAKES_TOLD_MAX).map(describeProblem);
      const more = error.problems.length - told.length;
      const mistake = `${told.join('; ')}${more > 0 ? ` (and ${more} more)` : ''}`;
      return { settings: valid?.settings, mistake, print };
    }
  }

  /** Remembers settings in force. Nobody else may have been able to write them. */
  async keep(directory: string, { settings, mistake, print }: SettingsInForce): Promise<void> {
    if (settings === undefined || mistake !== '') return;
    this.#valid.set(directory, { settings, prints: await printsWith(print, settings) });
  }
}

async function printsWith(print: string, { agent }: ServiceSettings): Promise<string> {
  const files = agent === '' ? [] : [AGENT_FILE, TRAITS_FILE, RANGES_FILE];
  return [print, ...(await Promise.all(files.map((file) => printOf(join(agent, file)))))].join(' ');
}

/** The settings in the record of an earlier process, for a service without objections. */
function validIn({ place, objection, status = {}, timeouts = {}, digests = '' }: FolderEntry) {
  if (place.kind !== 'directory' || objection !== undefined) return [];
  const { agent = '', variables = {}, restart = {}, isIdleStandby = false } = place.settings ?? {};
  const settings = { agent, variables, restart, isIdleStandby, digests, status, timeouts };
  const valid: Valid = { settings, prints: '' };
  return [[place.directory, valid] as const];
}
