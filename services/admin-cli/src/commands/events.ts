// `koi-admin events`: lists decisions and changes, with a summary after each failover. With --follow it continues with
// new events, and switches to another elector if the current one fails.
import { type Timestamp, timestampFromMs, timestampMs } from '@bufbuild/protobuf/wkt';
import type {
  ListEventsResponse,
  WatchEventsResponse,
} from '@koi/gen/koi/admin/v1/admin_service_pb';
import {
  DataLoss,
  type Event,
  EventKind,
  EventSchema,
  type Failover,
  FailoverSchema,
} from '@koi/gen/koi/cluster/v1/event_pb';
import { describeDuration } from '@koi/lib/base/time';
import { isWide, printPage } from '@koi/lib/terminal/answer';
import { line, type Page, type Row, span, table, tree } from '@koi/lib/terminal/page';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { askElector } from '../electors/ask-elector.ts';
import { type OpenStream, watchReconnecting } from '../electors/reconnecting-stream.ts';
import { groupPrefix } from '../render/cluster-page.ts';
import { formatLowerBound, formatTime, formatTimeOfDay } from '../render/format.ts';
import { print, printNotice } from '../render/print.ts';
import { readSince } from '../terminal/option-values.ts';
import { rejectionRow } from './why.ts';

interface EventsOptions {
  readonly after?: bigint;
  readonly failovers?: boolean;
  readonly follow?: boolean;
  readonly since?: string;
}

/** The events, and the failovers that have ended with one of them. */
type Recorded = Pick<ListEventsResponse, 'events' | 'failovers'>;

/** Lists the recorded events and, with --follow, new ones until Ctrl-C. */
export const run: Run<EventsOptions> = async (session, _, options) => {
  const { after: afterNumber = 0n, failovers: grouped = false, follow = false } = options;
  const from = options.since && readSince(options.since, session.terminal.wall());
  const since = from ? timestampFromMs(from) : undefined;
  const recorded = await askElector(session, 'listEvents', { afterNumber, since });
  // With --follow, an empty list needs no message.
  if (!follow || (grouped ? recorded.failovers : recorded.events).length > 0) {
    printRecorded(session, recorded, grouped);
  }
  if (follow) await followEvents(session, recorded.events.at(-1)?.number ?? afterNumber, grouped);
};

/** Prints the events, or with `grouped` only the failovers. JSON output has one event or failover per line. */
function printRecorded(session: CommandRun, recorded: Recorded, grouped: boolean): void {
  const { events, failovers } = recorded;
  if (session.options.output !== 'json') {
    printPage(session, grouped ? failoversPage(failovers) : eventsPage(recorded, isWide(session)));
  } else if (grouped) {
    for (const one of failovers.filter(isClosed)) print(session, FailoverSchema, one, [], 0);
  } else for (const event of events) print(session, EventSchema, event, [], 0);
}

function isOver({ gap }: Failover): boolean {
  return gap !== undefined;
}

function isClosed(failover: Failover): boolean {
  return isOver(failover) || failover.superseded;
}

/** Prints new events, each once and in order. `last`: the number of the last printed event. */
async function followEvents(session: CommandRun, last: bigint, grouped: boolean): Promise<void> {
  const stop = new AbortController();
  const { signal } = stop;
  session.terminal.onInterrupt(() => stop.abort());
  let printed = last;
  let leader: string | undefined;
  const notify = (text: string) => printNotice(session, text);
  const open: OpenStream<WatchEventsResponse> = (client, call) =>
    client.watchEvents({ afterNumber: printed }, call);
  for await (const message of watchReconnecting(session, open, signal, { onNotice: notify })) {
    if (leader !== undefined && leader !== message.leader) {
      notify(
        message.leader
          ? `${message.leader} is now the leader`
          : `${leader} is no longer the leader`,
      );
    }
    leader = message.leader;
    const events = message.events.filter(({ number }) => number > printed);
    const numbers = events.map(({ number }) => number);
    if (events.length === 0) continue;
    printed = numbers.at(-1) ?? printed;
    // While the leader changes this can fail. Then the events have no summary.
    const asked = await askElector(session, 'listEvents', {}, { signal }).catch(() => undefined);
    const failovers = (asked?.failovers ?? []).filter(
      (failover) => isOver(failover) && numbers.includes(failover.events.at(-1) ?? 0n),
    );
    if (!grouped || failovers.length > 0) printRecorded(session, { events, failovers }, grouped);
  }
}

/** The events in a table, oldest first, each failover below its last event. */
function eventsPage({ events, failovers }: Recorded, wide: boolean): Page {
  if (events.length === 0) return ['no events were recorded in that period'];
  const endings = new Map(failovers.map((failover) => [failover.events.at(-1), failover]));
  const rows = events.map((event) => {
    const ended = endings.get(event.number);
    const rejected = wide ? event.rejected.map(rejectionRow) : [];
    const below = [tree(rejected), ...(ended === undefined ? [] : failoverBlocks(ended))];
    return { cells: eventCells(event, wide), below };
  });
  return [table(rows)];
}

function failoversPage(failovers: readonly Failover[]): Page {
  if (failovers.length === 0) return ['no failovers were recorded in that period'];
  return failovers.flatMap(failoverBlocks);
}

/** The width of the column with the rule. It is fixed, so that events printed one by one are aligned. */
const RULE_WIDTH = 17;

function eventCells(event: Event, wide: boolean): Row['cells'] {
  const { number, eventTime, term, epoch, subject, rule, text, kind, group } = event;
  return [
    span(String(number).padStart(3), 'quiet'),
    span(eventTime ? formatTime(eventTime) : '', 'quiet'),
    span(wide ? `term ${term}` : '', 'quiet'),
    span(wide ? `epoch ${epoch}` : '', 'quiet'),
    span(wide ? (kind === EventKind.CHANGE ? 'change' : 'decision') : '', 'quiet'),
    wide ? subject : '',
    span(rule.padEnd(RULE_WIDTH), kind === EventKind.CHANGE ? 'plain' : 'heading'),
    `${groupPrefix(group)}${text}`,
  ];
}

/** The summary of a failover or a switchover. */
function failoverBlocks(failover: Failover): Page {
  const { from, to, epoch, planned, resumed, gap, margin, group, data, superseded, serving } =
    failover;
  const kind = planned ? 'switchover' : from === '' ? 'promotion' : 'failover';
  const origin = from === '' ? '' : ` from ${from}`;
  const destination = to === '' ? '' : ` to ${to} (epoch ${epoch})`;
  const open = to === '' ? 'nobody is master' : 'still in progress';
  const lasted =
    gap === undefined
      ? span(superseded ? 'overtaken by the next change' : open, 'warning')
      : span(`no master for ${formatLowerBound(gap)}`, planned ? 'plain' : 'warning');
  const rows = phases(failover);
  if (margin !== '') rows.push({ cells: ['margin', '', '', margin] });
  for (const { service, loss, text } of data)
    rows.push({
      cells: [
        'data',
        '',
        '',
        span(`${service}: ${text}`, loss === DataLoss.NONE ? 'plain' : 'warning'),
      ],
    });
  if (serving !== undefined)
    rows.push({
      cells: [
        'now',
        '',
        '',
        serving ? 'the services are serving' : span('the services are NOT serving', 'bad'),
      ],
    });
  const what = resumed
    ? `interruption of ${to}, whose primary was only suspended (epoch ${epoch})`
    : `${kind}${origin}${destination}`;
  const title = span(`${groupPrefix(group)}${what}`, 'heading');
  return [line(title, ': ', lasted), tree(rows)];
}

/** The phases of a failover, each with its time of day and the duration since the previous phase. */
function phases(failover: Failover): Row[] {
  const { from, to, planned, detectedTime, demotedTime, decidedTime, promotedTime } = failover;
  const { cause, leftOut } = failover;
  const trouble =
    from === '' ? 'nobody is master' : cause || `${from} failed or stopped responding`;
  const except = leftOut.length === 0 ? '' : ` except ${leftOut.join(', ')}`;
  const all: readonly (readonly [string, Timestamp | undefined, string])[] = [
    planned
      ? ['asked', detectedTime, cause || 'requested by an administrator']
      : ['detected', detectedTime, trouble],
    ['demoted', from === '' ? undefined : demotedTime, `all services on ${from} are demoted`],
    ['decided', decidedTime, `${to} is chosen`],
    ['promoted', promotedTime, `all services on ${to}${except} are promoted`],
  ];
  let before: Timestamp | undefined;
  return all.flatMap(([name, time, text]) => {
    if (time === undefined) return [];
    const took =
      before === undefined ? '' : `+${describeDuration(timestampMs(time) - timestampMs(before))}`;
    before = time;
    return [{ cells: [name, span(formatTimeOfDay(time), 'quiet'), took, text] }];
  });
}
