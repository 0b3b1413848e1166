// The report of `koi-admin drill`, as JSON and as a page.
import { describeDuration } from '@koi/lib/base/time';
import { line, type Page, type Row, span, tree } from '@koi/lib/terminal/page';

/** One switchover of a drill. */
export interface Leg {
  readonly host: string;
  /** Whether this is the way back to the first master. */
  readonly isReturn: boolean;
  readonly result: 'passed' | 'failed' | 'not-tried';
  /** Why it has not passed. Empty if it has. */
  readonly failure: string;
  /** When the switchover was ordered, in ISO 8601. */
  readonly time?: string;
  /** A lower bound of the time without a master. */
  readonly gapSeconds?: number;
  /** From the order until all checks had passed. */
  readonly readySeconds?: number;
  readonly checks: readonly {
    readonly service: string;
    readonly name: string;
    readonly result: string;
    readonly text: string;
  }[];
  /** As in the report of the switchover: see `DataReport` in event.proto. */
  readonly data: readonly {
    readonly service: string;
    readonly loss: string;
    readonly text: string;
  }[];
}

export interface DrillReport {
  readonly cluster: string;
  readonly group: string;
  readonly time: string;
  readonly passed: boolean;
  /** The master at the end. Empty: none. */
  readonly master: string;
  readonly legs: readonly Leg[];
}

function checkRows({ checks }: Leg): readonly Row[] {
  return [...Map.groupBy(checks, ({ service }) => service)].flatMap(([service, own]) => {
    const passed = own.filter(({ result }) => result === 'passed').map(({ name }) => name);
    const others = own.filter(({ result }) => result !== 'passed');
    return [
      ...(passed.length > 0
        ? [{ cells: ['checks', `${service} has passed ${passed.join(', ')}`] }]
        : []),
      ...others.map(({ name, result, text }) => ({
        cells: [result === 'failed' ? 'failed' : 'warning', `${service}: ${name}: ${text}`],
      })),
    ];
  });
}

function legBlocks(leg: Leg): Page {
  const { host, isReturn, result, failure, gapSeconds, readySeconds, data } = leg;
  const length = (seconds: number) => describeDuration(seconds * 1_000);
  const times = [
    gapSeconds !== undefined && `no master for at least ${length(gapSeconds)}`,
    readySeconds !== undefined && `all checks had passed after ${length(readySeconds)}`,
  ].filter((text) => text !== false);
  const verdict =
    result === 'passed'
      ? span('passed', 'good')
      : span(`${result.replace('-', ' ')}: ${failure}`, 'bad');
  const rows = [
    ...(times.length > 0 ? [{ cells: ['times', times.join(', and ')] }] : []),
    ...checkRows(leg),
    ...data.map(({ service, text }) => ({ cells: ['data', `${service}: ${text}`] })),
  ];
  return [line(span(isReturn ? `back to ${host}` : host, 'heading'), ': ', verdict), tree(rows)];
}

export function drillPage({ cluster, group, time, passed, master, legs }: DrillReport): Page {
  const scope = group === '' ? `cluster ${cluster}` : `cluster ${cluster}, group ${group}`;
  const when = `${time.slice(0, 19).replace('T', ' ')} UTC`;
  const verdict = passed ? span('PASSED', 'good') : span('FAILED', 'bad');
  return [
    line(`drill of ${scope}, ${when}: `, verdict),
    ...legs.flatMap(legBlocks),
    `${master || 'nobody'} is master`,
  ];
}
