// Reads the log of a server that was started only to check its configuration.
import { harmlessPart } from './harmless-text.ts';

/** The trial's data have no WAL, so the server ends with this once it has accepted all its files. */
const PASSED = 'required WAL directory "pg_wal" does not exist';

/** The server starts with a mistake in pg_ident.conf, but then knows none of its mappings. */
const ABOUT_A_LINE = /\bline \d+\b|^invalid |^unrecognized |is outside the valid range/;

/** The server starts in spite of these. The trial may have turned TLS off. */
const WARNING = /^host\w+ record cannot match because /;

const ENTRY = /(LOG|FATAL|PANIC|CONTEXT): {2}(.*)$/gm;
const CONTEXT = /^line (\d+) of configuration file "(.*)"$/;

/**
 * Returns the configuration errors in the log of a trial start, without quoted values. The list is empty if the server
 * has accepted everything.
 */
export function trialMistakesIn(log: string): readonly string[] {
  const entries = [...log.matchAll(ENTRY)].map(([, kind = '', text = '']) => ({ kind, text }));
  const mistakes = entries.flatMap(({ kind, text }, index) => {
    if (kind === 'CONTEXT' || text === PASSED || WARNING.test(text)) return [];
    const [, line, file] = CONTEXT.exec(entries[index + 1]?.text ?? '') ?? [];
    if (line !== undefined) return `${file}:${line}: ${harmlessPart(text)}`;
    return kind !== 'LOG' || ABOUT_A_LINE.test(text) ? harmlessPart(text) : [];
  });
  if (mistakes.length > 0 || log.includes(PASSED)) return mistakes;
  return [harmlessPart(log.split('\n').at(-1) ?? '') || 'it exited without an error message'];
}
