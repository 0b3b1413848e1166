// Finds out whether tests may create cgroups on this machine.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { type Missing, missingRoot } from '@koi/lib/base/needs.fixture';
import { openCgroupPlace } from './cgroup-place.ts';

export function missingCgroups(): Missing {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'koi-tree-'));
  try {
    openCgroupPlace(stateDirectory);
    return undefined;
  } catch (error) {
    return missingRoot() ?? `permission to create cgroups (${messageOf(error)})`;
  } finally {
    rmSync(stateDirectory, { recursive: true });
  }
}
