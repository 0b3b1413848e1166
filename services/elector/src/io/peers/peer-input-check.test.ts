// Tests which claims of other daemons an elector accepts, rule by rule.

import type { Report } from '@koi/lib/protocol/report';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import { koiReason } from '@koi/lib/rpc/errors';
import test from 'ava';
import type { Elector } from '../../core/elector.ts';
import { foundingCharter } from '../../core/facts/charter.ts';
import type { Body, Message } from '../../core/facts/message.ts';
import { eventOf } from '../../core/timeline/timeline-writer.ts';
import { AHEAD_MAX, COUNT_MAX, FORGOTTEN_EVERY, PeerInputCheck } from './peer-input-check.ts';

const KNOWN: Elector['known'] = { term: 7, epoch: 3, maintenanceChange: 2, masters: ['r'] };

const REPORT = reportOf(1, { maintenanceChange: 2, highestTerm: 7 });

function stage(known: Partial<Elector['known']> = {}) {
  const clock = { at: 0, now: () => clock.at };
  const inputCheck = new PeerInputCheck(clock, () => ({ ...KNOWN, ...known }));
  return {
    clock,
    inputCheck: {
      report(runner: string, report: Report): Report {
        const input = inputCheck.check({ kind: 'report', runner, session: 's', report });
        return input.kind === 'report' ? input.report : report;
      },
      message(message: Message): Message {
        const input = inputCheck.check({ kind: 'message', from: 'b', message });
        return input.kind === 'message' ? input.message : message;
      },
    },
  };
}

function refusal(run: () => unknown): string {
  try {
    run();
    return '';
  } catch (error) {
    return koiReason(error)?.text ?? String(error);
  }
}

test('numbers that are known here, or a little higher, are accepted', (t) => {
  const { inputCheck } = stage();
  t.deepEqual(inputCheck.report('s', REPORT), REPORT);
  const message: Message = {
    term: 9,
    hasCharter: true,
    body: { kind: 'heard', round: 1, fewer: false },
  };
  t.is(inputCheck.message(message), message);
});

test('a charter is accepted although a master was down days after its lease', (t) => {
  const { inputCheck } = stage();
  const lostLease = { epoch: 1, margin: 3 * 86_400_000, late: true, summary: '' };
  const context = { kind: 'change', term: 7, epoch: 1, at: 0 } as const;
  const event = eventOf({ subject: 'b', rule: 'lease-lost', text: '', lostLease }, context);
  const charter = { ...foundingCharter(), decisions: [{ number: 1, ...event }] };
  const message = { term: 7, hasCharter: true, body: { kind: 'store', charter } } as const;
  t.is(inputCheck.message(message), message);
});

test('texts that could be read as high numbers are accepted', (t) => {
  const { inputCheck } = stage();
  const charter = {
    ...foundingCharter(),
    masterSession: '3000128e82136863',
    values: [{ service: '99999999999', text: '99999999999' }],
  };
  const body = { kind: 'store', charter } as const;
  t.is(
    refusal(() => inputCheck.message({ term: 7, hasCharter: true, body })),
    '',
  );
});

for (const field of ['highestTerm', 'epoch', 'released', 'maintenanceChange'] as const) {
  test(`a report whose ${field} is far ahead is refused from any runner`, (t) => {
    const { inputCheck } = stage();
    const far = { ...REPORT, [field]: KNOWN.term + AHEAD_MAX + 1 };
    for (const runner of ['r', 's']) {
      t.regex(
        refusal(() => inputCheck.report(runner, far)),
        /a correctly working daemon cannot be that far ahead/,
      );
    }
  });
}

test('P7: an unknown term is accepted once a minute, and always from the master', (t) => {
  const { clock, inputCheck } = stage();
  const tell = (highestTerm: number, runner = 's') =>
    inputCheck.report(runner, { ...REPORT, highestTerm }).highestTerm;
  t.is(tell(9), 9);
  t.is(tell(10), 9);
  t.is(tell(10, 'r'), 10);
  clock.at = FORGOTTEN_EVERY;
  t.is(tell(11), 11);
});

test('P7, M8: without a master, a runner that claims ever higher terms is accepted once', (t) => {
  const { inputCheck } = stage({ masters: [] });
  const told = { ...REPORT, highestTerm: 9, maintenanceChange: 5 };
  t.deepEqual(inputCheck.report('s', told), told);
  const more = { ...REPORT, highestTerm: 10, maintenanceChange: 6 };
  t.deepEqual(inputCheck.report('s', more), told);
});

test('P7: a claim that was accepted may be repeated', (t) => {
  const { inputCheck } = stage();
  const told = { ...REPORT, highestTerm: 9 };
  t.deepEqual(inputCheck.report('s', told), told);
  t.deepEqual(inputCheck.report('s', told), told);
});

test('a new elector accepts high terms', (t) => {
  const { inputCheck } = stage({ term: 0, epoch: 0, maintenanceChange: 0, masters: [] });
  const term = AHEAD_MAX + 8;
  const message: Message = {
    term,
    hasCharter: true,
    body: { kind: 'heard', round: 1, fewer: false },
  };
  t.is(inputCheck.message(message), message);
  const beyond = { ...message, term: COUNT_MAX + 1 };
  t.not(
    refusal(() => inputCheck.message(beyond)),
    '',
  );
});

test('M8: an unknown change of maintenance is accepted once a minute', (t) => {
  const { clock, inputCheck } = stage();
  const tell = (change: number, runner = 's') =>
    inputCheck.report(runner, { ...REPORT, maintenanceChange: change }).maintenanceChange;
  t.is(tell(4), 4);
  t.is(tell(5), 4);
  t.is(tell(5, 'q'), 5);
  t.is(tell(6, 'r'), 6);
  clock.at = FORGOTTEN_EVERY;
  t.is(tell(7), 7);
});

const charter = {
  version: { term: 7, index: 1 },
  revision: 1,
  electors: [],
  maintenance: false,
  maintenanceChange: 0,
  maintenanceAcknowledged: 0,
  manual: false,
  forced: false,
  target: undefined,
  master: undefined,
  masterSession: undefined,
  epoch: 0,
  stopped: [],
  recovery: {},
  reconfigure: {},
  runners: [],
  values: [],
  inSync: [],
  notified: undefined,
  decisions: [],
};

const beyond = COUNT_MAX + 1;
const IMPLAUSIBLE: readonly Body[] = [
  { kind: 'coordinator', term: 7 + AHEAD_MAX + 1, round: 1 },
  { kind: 'resign', term: 7 + AHEAD_MAX + 1 },
  {
    kind: 'prospect',
    probe: 1,
    wouldGrant: true,
    boundTo: undefined,
    boundFor: 0,
    highestTerm: 7 + AHEAD_MAX + 1,
    reason: undefined,
  },
  { kind: 'store', charter: { ...charter, version: { term: 7 + AHEAD_MAX + 1, index: 1 } } },
  { kind: 'store', charter: { ...charter, version: { term: 7, index: beyond } } },
  { kind: 'store', charter: { ...charter, revision: beyond } },
  { kind: 'store', charter: { ...charter, epoch: beyond } },
  { kind: 'store', charter: { ...charter, maintenanceChange: beyond } },
  { kind: 'store', charter: { ...charter, notified: beyond } },
  { kind: 'hello', digest: '', charter: { ...charter, recovery: { r: beyond } } },
  { kind: 'welcome', digest: '', charter: { ...charter, reconfigure: { r: beyond } } },
];

for (const [index, body] of IMPLAUSIBLE.entries()) {
  test(`a ${body.kind} with impossible numbers is refused (${index + 1})`, (t) => {
    const { inputCheck } = stage();
    const message = { term: 7, hasCharter: true, body };
    t.regex(
      refusal(() => inputCheck.message(message)),
      /a correctly working daemon cannot be that far ahead|no cluster has counted so far/,
    );
  });
}
