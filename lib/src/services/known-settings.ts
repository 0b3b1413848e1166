// Remembers the last valid koi-service.yaml of each service: if the file is wrong later, these settings stay in force.
import { join } from 'node:path';
import { ConfigError, describeProblem } from '../config/config-error.ts';
import { AGENT_FILE, type AgentFolders, agentNameOf } from '../settings/agent-folders.ts';
import { TRAITS_FILE } from '../settings/agent-traits.ts';
import { pathsInAgent } from '../settings/local-agent.ts';
import { RANGES_FILE } from '../settings/number-ranges.ts';
import { readServiceFile, SERVICE_FILE, type ServiceSettings } from '../settings/service-file.ts';
import { CONFIGURATIONS } from '../settings/usual-cluster.ts';
import { ABSENT, readFingerprint } from './script-fingerprint.ts';
import type { FolderEntry } from './service-place.ts';

const MISTAKES_SHOWN_MAX = 3;

export interface SettingsInForce {
  /** Undefined: the file has never been valid. */
  readonly settings: ServiceSettings | undefined;
  /** The mistakes in the current file, or in its agent; empty: there are none. */
  readonly mistake: string;
  readonly isAgentWrong?: boolean;
  /** The fingerprint of the file when it was read. */
  readonly print: string;
  /**
   * The fingerprints of the file and of its last agent's files. They are taken before the files are read, so no change
   * gets lost.
   */
  readonly prints: string;
}

interface Valid {
  readonly settings: ServiceSettings;
  /** The fingerprints of the files that these settings come from; empty: they must be read again. */
  readonly prints: string;
}

const NONE: ServiceSettings = { agent: '', variables: {}, status: {}, timeouts: {} };

export class KnownSettings {
  readonly #agents: AgentFolders;
  /** By the directory of the service. */
  readonly #valid: Map<string, Valid>;

  /** `found`: services of an earlier process. */
  constructor(agents: AgentFolders, found: readonly FolderEntry[]) {
    this.#agents = agents;
    this.#valid = new Map(found.flatMap(validIn));
  }

  /** The settings in force for the service in a directory; undefined: it has no such file. */
  async of(directory: string): Promise<SettingsInForce | undefined> {
    const file = join(directory, SERVICE_FILE);
    const print = await readFingerprint(file);
    if (print === ABSENT) {
      this.#valid.set(directory, { settings: NONE, prints: '' });
      return undefined;
    }
    const valid = this.#valid.get(directory);
    const prints = await withAgentFingerprints(print, valid?.settings ?? NONE);
    if (valid?.prints === prints) return { settings: valid.settings, mistake: '', print, prints };
    try {
      return { settings: await readServiceFile(file, this.#agents), mistake: '', print, prints };
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      const told = error.problems.slice(0, MISTAKES_SHOWN_MAX).map(describeProblem);
      const more = error.problems.length - told.length;
      const mistake = `${told.join('; ')}${more > 0 ? ` (and ${more} more)` : ''}`;
      const isAgentWrong = error.problems.every((problem) => problem.file !== file);
      return { settings: valid?.settings, mistake, isAgentWrong, print, prints };
    }
  }

  /**
   * Remembers the settings if they are valid. Call it only after checking that other users cannot change their files.
   */
  keep(directory: string, { settings, mistake, prints }: SettingsInForce): void {
    if (settings === undefined || mistake !== '') return;
    this.#valid.set(directory, { settings, prints });
  }
}

/** Appends the fingerprints of the other files on which the settings depend to that of the koi-service.yaml. */
async function withAgentFingerprints(print: string, settings: ServiceSettings): Promise<string> {
  const files = (await filesReadFor(settings)).map((file) => join(settings.agent, file));
  // PostgreSQL may be installed after its service.
  if (agentNameOf(settings) === 'postgresql') files.push(CONFIGURATIONS);
  return [print, ...(await Promise.all(files.map(readFingerprint)))].join(' ');
}

/** The files of an agent from which these settings follow. */
async function filesReadFor({ agent, isLocalAgent }: ServiceSettings): Promise<readonly string[]> {
  if (isLocalAgent) return ['.', ...(await pathsInAgent(agent))];
  return agent === '' ? [] : [AGENT_FILE, TRAITS_FILE, RANGES_FILE];
}

/** The settings in the record of an earlier process, for a service without objections. */
function validIn({
  place,
  objection,
  status = {},
  timeouts = {},
  digests = '',
  onFailure,
  inSuspension,
}: FolderEntry) {
  if (place.kind !== 'directory' || objection !== undefined) return [];
  const { agent = '', variables = {}, restart = {}, isIdleStandby = false } = place.settings ?? {};
  const settings = { agent, variables, restart, isIdleStandby, digests, status, timeouts };
  const { isLocalAgent = false, shared: localActions = [] } = place.settings ?? {};
  const local = isLocalAgent && { isLocalAgent, localActions };
  const suspension = inSuspension === 'replaced' ? 'frozen' : inSuspension;
  const valid: Valid = {
    settings: {
      ...settings,
      ...local,
      ...(onFailure && { onFailure }),
      ...(suspension && { suspension }),
    },
    prints: '',
  };
  return [[place.directory, valid] as const];
}
