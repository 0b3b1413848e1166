// Reads redis.conf as Redis does. All texts and paths here have one character for each byte.

export interface ConfigurationFiles {
  /** Undefined if the file cannot be read. */
  textOf(path: string): string | undefined;
  namesIn(directory: string): readonly string[];
  /** With links resolved; the same path if it leads nowhere. */
  realPathOf(path: string): string;
}

/** A line that is neither blank nor a comment. */
export interface ConfigurationLine {
  /** FILE:LINE */
  readonly place: string;
  readonly text: string;
  /** The first word, in lower case. */
  readonly name: string;
  readonly values: readonly string[];
}

export interface ConfigurationLines {
  /** In the order in which Redis applies them. */
  readonly lines: readonly ConfigurationLine[];
  /** The directory in which the server works after the last line. */
  readonly directory: string;
}

/** Quotes may start in the middle of a word. */
const WORD = /([^ \t\r"']*)(?:"((?:\\.|[^"\\])*)"|'((?:\\'|[^'])*)')|[^ \t\r]+/gs;

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

/** Splits a line of redis.conf into words, and resolves quotes and escapes as Redis does. */
export function wordsOf(text: string): readonly string[] {
  return [...text.matchAll(WORD)].map(([word, start, double, single]) => {
    if (single !== undefined) return `${start}${single.replaceAll("\\'", "'")}`;
    return double === undefined ? word : `${start}${unescaped(double)}`;
  });
}

function unescaped(text: string): string {
  return text.replaceAll(/\\(x[\da-fA-F]{2}|.)/gs, (_, code: string) =>
    code.length > 1 ? String.fromCharCode(Number(`0${code}`)) : (ESCAPES[code] ?? code),
  );
}

/**
 * Parses a Redis configuration file with its includes. Returns all directives in order, and the final working
 * directory. Relative paths start at `/`, the agent's directory, until a `dir` changes that.
 */
export function configurationLinesIn(file: string, files: ConfigurationFiles): ConfigurationLines {
  const lines: ConfigurationLine[] = [];
  let directory = '/';
  // `..` is left to the file system, since it may follow a link.
  const pathOf = (path: string) =>
    path.startsWith('/') ? path : `${directory.replace(/\/$/, '')}/${path}`;
  const include = (pattern: string, open: readonly string[]): void => {
    // Files that include each other would have no end.
    if (open.includes(pattern)) return;
    for (const line of linesOf(pathsOf(pattern, files), files)) {
      const [value = ''] = line.values;
      lines.push(line);
      if (line.name === 'dir') directory = files.realPathOf(pathOf(value));
      if (line.name === 'include') include(pathOf(value), [...open, pattern]);
    }
  };
  include(file, []);
  return { lines, directory };
}

/**
 * Parses the directives of these files. Redis joins the files of a pattern first, so a last line without a line end
 * continues in the next file.
 */
function linesOf(paths: readonly string[], files: ConfigurationFiles) {
  const joined: { readonly place: string; text: string }[] = [];
  for (const path of paths) {
    const texts = (files.textOf(path) ?? '').split('\n');
    for (const [index, text] of texts.entries()) {
      const last = index === 0 ? joined.at(-1) : undefined;
      // The agent reads the file each second, and most of its lines are comments.
      const isNeeded = (text !== '' && text[0] !== '#') || index === texts.length - 1;
      if (last?.text) last.text += text;
      else if (isNeeded) joined.push({ place: `${path}:${index + 1}`, text });
    }
  }
  return joined.flatMap(({ place, text: written }): ConfigurationLine[] => {
    if (/^[ \t\r]*(#|$)/.test(written)) return [];
    const text = written.replaceAll(/^[ \t\r]+|[ \t\r]+$/g, '');
    const [name = '', ...values] = wordsOf(text);
    return [{ place, text, name: name.toLowerCase(), values }];
  });
}

/** Expands a pattern to sorted paths like glob(3), which knows neither braces nor `**`. */
function pathsOf(pattern: string, files: ConfigurationFiles): readonly string[] {
  if (!/[*?[]/.test(pattern)) return [pattern];
  let paths = [''];
  for (const part of pattern.split('/').slice(1)) {
    paths = paths.flatMap((path) => {
      if (!/[*?[\\]/.test(part)) return [`${path}/${part}`];
      const names = files.namesIn(`${path}/`).filter((name) => matchesGlob(name, part));
      return names.map((name) => `${path}/${name}`);
    });
  }
  return paths.toSorted();
}

/** Whether a file name matches a glob(3) pattern with `*`, `?` and `[…]`. A wildcard does not match a leading dot. */
export function matchesGlob(name: string, pattern: string): boolean {
  if (name.startsWith('.') && !pattern.startsWith('.')) return false;
  const literal = (character: string) =>
    `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`;
  const form = pattern.replaceAll(
    /\[([!^]?)(.[^\]]*)\]|\\?(.)/gs,
    (whole, negation: string, set: string | undefined, character: string) => {
      if (set === undefined) return { '*': '.*', '?': '.' }[whole] ?? literal(character);
      const ranges = [...set.matchAll(/(.)(?:-(.))?/gs)]
        .filter(([, from = '', to = from]) => from <= to)
        .map(([, from = '', to = from]) => `${literal(from)}-${literal(to)}`);
      return `[${negation && '^'}${ranges.join('')}]`;
    },
  );
  return new RegExp(`^${form}$`, 's').test(name);
}
