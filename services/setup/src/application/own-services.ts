// Reads the services of this host, in all groups.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { SameSetting } from '@koi/lib/base/service-action';
import type { PlacedService } from '@koi/lib/installation/managed-paths';
import { comparedFor } from '@koi/lib/services/compared-units';
import { agentFoldersOf } from '@koi/lib/settings/agent-folders';
import { readServiceFile, SERVICE_FILE } from '@koi/lib/settings/service-file';
import { configFailure } from '@koi/lib/terminal/config-choice';
import { serviceEntries } from '../own-host/service-entries.ts';

type OwnService = PlacedService & { readonly same: SameSetting | undefined };

/**
 * Returns the services that have a koi-service.yaml. Throws if any of these files has a mistake, because that service
 * may manage a directory which must be left alone.
 */
export async function servicesHere(top: string): Promise<readonly OwnService[]> {
  const services: OwnService[] = [];
  for (const { name, path } of existsSync(top) ? serviceEntries(top) : []) {
    const directory = join(top, path);
    const file = join(directory, SERVICE_FILE);
    if (!existsSync(file)) continue;
    const read = await readServiceFile(file, agentFoldersOf(top)).catch((error) =>
      Promise.reject(configFailure(file, error)),
    );
    const settings = { ...read, shared: [] };
    services.push({
      name,
      same: comparedFor(read),
      place: { kind: 'directory', directory, settings },
    });
  }
  return services;
}
