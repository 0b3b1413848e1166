// A host's first copy brings the primary's postgresql.auto.conf, which overrides all files of this host.
import { type Tree, textOfLines } from '../../configuration/core/configuration-tree.ts';
import { keepsOwn } from '../../configuration/core/kept-settings.ts';
import { mergedLines } from '../../configuration/core/merged-lines.ts';
import { STANDBY_NAMES_SETTING } from './server-settings.ts';
import { POSTGRES_RULES, SETTINGS } from './syntax.ts';

export interface AutoFiles {
  readonly copied: string;
  /** This host's file before the copy. */
  readonly present: string;
  /** All settings of this host. */
  readonly own: Pick<Tree, 'lines'>;
  readonly differs: readonly string[];
}

/**
 * Returns the text of the postgresql.auto.conf that was copied from the primary, changed so that this host keeps its
 * host-specific settings: the same ones as in a copy of the configuration.
 */
export function withOwnSettings({ copied, present, own, differs }: AutoFiles): string {
  const given = SETTINGS.linesIn(copied);
  const primary = { lines: given.map((line) => ({ ...line, place: '' })) };
  const hosts = { rules: POSTGRES_RULES, own, primary, differs, isNew: true, addresses: new Map() };
  const merged = mergedLines(
    given,
    SETTINGS.linesIn(present),
    ({ name }) => name !== STANDBY_NAMES_SETTING && keepsOwn(name, hosts),
  );
  return textOfLines(SETTINGS, merged);
}
