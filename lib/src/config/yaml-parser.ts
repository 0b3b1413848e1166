// The only place that parses YAML, so that its limits apply to every text. A rule in biome.json keeps it so.
import {
  type Document,
  type DocumentOptions,
  Lexer,
  type ParseOptions,
  parseDocument,
  type SchemaOptions,
} from 'yaml';
import { messageOf } from '../base/caught-error.ts';
import { ConfigError, problemWith } from './config-error.ts';

/** Size of a configuration file; a larger one is refused. */
export const CONFIG_BYTES_MAX = 256 * 1024;

/**
 * Words, spaces, signs and line ends in a YAML file: about 800 settings. The daemons parse on the thread that renews
 * the lease, and the time grows with the square of the keys and aliases.
 */
export const YAML_TOKENS_MAX = 6_000;

/** Aliases in a YAML file. */
export const YAML_ALIASES_MAX = 32;

/** Returns why a text would take too long to parse, or undefined if it is within the limits. Stops at the limit. */
function excessIn(text: string): string | undefined {
  if (text.length > CONFIG_BYTES_MAX) return 'it is larger than 256 KiB';
  let [tokens, aliases] = [0, 0];
  for (const token of new Lexer().lex(text)) {
    tokens += 1;
    if (token.startsWith('*')) aliases += 1;
    if (aliases > YAML_ALIASES_MAX) return `it has more than ${YAML_ALIASES_MAX} aliases`;
    if (tokens > YAML_TOKENS_MAX)
      return `it has more than ${YAML_TOKENS_MAX} YAML tokens, which is enough for 800 settings`;
  }
  return undefined;
}

/**
 * Parses a text, and by default keeps every value as it is written. Throws a `ConfigError` that names `file` if the
 * text exceeds a limit. Syntax errors are in the document's `errors`.
 */
export function parseYaml(
  text: string,
  file: string,
  options: ParseOptions & DocumentOptions & SchemaOptions = { schema: 'failsafe' },
): Document {
  const excess = excessIn(text);
  if (excess !== undefined)
    throw new ConfigError([problemWith(file, `is too large: ${excess}. Is it the right file?`)]);
  return parseDocument(text, options);
}

/** The parser does not take a carriage return alone for the end of a line. */
export function withPlainLineEnds(text: string): string {
  return text.replaceAll(/\r\n?/g, '\n');
}

/** Returns a document as plain values. Throws a `ConfigError` if an alias has no anchor, or expands too far. */
export function contentOf(document: Document, file: string): unknown {
  try {
    return document.toJS();
  } catch (aliasError) {
    throw new ConfigError([problemWith(file, `cannot be read: ${messageOf(aliasError)}`)]);
  }
}

/** Returns the content of a text with all values as strings, or undefined if it is invalid or exceeds a limit. */
export function contentIfValid(text: string): unknown {
  try {
    const document = parseYaml(withPlainLineEnds(text), '');
    return document.errors.length === 0 ? contentOf(document, '') : undefined;
  } catch (error) {
    if (error instanceof ConfigError) return undefined;
    throw error;
  }
}
