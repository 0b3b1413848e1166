// Escapes control characters in text from elsewhere: a name or a script's output must not control the terminal that
// shows it.

// Control characters (C0, DEL, C1), characters that reverse, join or hide the text around them, line separators, and
// halves of surrogate pairs.
const HARMFUL = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

const SHORT: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Returns the text with control characters and invisible characters written as escapes: `\n`, `\x1b`, `\u202e`. */
export function escapeControlCharacters(text: string): string {
  return text.replace(HARMFUL, (character) => SHORT[character] ?? spell(character));
}

/**
 * Returns JSON text with control characters and invisible characters written as JSON escapes, which does not change its
 * meaning. Newlines are kept.
 */
export function escapeInJson(json: string): string {
  // JSON escapes UTF-16 code units, so one character may need two escapes.
  const escaped = (half: string) => (half === '\n' ? half : `\\u${hex(half.charCodeAt(0), 4)}`);
  return json.replace(HARMFUL, (character) => character.split('').map(escaped).join(''));
}

/** Whether a text is safe to print: it has no control characters or invisible characters that would need escaping. */
export function isSafeToPrint(text: string): boolean {
  return text.search(HARMFUL) < 0;
}

/** Formats untrusted text for a message: in double quotes, escaped, and cut after `max` characters. */
export function quoted(text: string, max = 100): string {
  const shown = text.length <= max ? text : `${text.slice(0, max)}…`;
  return `"${escapeControlCharacters(shown)}"`;
}

/** Returns the numeric escape of one character, such as `\x1b`. */
function spell(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  if (code > 0xffff) return `\\u{${code.toString(16)}}`;
  return code < 0x100 ? `\\x${hex(code, 2)}` : `\\u${hex(code, 4)}`;
}

function hex(code: number, digits: number): string {
  return code.toString(16).padStart(digits, '0');
}
