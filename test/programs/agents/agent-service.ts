// Creates the folder of a service that uses an agent with settings. Its scripts call the agent's scripts in this
// repository, so that koi-runner needs no installed package.
import { chmodSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { actions } from '../../daemons/cluster/service-folder.ts';
import { ROOT, type Settings, settingVariables } from './trial-service.ts';

export function writeAgentService(folder: string, agent: string, settings: Settings): void {
  const home = join(ROOT, 'agents', agent);
  const variables = Object.entries({ KOI_AGENT: home, ...settingVariables(settings) });
  const names = variables.map(([name, value]) => `export ${name}='${value}'\n`).join('');
  mkdirSync(folder, { recursive: true });
  for (const action of actions) {
    if (!existsSync(join(home, action))) continue;
    const file = join(folder, action);
    writeFileSync(file, `#!/bin/sh\n${names}exec "$KOI_AGENT/${action}"\n`);
    chmodSync(file, 0o755);
  }
}
