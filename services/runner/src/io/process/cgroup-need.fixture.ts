// Finds out whether tests may create cgroups on this machine.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { type Missing, missingRoot } from '@koi/lib/base/needs.fixture';
import { openCgroupPlace } from './cgroup-place.ts';

export async function missingCgroups(): Promise<Missing> {
  const stateDirectory = await mkdtemp(join(tmpdir(), 'koi-tree-'));
  try {
    openCgroupPlace(stateDirectory);
    return undefined;
  } catch (error) {
    return missingRoot() ?? `permission to create cgroups (${messageOf(error)})`;
  } finally {
    await rm(stateDirectory, { recursive: true });
  }
}
