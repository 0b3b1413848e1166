// Shows the cluster live on the whole screen, for `koi-admin watch`. At the end the terminal is restored.

import { cutLine, type Line, layOut, line, renderLine, span } from '@koi/lib/terminal/page';
import type { CommandRun, Screen } from '@koi/lib/terminal/terminal';
import { clusterBlocks } from '../render/cluster-page.ts';
import { followCluster, type WatchView } from './watch-updates.ts';

/** Switches to the terminal's alternate screen, without cursor and without line wrapping, and back. */
const OPEN = '\u001b[?1049h\u001b[?25l\u001b[?7l\u001b[2J';
const CLOSE = '\u001b[?7h\u001b[?25h\u001b[?1049l';

/** How many changes are kept for the lower part of the window. */
const HISTORY_MAX = 100;

const CTRL_C = '\u0003';
const CTRL_L = '\u000c';

/**
 * Shows the cluster live on the whole screen until `stop` is aborted, which `q` and Ctrl-C do. Redraws only changed
 * lines, and restores the terminal at the end.
 */
export async function watchScreen(session: CommandRun, screen: Screen, stop: AbortController) {
  const { colour } = session.terminal;
  let view: WatchView = { state: undefined, trouble: 'asking', history: [] };
  let shown: readonly string[] = [];
  /** Writes the lines that have changed. */
  function draw(): void {
    const wanted = watchLines(view, screen).map((spans) => renderLine(spans, colour));
    let text = '';
    for (let row = 0; row < Math.max(wanted.length, shown.length); row += 1) {
      const content = wanted[row] ?? '';
      if (content !== (shown[row] ?? '')) text += `\u001b[${row + 1};1H${content}\u001b[K`;
    }
    shown = wanted;
    if (text !== '') screen.write(text);
  }
  /** Writes all lines, after the window was resized or another program wrote into it. */
  function redraw(): void {
    shown = [];
    screen.write('\u001b[2J');
    draw();
  }
  const unlisten = screen.listen({
    key(key) {
      if (key === 'q' || key === CTRL_C) stop.abort();
      else if (key === CTRL_L) redraw();
    },
    resized: redraw,
  });
  screen.write(OPEN);
  try {
    draw();
    await followCluster(session, stop.signal, (next) => {
      view = { ...next, history: [...view.history, ...next.history].slice(-HISTORY_MAX) };
      draw();
    });
  } finally {
    screen.write(CLOSE);
    unlisten();
  }
}

/** The minimum number of lines for the latest changes, if there are any. */
const HISTORY_ROWS_MIN = 3;

/** The lines for a window of that size: a title, the cluster, and the latest changes in the remaining space. */
function watchLines({ state, trouble, history }: WatchView, screen: Screen): readonly Line[] {
  const { columns, rows } = screen.size();
  const cluster = state?.cluster;
  const name = span(cluster === undefined ? 'koi' : `cluster ${cluster.name}`, 'heading');
  const title =
    trouble === ''
      ? line(name, `, as ${state?.elector} sees it`, span(' (q quits)', 'quiet'))
      : line(name, ': ', span(trouble, 'warning'));
  const body = cluster === undefined ? [] : layOut(clusterBlocks(cluster, 'live'), columns);
  const reserved = history.length > 0 ? Math.min(history.length, HISTORY_ROWS_MIN) + 1 : 0;
  const room = Math.max(0, rows - 1 - reserved);
  const more = span(
    `… ${body.length - room + 1} more lines: enlarge the window to see them`,
    'warning',
  );
  const shown = body.length <= room ? body : [...body.slice(0, Math.max(0, room - 1)), [more]];
  const left = rows - shown.length - 2;
  const latest = left > 0 ? history.slice(-left) : [];
  const heading = span('latest changes (UTC)', 'heading');
  const below = latest.length > 0 ? layOut([heading, ...latest]) : [];
  return [...layOut([title]), ...shown, ...below]
    .slice(0, rows)
    .map((spans) => cutLine(spans, columns));
}
