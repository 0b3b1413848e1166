// Finds the runners whose reports say something about the present.
import type { ReportedEntry } from '../choice/roster.ts';
import type { ViewSource } from './view-source.ts';

/** Returns the runners that are heard, by name. */
export function heardRunners({ roster, now }: ViewSource): readonly ReportedEntry[] {
  return roster
    .all()
    .filter((entry) => roster.heard(entry, now))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}
