// Draws what a terminal has shown as an SVG that plays in a loop. A viewer without animations shows its end.
import type { Duration } from '@koi/lib/base/time';

export interface RecordedLine {
  /** When it appeared, from the start of the recording. */
  readonly at: Duration;
  readonly text: string;
}

/** How long the end stays before the next round. */
const PAUSE: Duration = 9_000;

/** In pixels. */
const CHARACTER_WIDTH = 9;
const LINE_HEIGHT = 23;
const MARGIN = 16;

/** A wider picture is shrunk to the width of the page, and its text with it. */
const COLUMNS = 88;

function wrapped({ at, text }: RecordedLine): readonly RecordedLine[] {
  const cut = text.lastIndexOf(' ', COLUMNS);
  if (text.length <= COLUMNS || cut < COLUMNS / 2) return [{ at, text }];
  return [{ at, text: text.slice(0, cut) }, ...wrapped({ at, text: `    ${text.slice(cut + 1)}` })];
}

function colourOf(text: string): string {
  if (text.startsWith('$ ')) return ' fill="#ffb86b"';
  return text.startsWith('READY') ? ' fill="#7ee2a8"' : '';
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

export function recordingSvg(recording: readonly RecordedLine[]): string {
  const lines = recording.flatMap(wrapped);
  const length = Math.round(Math.max(...lines.map(({ at }) => at)) + PAUSE);
  const width = Math.max(...lines.map(({ text }) => text.length)) * CHARACTER_WIDTH + 2 * MARGIN;
  const height = lines.length * LINE_HEIGHT + 2 * MARGIN;
  const rows = lines.map(({ at, text }, index) => {
    const place = `x="${MARGIN}" y="${MARGIN + (index + 1) * LINE_HEIGHT - 5}"`;
    const colour = colourOf(text);
    const times = `keyTimes="0;${(at / length).toFixed(4)}" dur="${length}ms" repeatCount="indefinite"`;
    const appearance = `<animate attributeName="opacity" calcMode="discrete" values="0;1" ${times}/>`;
    return `<text ${place}${colour} xml:space="preserve">${escaped(text)}${appearance}</text>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"
  font-family="Menlo, Consolas, 'DejaVu Sans Mono', monospace" font-size="15" fill="#e6edf3">
<title>A recording of a terminal</title>
<rect width="100%" height="100%" rx="8" fill="#1b222c"/>
${rows.join('\n')}
</svg>
`;
}
