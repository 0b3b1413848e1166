// Parses the YAML of a configuration, and finds the line and column of each key.
import {
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  visit,
  type YAMLError,
} from 'yaml';
import { ConfigError, type ConfigProblem } from './config-error.ts';
import { contentOf, parseYaml, withPlainLineEnds } from './yaml-parser.ts';

/** Keys and list positions from the root to a value. */
export type KeyPath = readonly (string | number)[];

/** Explains messages of the parser, by their codes. */
const HINTS: Readonly<Partial<Record<string, string>>> = {
  BLOCK_AS_IMPLICIT_KEY:
    ': check the indentation, and put quotes around text that contains a colon',
  MULTILINE_IMPLICIT_KEY: ': a key must be followed by a colon and a space, as in "key: value"',
  UNEXPECTED_TOKEN: ': put quotes around text that contains brackets, as in "[::1]:42012"',
};

/** Characters that only look like a space, are invisible, or control a terminal. */
const MISLEADING = /(?![ \t\n])[\p{Zs}\p{Zl}\p{Zp}\p{Cc}\p{Cf}]/u;

/** A quotation mark that a word processor has typed. */
const TYPOGRAPHIC = /^[\u2018-\u201f\u00ab\u00bb]/;

/** Matches a Markdown code fence, which is easily copied from a web page along with the YAML. */
const MARKDOWN_FENCE = /^ {0,3}(`{3,}|~{3,})[\w ]*$/m;

/** A parsed file that knows the place of each key. */
export class ConfigSource {
  readonly file: string;
  /** Sections, lists and texts: single values are not converted. Null: there is nothing, or `null`. */
  readonly content: unknown;
  readonly #lines = new LineCounter();
  readonly #document: Document;

  /** Throws a `ConfigError` if the text is not YAML. */
  constructor(written: string, file: string) {
    const text = withPlainLineEnds(written);
    this.file = file;
    this.#document = parseYaml(text, file, {
      schema: 'failsafe',
      customTags: ['null'],
      stringKeys: true,
      lineCounter: this.#lines,
      prettyErrors: false,
    });
    // The first error mostly causes the following ones.
    const [error] = this.#document.errors;
    const problem = this.#trapIn(text) ?? (error && this.#problemOf(error, text));
    if (problem !== undefined) throw new ConfigError([problem]);
    this.content = contentOf(this.#document, file);
  }

  has(path: KeyPath): boolean {
    return this.#find(path).whole;
  }

  /** A problem with the value at a path. If nothing is written there, its place is that of the surrounding section. */
  atValue(path: KeyPath, text: string): ConfigProblem {
    const { value, key, whole } = this.#find(path);
    return this.#problem(((whole ? value : key) ?? value)?.range?.[0], path, text);
  }

  /** A problem with the key at a path, rather than with its value. */
  atKey(path: KeyPath, text: string): ConfigProblem {
    const { key, value } = this.#find(path);
    return this.#problem((key ?? value)?.range?.[0], path, text);
  }

  #problem(offset: number | undefined, path: KeyPath, text: string): ConfigProblem {
    const { line, col } = this.#lines.linePos(offset ?? 0);
    const steps = path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`));
    const key = steps.join('').replace(/^\./, '');
    return { file: this.file, line: Math.max(1, line), column: Math.max(1, col), key, text };
  }

  /** Follows a path until the file has no such key. `key` and `value` are the last ones found. */
  #find(path: KeyPath): { key: Node | undefined; value: Node | undefined; whole: boolean } {
    let key: Node | undefined;
    let value = this.#resolve(this.#document.contents);
    for (const step of path) {
      const pair = isMap(value)
        ? value.items.find((item) => isScalar(item.key) && item.key.value === step)
        : undefined;
      const item = isSeq(value) && typeof step === 'number' ? value.items[step] : pair?.value;
      if (pair === undefined && item === undefined) return { key, value, whole: false };
      key = isNode(pair?.key) ? pair.key : undefined;
      value = this.#resolve(item);
    }
    return { key, value, whole: true };
  }

  #resolve(node: unknown): Node | undefined {
    if (isAlias(node)) return node.resolve(this.#document);
    return isNode(node) ? node : undefined;
  }

  #problemOf({ code, message, pos: [offset] }: YAMLError, text: string): ConfigProblem {
    const fence = MARKDOWN_FENCE.exec(text);
    if (fence !== null) {
      const mistake = `contains a Markdown code fence: delete the lines that start with ${fence[1]}`;
      return this.#problem(fence.index, [], mistake);
    }
    if (code !== 'DUPLICATE_KEY') {
      return this.#problem(offset, [], `is not valid YAML: ${message}${HINTS[code] ?? ''}`);
    }
    const [key = ''] = text.slice(offset).split(':', 1);
    return this.#problem(offset, [key], 'appears twice: remove one of them');
  }

  /** Returns a problem for the first alias that contains itself, or misleading character in unquoted text. */
  #trapIn(text: string): ConfigProblem | undefined {
    let found: ConfigProblem | undefined;
    visit(this.#document, {
      Alias: (_, alias, ancestors) => {
        const meant = alias.resolve(this.#document);
        if (meant === undefined || !ancestors.includes(meant)) return undefined;
        found = this.#problem(alias.range?.[0], [], `*${alias.source} contains itself`);
        return visit.BREAK;
      },
      Scalar: (_, { type, range }) => {
        if (type !== 'PLAIN' || !range) return undefined;
        const plain = text.slice(range[0], range[1]);
        const at = TYPOGRAPHIC.test(plain) ? 0 : plain.search(MISLEADING);
        if (at < 0) return undefined;
        const code = plain.charCodeAt(at).toString(16).toUpperCase().padStart(4, '0');
        const remedy = TYPOGRAPHIC.test(plain)
          ? 'replace it with a plain "'
          : 'delete it, or replace it with a space';
        const mistake = `contains a misleading character (U+${code}): ${remedy}`;
        found = this.#problem(range[0] + at, [], mistake);
        return visit.BREAK;
      },
    });
    return found;
  }
}
