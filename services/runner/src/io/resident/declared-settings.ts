// Finds the settings that an agent declares. While its agent.yaml is invalid or gone, the last ones stay in force, as
// they do for the service. They are stored, since each script and each koi-runner is another process.
import { dirname, join } from 'node:path';
import { readAgent } from '@koi/lib/settings/agent-file';
import { AGENT_FILE } from '@koi/lib/settings/agent-folders';
import type { Setting } from '@koi/lib/settings/setting';
import { readText, writeText } from '../process/text-file.ts';
import type { AgentDirectory } from './agent-directory.ts';
import { FileReadings } from './file-readings.ts';

interface Declaration {
  /** The inode and change time of agent.yaml. */
  readonly fingerprint: string;
  readonly settings: readonly Setting[];
}

const declarations = new FileReadings<Declaration>(async (path, status, last) => {
  const fingerprint = `${status?.ino} ${status?.ctimeNs}`;
  if (last?.fingerprint === fingerprint) return last;
  return { fingerprint, settings: (await readAgent(dirname(path))).settings };
});

/** The declarations that this process has stored, by the path of their file. */
const stored = new Map<string, Declaration>();

/**
 * Returns the settings that agent.yaml in the directory `agent` declares, and stores a copy. While that file is invalid
 * or gone, returns the copy. Rejects if it has not been valid in any call since the boot.
 */
export async function declaredSettings(
  agent: string,
  directory: AgentDirectory,
): Promise<readonly Setting[]> {
  // The directory itself is new for each process of the agent.
  const file = `${directory.path}.json`;
  let declaration: Declaration;
  try {
    declaration = await declarations.of(join(agent, AGENT_FILE));
  } catch (error) {
    const text = readText(file);
    if (text === '') throw error;
    return JSON.parse(text);
  }
  if (stored.get(file) !== declaration) writeText(file, JSON.stringify(declaration.settings));
  stored.set(file, declaration);
  return declaration.settings;
}
