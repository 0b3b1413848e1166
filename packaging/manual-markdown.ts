// Converts a manual page into Markdown for browsers. It starts from mandoc's HTML, which keeps the meaning of each
// macro. mandoc's own Markdown has only nested quotations and emphasis.
import { spawnSync } from 'node:child_process';
import { posix } from 'node:path';
import TurndownService from 'turndown';

/** How plain text names a page of the manual, such as guides/install.md. */
const PAGE = /\b(?:guides|operation|reference|development)\/[\w.-]+\.md\b/g;

/** Turns the names of pages into links, for a page in docs/reference. */
export function withPageLinks(text: string): string {
  return text.replace(PAGE, (page) => `[${page}](${posix.relative('reference', page)})`);
}

/** Returns the Markdown of an mdoc file, without its title. Throws if mandoc is not installed. */
export function manualMarkdown(file: string): string {
  const words = ['-T', 'html', '-O', 'fragment,man=%N.md', file];
  const { stdout, stderr, status, error } = spawnSync('mandoc', words, { encoding: 'utf8' });
  if (error !== undefined)
    throw new Error(`cannot convert ${file}: ${error.message}. Install the package mandoc`);
  if (status !== 0) throw new Error(`mandoc cannot read ${file}: ${stderr}`);
  // mandoc puts quotation marks around some code, for terminals.
  const html = stdout.replace(/&#x2018;(<code[^>]*>[^<]*<\/code>)&#x2019;/g, '$1');
  // Each line of an example or a synopsis has become a block of its own.
  return converter().turndown(html).replaceAll('```\n\n```\n', '');
}

/** The part of the DOM that the rules read. */
interface Element {
  readonly nodeName: string;
  readonly className: string;
  readonly textContent: string | null;
}

const plain = ({ textContent }: Element) => (textContent ?? '').replace(/\s+/g, ' ').trim();

const fenced = (text: string) => `\n\n\`\`\`\n${text.trim()}\n\`\`\`\n\n`;

/** SEE ALSO becomes "See also". A heading that is a file's name has no capital. */
function headingOf(text: string): string {
  if (text !== text.toUpperCase()) return text;
  return text.includes('.') ? text.toLowerCase() : text[0] + text.slice(1).toLowerCase();
}

const anchorOf = (text: string) =>
  text
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-');

/**
 * Returns the Markdown for the head of a list's item. A head with options is a command line, and becomes one code span.
 */
function termOf(content: string, node: Element): string {
  const text = plain(node);
  return /(^|[ [])--?[a-z]|^[a-z-]+ [^:]*\[/.test(text) ? `\`${text}\`` : content.trim();
}

/** How each HTML element becomes Markdown, by the name of the element, or its name and first class. */
const RULES: Readonly<Record<string, (content: string, node: Element) => string>> = {
  'table.head': () => '',
  'table.foot': () => '',
  'table.Nm': (_, node) => fenced(plain(node).replace(/^koi-(admin|elector|runner|setup)/, '$& ')),
  br: () => '\n\n',
  'table.Bl-column': (rows) => `\n\n| | |\n|---|---|\n${rows.trim()}\n\n`,
  tbody: (rows) => rows,
  tr: (cells) => `|${cells}\n`,
  td: (content) => ` ${content.trim()} |`,
  h1: (_, node) => `\n\n## ${headingOf(plain(node))}\n\n`,
  h2: (_, node) => `\n\n### ${plain(node)}\n\n`,
  'a.permalink': (content) => content,
  'a.Sx': (_, node) => `[${headingOf(plain(node))}](#${anchorOf(plain(node))})`,
  'span.Pa': (_, node) =>
    plain(node).match(PAGE) ? withPageLinks(plain(node)) : `\`${plain(node)}\``,
  code: (_, node) => `\`${plain(node)}\``,
  var: (content) => `*${content}*`,
  pre: (_, node) => fenced(node.textContent ?? ''),
  'div.Bd': (content, node) => (content.includes('```') ? content : fenced(plain(node))),
  dl: (items) => `\n\n${items.trim()}\n\n`,
  dt: (content, node) => `\n- **${termOf(content, node)}**`,
  dd: (content) => `\\\n${content.trim().replace(/^(?=.)/gm, '  ')}`,
};

function converter(): TurndownService {
  const ruleOf = ({ nodeName, className }: Element) => {
    const name = nodeName.toLowerCase();
    return RULES[`${name}.${className.split(' ')[0]}`] ?? RULES[name];
  };
  const service = new TurndownService({ bulletListMarker: '-', emDelimiter: '*' });
  return service.addRule('mandoc', {
    filter: (node) => ruleOf(node) !== undefined,
    replacement: (content, node) => ruleOf(node)?.(content, node) ?? content,
  });
}
