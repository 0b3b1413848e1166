// Names the administrator's drop-ins that a major upgrade leaves behind, since the unit has the version in its name.
import { existsSync } from 'node:fs';
import { unitProperty } from '../../io/server-unit.ts';
import type { RunFiles } from '../server/run-files.ts';

/**
 * Returns a warning for each of the administrator's systemd drop-ins for the old PostgreSQL unit that the unit of
 * `version` lacks.
 */
export function dropInNotes(run: Pick<RunFiles, 'read'>, version: number): readonly string[] {
  return unitProperty(run, 'DropInPaths')
    .split(' ')
    .filter((file) => !file.includes('/zz-koi-'))
    .flatMap((file) => {
      const next = file.replace(/(?<=\/postgresql[@-])\d+(?=[^/]*\.service\.d\/)/, `${version}`);
      if (next === file || existsSync(next)) return [];
      return `${file} does not apply to PostgreSQL ${version}: copy it to ${next}, without PGDATA`;
    });
}
