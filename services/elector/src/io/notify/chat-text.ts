// Keeps a chat server from reading a notification as calls to people, links or HTML. A notification quotes checks and
// scripts, and these quote whatever a server has answered.

/** Slack and Markdown decode these. */
export const ENTITIES = { '&': '&amp;', '<': '&lt;', '>': '&gt;' };

/** For a server that reads `<users/all>`, and may show an entity as it is. */
export const LOOKALIKES = { '&': '&', '<': '‹', '>': '›' };

/** The @ of a mention. That of `postgresql@17-main` or `@@read_only` is none, and people copy such words. */
const MENTION = /(?<![\p{L}\d@])@(?=[\p{L}\d*_])|@(?=(?:all|channel|everyone|here)\b)/giu;

const ZERO_WIDTH_SPACE = '\u200b';

export function chatText(text: string, signs: typeof ENTITIES): string {
  return text
    .replaceAll('&', signs['&'])
    .replaceAll('<', signs['<'])
    .replaceAll('>', signs['>'])
    .replaceAll(MENTION, `@${ZERO_WIDTH_SPACE}`)
    .replaceAll('](', `]${ZERO_WIDTH_SPACE}(`);
}
