// A server's configuration files with all that they include. A text has one character for each byte, so every encoding
// survives a copy.

/** A directive that includes another file or a directory. */
export interface Include {
  /** The path as written in the directive; it may be relative. */
  readonly path: string;
  readonly syntax: Syntax;
  /** Only for a directory: whether the server reads an entry. */
  readonly takes?: (name: string) => boolean;
  readonly isOptional?: boolean;
}

/** One parsed line of a configuration file. */
export interface Line {
  /** The original text, without its line end. */
  readonly text: string;
  /**
   * The name of the setting, in lower case where the server ignores case. Empty for a comment, a blank line and a
   * heading.
   */
  readonly name: string;
  readonly value: string;
  /** The text to show to users: without passwords and comments. */
  readonly shown: string;
  /** The heading of the line's section, such as `[mysqld]`. */
  readonly heading?: string;
  readonly includes?: readonly Include[];
  /** Whether the line must come before all other lines. */
  readonly isFirst?: boolean;
}

/** The parser for one format of configuration file. */
export interface Syntax {
  linesIn(text: string): readonly Line[];
  /** Joins parsed lines into a file's text. Only needed for a format that is not made of lines. */
  textOf?(lines: readonly Line[]): string;
  /** The server resolves a relative include from its working directory, which koi cannot know in advance. */
  readonly needsAbsolutePaths?: boolean;
}

/** A file at which the server starts to read. It need not exist. */
export interface Root {
  /** Identifies the file across hosts, on which its path may differ. */
  readonly role: string;
  readonly path: string;
  readonly syntax: Syntax;
}

/** Read access to configuration files, real or in memory. */
export interface Disk {
  /** Returns the file's text, or undefined if there is no such file. */
  textOf(path: string, syntax: Syntax): string | undefined;
  /** Returns the names of the directory's entries, or undefined if there is no such directory. */
  namesIn(directory: string): readonly string[] | undefined;
}

export interface TreeFile {
  readonly path: string;
  readonly text: string;
  readonly syntax: Syntax;
}

export interface PlacedLine extends Line {
  /** FILE:LINE */
  readonly place: string;
}

/** A server's whole configuration: its top-level files and everything that they include. */
export interface Tree {
  /** Each file comes after the files that it includes. */
  readonly files: readonly TreeFile[];
  readonly directories: readonly string[];
  /** The lines that set something, in the order in which the server reads them. */
  readonly lines: readonly PlacedLine[];
  /** For each path that was tried: the chain of files that include it, starting with the top-level file. */
  readonly namedBy: ReadonlyMap<string, readonly string[]>;
  /** A message for each include that could not be followed. */
  readonly faults: readonly string[];
}

/** Matches paths that need no escapes in any file format. */
const PLAIN_PATH = /^[\w/.+=~ -]+$/;

/** Joins parsed lines into the text of a file in this syntax. */
export function textOfLines(syntax: Syntax, lines: readonly Line[]): string {
  return syntax.textOf?.(lines) ?? lines.map(({ text }) => `${text}\n`).join('');
}

/** The lines of a text, without the empty one after its last line end. */
export function splitLines(text: string, end: RegExp = /\n/): readonly string[] {
  const lines = text.split(end);
  return lines.at(-1) === '' ? lines.slice(0, -1) : lines;
}

/** Returns a `Line` that has this text and sets nothing, such as a comment or a blank line. */
export function commentLine(text: string): Line {
  return { text, name: '', value: '', shown: '' };
}

/** Returns the part of an absolute path before its last slash. */
export function directoryOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}

/** Returns `path` as an absolute path without `.` and `..`. A relative path starts at `directory`. */
export function resolved(directory: string, path: string): string {
  const parts: string[] = [];
  for (const part of (path.startsWith('/') ? path : `${directory}/${path}`).split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  return `/${parts.join('/')}`;
}

/** Returns the value of the last line that sets `name`, or undefined if no line does. */
export function lastValue({ lines }: Pick<Tree, 'lines'>, name: string): string | undefined {
  return lines.findLast((line) => line.name === name)?.value;
}

/**
 * Reads and parses the top-level configuration files and everything that they include. A missing top-level file is
 * skipped. Includes that cannot be followed are listed in the result's `faults`.
 */
export function readTree(roots: readonly Root[], disk: Disk): Tree {
  const files = new Map<string, TreeFile>();
  const namedBy = new Map<string, readonly string[]>();
  const directories = new Set<string>();
  const lines: PlacedLine[] = [];
  const faults: string[] = [];

  const readFile = (path: string, syntax: Syntax, chain: readonly string[]): boolean => {
    if (!namedBy.has(path)) namedBy.set(path, chain);
    const text = disk.textOf(path, syntax);
    if (text === undefined) return false;
    if (chain.includes(path)) {
      faults.push(`${path} includes itself: remove that line`);
      return true;
    }
    let number = 1;
    for (const line of syntax.linesIn(text)) {
      const place = `${path}:${number}`;
      number += line.text.split('\n').length;
      if (line.name !== '') lines.push({ ...line, place });
      for (const include of line.includes ?? []) {
        const fault = whyNotFollowed(include, syntax) ?? follow(include, path, [...chain, path]);
        if (fault !== undefined) faults.push(`${place}: ${fault}`);
      }
    }
    if (!files.has(path)) files.set(path, { path, text, syntax });
    return true;
  };

  const follow = (include: Include, file: string, chain: readonly string[]) => {
    const { syntax, takes, isOptional } = include;
    const path = resolved(directoryOf(file), include.path);
    const fault = isOptional ? undefined : `${path} does not exist: create it, or remove the line`;
    if (takes === undefined) return readFile(path, syntax, chain) ? undefined : fault;
    const names = disk.namesIn(path);
    if (names === undefined) return fault;
    directories.add(path);
    for (const name of names.filter(takes).toSorted()) readFile(`${path}/${name}`, syntax, chain);
    return undefined;
  };

  for (const { path, syntax } of roots) readFile(path, syntax, []);
  return { files: [...files.values()], directories: [...directories], lines, namedBy, faults };
}

/** Returns why koi does not follow an include with this path, or undefined if it does. */
function whyNotFollowed({ path }: Include, { needsAbsolutePaths }: Syntax): string | undefined {
  if (!PLAIN_PATH.test(path))
    return 'koi can only follow paths that consist of letters, digits, spaces and /._+=~-: rename the file';
  return needsAbsolutePaths && !path.startsWith('/')
    ? 'koi cannot follow a relative path here: use an absolute path'
    : undefined;
}

/**
 * Returns the file's text with `prefix` put before each absolute include path, so that a copy of the file below the
 * directory `prefix` includes the other copies there.
 */
export function textWithIncludePrefix(prefix: string, { text, syntax }: TreeFile): string {
  const lines = syntax.linesIn(text).map((line) => {
    const paths = (line.includes ?? []).map(({ path }) => path).filter((one) => one[0] === '/');
    if (paths.length === 0) return line;
    const choice = paths.map(RegExp.escape).join('|');
    const start = new RegExp(`(?<=[\\s'"@=])(?=${choice})`, 'g');
    return { ...line, text: line.text.replace(start, prefix) };
  });
  return textOfLines(syntax, lines);
}
