// Keeps a chat server from reading a notification as calls to people, links or HTML. A notification quotes checks and
// scripts, and these quote whatever a server has answered.

/** The escapes for Slack and Markdown, which decode entities. */
export const ENTITIES = { '&': '&amp;', '<': '&lt;', '>': '&gt;' };

/** The escapes for a server that interprets `<users/all>`, and may show an entity undecoded. */
export const LOOKALIKES = { '&': '&', '<': '‹', '>': '›' };

/** Matches the @ of a mention, but not that in `postgresql@17-main` or `@@read_only`, since people copy such words. */
const MENTION = /(?<![\p{L}\d@])@(?=[\p{L}\d*_])|@(?=(?:all|channel|everyone|here)\b)/giu;

const ZERO_WIDTH_SPACE = '\u200b';

/**
 * Escapes a text so that a chat server finds no mentions, Markdown links or HTML in it. `signs` has the replacements
 * for &, < and >.
 */
export function chatText(text: string, signs: typeof ENTITIES): string {
  return text
    .replaceAll('&', signs['&'])
    .replaceAll('<', signs['<'])
    .replaceAll('>', signs['>'])
    .replaceAll(MENTION, `@${ZERO_WIDTH_SPACE}`)
    .replaceAll('](', `]${ZERO_WIDTH_SPACE}(`);
}
