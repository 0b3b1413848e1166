// The files that pg_hba.conf and pg_ident.conf name: after `@`, and from PostgreSQL 16 on in lines that include them. A
// relative path starts at the directory of the file that has it.
import { INCLUDES } from './upgrade-configuration.ts';
import { resolvePath } from './upgrade-paths.ts';

/** A comment, or a word. */
const TOKEN = /#.*|(?:"[^"]*"?|[^ \t\r,#"])+/gs;

function unquoted(word: string): string {
  return word.replace(/"((?:[^"]|"")*)"?/g, (_, inner: string) => inner.replaceAll('""', '"'));
}

/**
 * Replaces each included path by the result of `change`, unless that is undefined. Unchanged rules keep their bytes.
 */
function withPaths(text: string, change: (path: string) => string | undefined): string {
  // A backslash at its end continues a line.
  const rules = text.split(/(?<!\\\r*)\n/).map((lines) => {
    const rule = lines.replace(/\\\r*\n/g, '');
    const words = (rule.match(TOKEN) ?? []).filter((word) => !word.startsWith('#'));
    const isInclude = words.length === 2 && INCLUDES.includes(unquoted(words[0] ?? ''));
    const changed = rule.replace(TOKEN, (word) => {
      const mark = /^@./.test(word) ? '@' : '';
      if (mark === '' && !(isInclude && word === words[1])) return word;
      const path = change(unquoted(word.slice(mark.length)));
      return path === undefined ? word : `${mark}"${path.replaceAll('"', '""')}"`;
    });
    return changed === rule ? lines : changed;
  });
  return rules.join('\n');
}

/** Returns the paths that a text of pg_hba.conf or pg_ident.conf includes, by `@` or an include line, unresolved. */
export function includesInRules(text: string): readonly string[] {
  const paths: string[] = [];
  withPaths(text, (path) => void paths.push(path));
  return paths;
}

/**
 * Whether a path is relative and contains `..`. Such a path may lead elsewhere from the directories of a new version.
 */
export function leadsUp(path: string): boolean {
  return !path.startsWith('/') && path.split('/').includes('..');
}

/**
 * Returns a text of pg_hba.conf or pg_ident.conf in which included relative paths with `..` are made absolute. `file`
 * is the path of the file that has this text.
 */
export function withAbsoluteIncludes(text: string, file: string): string {
  return withPaths(text, (path) => (leadsUp(path) ? resolvePath(`${file}/..`, path) : undefined));
}
