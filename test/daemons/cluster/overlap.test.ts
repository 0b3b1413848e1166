// Tests the analysis on which all cluster tests rely, with logs written by hand. Above all, it must detect
// every overlap of two masters, however short.
import test from 'ava';
import { describeOverlap, handoversIn, overlapsIn, promotionsIn, scriptsRunIn } from './overlap.ts';
import { killedLine, readPromotionLog } from './promotion-log.ts';

/** Converts lines such as "milliseconds host service action edge number" to the nanoseconds of real logs. */
function log(...lines: readonly string[]) {
  const text = lines.map((line) => line.replace(/^(\d+)/, '$1000000'));
  return readPromotionLog(`${text.join('\n')}\n`);
}

const reignOfA = ['100 a store promote begin 1', '110 a store promote end 0'];
const demoteOfA = ['200 a store demote begin 1', '220 a store demote end 0'];

function spans(lines: ReturnType<typeof log>): readonly string[] {
  return promotionsIn(lines).map(({ host, service, from, until }) =>
    [host, service, from, until].join(' '),
  );
}

test('lines are read to the microsecond and sorted by time', (t) => {
  const lines = readPromotionLog(
    '1700000000000002500 a store promote end 0\n1700000000000001500 a store promote begin 7\n',
  );
  t.deepEqual(lines, [
    {
      kind: 'begin',
      at: 1700000000000.001,
      host: 'a',
      service: 'store',
      action: 'promote',
      epoch: 7,
    },
    { kind: 'end', at: 1700000000000.002, host: 'a', service: 'store', action: 'promote', code: 0 },
  ]);
  t.throws(() => readPromotionLog('1 what\n'), { message: /none/ });
});

test('the time of a death is never too early', (t) => {
  t.deepEqual(readPromotionLog(killedLine('a', 12.3)), [{ kind: 'killed', at: 13, host: 'a' }]);
});

test('a promotion lasts from the first line of promote to the last of demote', (t) => {
  t.deepEqual(spans(log(...reignOfA, ...demoteOfA)), ['a store 100 220']);
  t.deepEqual(spans(log(...reignOfA)), ['a store 100 Infinity']);
});

test('a promotion ends with stop, or with the death of its host', (t) => {
  t.deepEqual(spans(log(...reignOfA, '150 a store stop begin 1', '190 a store stop end 0')), [
    'a store 100 190',
  ]);
  t.deepEqual(spans(log(...reignOfA, '150 b - killed', '170 a - killed')), ['a store 100 170']);
});

test('a demote that failed or was killed does not end a promotion', (t) => {
  t.deepEqual(spans(log(...reignOfA, '200 a store demote begin 1')), ['a store 100 Infinity']);
  const failed = ['200 a store demote begin 1', '220 a store demote end 1'];
  t.deepEqual(spans(log(...reignOfA, ...failed)), ['a store 100 Infinity']);
});

test('a failed service is down after stop, or after failed if no stop follows', (t) => {
  const failed = ['200 a store failed begin 1', '210 a store failed end 0'];
  const stop = ['220 a store stop begin 1', '240 a store stop end 0'];
  t.deepEqual(spans(log(...reignOfA, ...failed, ...stop)), ['a store 100 240']);
  t.deepEqual(spans(log(...reignOfA, ...failed)), ['a store 100 210']);
  t.deepEqual(spans(log(...reignOfA, ...failed, '300 a store promote begin 2')), [
    'a store 100 210',
    'a store 300 Infinity',
  ]);
});

test('a stop after a demote does not make the promotion longer', (t) => {
  const stop = ['500 a store stop begin 1', '510 a store stop end 0'];
  t.deepEqual(spans(log(...reignOfA, ...demoteOfA, ...stop)), ['a store 100 220']);
});

test('an overlap is found: of a millisecond, of another service, and one without an end', (t) => {
  const seen = overlapsIn(log(...reignOfA, ...demoteOfA, '219 b web promote begin 2'));
  t.deepEqual(
    seen.map(({ first, second, lasts }) => [first.host, second.host, lasts]),
    [['a', 'b', 1]],
  );
  const first = seen[0];
  t.truthy(first);
  if (first !== undefined) {
    t.is(
      describeOverlap(first),
      'store on a (epoch 1) and web on b (epoch 2) were both promoted for 1.0 ms',
    );
  }
  const endless = overlapsIn(log(...reignOfA, '900 b store promote begin 2'));
  t.deepEqual(
    endless.map(({ lasts }) => lasts),
    [Number.POSITIVE_INFINITY],
  );
});

test('an overlap is found if one promotion is entirely within the other', (t) => {
  const inner = [
    '120 b store promote begin 2',
    '130 b store demote begin 2',
    '140 b store demote end 0',
  ];
  t.deepEqual(
    overlapsIn(log(...reignOfA, ...inner, ...demoteOfA)).map(({ lasts }) => lasts),
    [20],
  );
});

test('promotions one after another, or on the same host, do not overlap', (t) => {
  const lines = log(
    ...reignOfA,
    '120 a web promote begin 1',
    '150 a web demote end 0',
    ...demoteOfA,
    '220 b store promote begin 2',
  );
  t.deepEqual(overlapsIn(lines), []);
});

test('a handover has the gap between all services of two hosts', (t) => {
  const lines = log(
    ...reignOfA,
    '120 a web promote begin 1',
    '150 a web demote end 0',
    ...demoteOfA,
    '260 b store promote begin 2',
    '300 b - killed',
    '900 b store promote begin 3',
  );
  t.deepEqual(handoversIn(lines), [
    { from: 'a', to: 'b', epoch: 2, gap: 40, at: 260 },
    { from: 'b', to: 'b', epoch: 3, gap: 600, at: 900 },
  ]);
});

test('the scripts since a moment are listed, without status', (t) => {
  const lines = log(
    ...reignOfA,
    '150 a store status begin 1',
    '160 b store stop begin 1',
    ...demoteOfA,
  );
  t.deepEqual(scriptsRunIn(lines, 'a', 101), ['store demote']);
});
