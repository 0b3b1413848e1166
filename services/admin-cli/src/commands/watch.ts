// `koi-admin watch`: shows the cluster live, on the whole screen of a terminal, otherwise as a line for each change.
// The electors send the changes; nothing is polled.
import {
  type WatchClusterResponse,
  WatchClusterResponseSchema,
} from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { clusterStream, watchReconnecting } from '../electors/reconnecting-stream.ts';
import { clusterBlocks, groupPrefix, groupsOf, obstacles } from '../render/cluster-page.ts';
import { roleSpan, runnerStateSpan, serviceStateSpan } from '../render/format.ts';
import { cutLine, type Line, layOut, line, type Page, span, writeLine } from '../render/page.ts';
import { print, printNotice, printPage } from '../render/print.ts';
import type { CommandRun, Run, Screen } from '../terminal/terminal.ts';

/** Runs until `q`, Ctrl-C or SIGTERM. */
export const run: Run = async (session) => {
  const { terminal, options } = session;
  const stop = new AbortController();
  terminal.onInterrupt(() => stop.abort());
  if (options.output === 'json') {
    const notify = (text: string) => printNotice(session, text);
    for await (const state of watchReconnecting(session, clusterStream, stop.signal, notify)) {
      print(session, WatchClusterResponseSchema, state, [], 0);
    }
  } else if (terminal.screen !== undefined) await watchScreen(session, terminal.screen, stop);
  else await followCluster(session, stop.signal, ({ history }) => printPage(session, history));
};

interface WatchView {
  /** The last state that an elector sent; undefined: none yet. */
  readonly state: WatchClusterResponse | undefined;
  /** A problem with the connection to the electors; empty: none. */
  readonly trouble: string;
  /** A line for each change, oldest first. */
  readonly history: Page;
}

/** Calls `show` at each update, with the changes since the last one. */
async function followCluster(
  session: CommandRun,
  signal: AbortSignal,
  show: (view: WatchView) => void,
) {
  let state: WatchClusterResponse | undefined;
  let before: Cluster | undefined;
  const update = (trouble: string, changes = [trouble]) => {
    const time = span(new Date(session.terminal.wall()).toISOString().slice(11, 19), 'quiet');
    show({ state, trouble, history: changes.map((text) => line(time, ` ${text}`)) });
  };
  for await (state of watchReconnecting(session, clusterStream, signal, update)) {
    update('', differences(before, state.cluster));
    before = state.cluster ?? before;
  }
}

/** The facts that are shown at the start. */
const ESSENTIAL = ['leader', 'master', 'automatic failover'];

/** A line for each fact that has changed, the most important first. */
function differences(before: Cluster | undefined, now: Cluster | undefined): string[] {
  if (now === undefined) return [];
  const facts = factsOf(now);
  if (before === undefined) return ESSENTIAL.map((what) => `${what}: ${facts.get(what)}`);
  const old = factsOf(before);
  const all = new Set([...facts.keys(), ...old.keys()]);
  const changed = [...all].filter((what) => facts.get(what) !== old.get(what));
  return changed.map((what) => `${what}: ${facts.get(what) ?? 'removed'}`);
}

/** The facts whose changes are shown. Ages are left out, because they would change all the time. */
function factsOf(cluster: Cluster): ReadonlyMap<string, string> {
  const { leader, term, maintenance, electors } = cluster;
  const facts = new Map([
    ['leader', leader === '' ? 'nobody' : `${leader} (term ${term})`],
    ['maintenance', maintenance ? 'on' : 'off'],
  ]);
  for (const { name: group, view } of groupsOf(cluster)) {
    const prefix = groupPrefix(group);
    const { master, epoch, manual, runners } = view;
    const reasons = obstacles({ ...view, groups: [] }).join('; ');
    facts.set(`${prefix}master`, master === '' ? 'nobody' : `${master} (epoch ${epoch})`);
    facts.set(`${prefix}automatic failover`, reasons === '' ? 'READY' : `BLOCKED: ${reasons}`);
    facts.set(`${prefix}manual mode`, manual ? 'on' : 'off');
    for (const { name, state, stopped, services } of runners) {
      const order = stopped ? ', stopped by an administrator' : '';
      facts.set(`${prefix}runner ${name}`, `${runnerStateSpan(state).text}${order}`);
      for (const service of services) {
        const failure = service.failure === '' ? '' : ` (${service.failure})`;
        const text = `${serviceStateSpan(service.state).text}${failure}`;
        facts.set(`${prefix}service ${service.name} of ${name}`, text);
      }
    }
  }
  for (const elector of electors) {
    const { name, heard, charter, problem } = elector;
    const notes = [roleSpan(elector).text, heard && !charter ? 'no charter' : '', problem];
    facts.set(`elector ${name}`, notes.filter(Boolean).join(', '));
  }
  return facts;
}

/** Switches to the terminal's alternate screen, without cursor and without line wrapping, and back. */
const OPEN = '\u001b[?1049h\u001b[?25l\u001b[?7l\u001b[2J';
const CLOSE = '\u001b[?7h\u001b[?25h\u001b[?1049l';

/** How many changes are kept for the lower part of the window. */
const HISTORY_MAX = 100;

const [CTRL_C, CTRL_L] = ['\u0003', '\u000c'];

/** Shows the updates on the whole screen until they end. `q` and Ctrl-C stop them. Only changed lines are written. */
async function watchScreen(session: CommandRun, screen: Screen, stop: AbortController) {
  const { colour } = session.terminal;
  let view: WatchView = { state: undefined, trouble: 'asking', history: [] };
  let shown: readonly string[] = [];
  /** Writes the lines that have changed. */
  function draw(): void {
    const wanted = watchLines(view, screen).map((spans) => writeLine(spans, colour));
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
  const body = cluster === undefined ? [] : layOut(clusterBlocks(cluster, false, true), columns);
  const reserved = history.length > 0 ? Math.min(history.length, HISTORY_ROWS_MIN) + 1 : 0;
  const room = Math.max(0, rows - 1 - reserved);
  const more = span(`… ${body.length - room + 1} more lines: enlarge the window`, 'warning');
  const shown = body.length <= room ? body : [...body.slice(0, Math.max(0, room - 1)), [more]];
  const left = rows - shown.length - 2;
  const latest = left > 0 ? history.slice(-left) : [];
  const heading = span('latest changes (UTC)', 'heading');
  const below = latest.length > 0 ? layOut([heading, ...latest]) : [];
  return [...layOut([title]), ...shown, ...below]
    .slice(0, rows)
    .map((spans) => cutLine(spans, columns));
}
