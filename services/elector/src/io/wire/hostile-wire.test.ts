// Tests messages that no honest peer sends. Each is refused with a short and harmless sentence that names the field,
// and none reaches the core. Texts for people are cut, not refused.
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import type { EventSchema, FailureSchema } from '@koi/gen/koi/cluster/v1/event_pb';
import { RunnerMode, RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { type ServiceSchema, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { CharterSchema } from '@koi/gen/koi/election/v1/charter_pb';
import {
  ConverseRequestSchema,
  ConverseResponseSchema,
} from '@koi/gen/koi/election/v1/election_service_pb';
import { ReportSchema, Target } from '@koi/gen/koi/runner/v1/runner_service_pb';
import { isSafeToPrint } from '@koi/lib/base/escape-control-characters';
import { FAILURES_MAX, reportFromWire, SERVICES_MAX } from '@koi/lib/protocol/wire-report';
import { ERROR_TEXT_MAX, KoiError } from '@koi/lib/rpc/errors';
import { TEXT_MAX, WALL_MAX } from '@koi/lib/rpc/wire-value';
import test, { type ExecutionContext } from 'ava';
import { requestFromWire, responseFromWire } from './wire.ts';
import { charterCodec, EVENTS_MAX, NAMES_MAX } from './wire-charter.ts';

const MEGABYTE = 'x'.repeat(1_000_000);

interface ReportInit {
  readonly services?: MessageInitShape<typeof ServiceSchema>[];
  readonly failures?: MessageInitShape<typeof FailureSchema>[];
}

interface CharterInit {
  readonly electors?: string[];
  readonly stopped?: string[];
  readonly runners?: string[];
  readonly master?: string;
  readonly target?: string;
  readonly masterSession?: string;
  readonly recovery?: { readonly runner: string; readonly count: bigint }[];
  readonly decisions?: MessageInitShape<typeof EventSchema>[];
}

/** Texts that are not valid as the name of a node, a session or a cluster. */
const NO_NAMES: readonly (readonly [what: string, name: string])[] = [
  ['a newline', 'a\nb'],
  ['an escape', '\u001b[2Ja'],
  ['a bidi override', 'a\u202eb'],
  ['a way up', '../../etc/passwd'],
  ['a leading dash', '-rf'],
  ['a NUL', 'a\0b'],
  ['a megabyte', MEGABYTE],
  ['65 letters', 'a'.repeat(65)],
  ['a blank', ' '],
];

function refused(t: ExecutionContext, decode: () => unknown, field: string): void {
  const error = t.throws(decode, { instanceOf: KoiError });
  t.is(error.reason, 'REQUEST_INVALID');
  t.true(error.message.startsWith(field), error.message.slice(0, 200));
  t.true(error.message.length < 400, `${error.message.length}`);
  t.true(isSafeToPrint(error.message));
}

function report(more: ReportInit) {
  const uptime = { seconds: 1n };
  const rest = { state: RunnerState.STANDBY, mode: RunnerMode.ACTIVE, uptime };
  return () => reportFromWire(create(ReportSchema, { ...rest, ...more }));
}

function charter(more: CharterInit) {
  return () =>
    charterCodec.fromWire(create(CharterSchema, { version: { term: 1n, index: 1n }, ...more }));
}

const STARTED = { state: ServiceState.STARTED };

for (const [what, name] of NO_NAMES) {
  test(`${what} is nobody's name`, (t) => {
    refused(t, charter({ electors: ['a', name] }), 'charter.electors[] is "');
    refused(t, charter({ stopped: [name] }), 'charter.stopped[] is "');
    refused(t, charter({ runners: [name] }), 'charter.runners[] is "');
    refused(t, charter({ master: name }), 'charter.master is "');
    refused(t, charter({ target: name }), 'charter.target is "');
    refused(t, charter({ masterSession: name }), 'charter.master_session is "');
    refused(
      t,
      charter({ recovery: [{ runner: name, count: 1n }] }),
      'charter.recovery.runner is "',
    );
    const relayed = (runner: string, session: string) => () =>
      requestFromWire(
        create(ConverseRequestSchema, {
          message: { case: 'relayedReport', value: { runner, session, report: {} } },
        }),
      );
    refused(t, relayed(name, 's'), 'relayed_report.runner is "');
    refused(t, relayed('a', name), 'relayed_report.session is "');
  });
}

for (const [what, name] of [
  ['a newline', 'web\nmail'],
  ['an escape', 'web\u001b]0;x\u0007'],
  ['a slash', '../web'],
  ['a bidi override', '\u202ebew'],
  ['256 bytes', 'x'.repeat(256)],
  ['a megabyte', MEGABYTE],
] as const) {
  test(`a service is not called by ${what}`, (t) => {
    refused(t, report({ services: [{ name, ...STARTED }] }), 'service.name is "');
    refused(t, report({ failures: [{ service: name, action: 'start' }] }), 'failure.service is "');
  });
}

test('a service may be called by whatever a file may be called', (t) => {
  const names = ['-rf', 'a b', '$(x)', "it's", 'constructor', '__proto__', 'ä'.repeat(127)];
  const { services } = report({ services: names.map((name) => ({ name, ...STARTED })) })();
  t.deepEqual(
    services.map(({ name }) => name),
    names,
  );
});

test('lists are as long as they may be, and no longer', (t) => {
  const services = (count: number) =>
    Array.from({ length: count }, (_, index) => ({ name: `s${index}`, ...STARTED }));
  t.is(report({ services: services(SERVICES_MAX) })().services.length, SERVICES_MAX);
  refused(t, report({ services: services(SERVICES_MAX + 1) }), 'report.services has 257 entries');
  const failures = Array.from({ length: FAILURES_MAX + 1 }, () => ({ action: 'lease' }));
  refused(t, report({ failures }), 'report.failures has 65 entries, but at most 64 are allowed');
  const names = Array.from({ length: NAMES_MAX + 1 }, (_, index) => `n${index}`);
  refused(t, charter({ runners: names }), 'charter.runners has 4097 entries');
  const recovery = names.map((runner) => ({ runner, count: 1n }));
  refused(t, charter({ recovery }), 'charter.recovery has 4097 entries');
  const decisions = Array.from({ length: EVENTS_MAX + 1 }, () => ({}));
  refused(t, charter({ decisions }), `charter.decisions has ${EVENTS_MAX + 1} entries`);
});

test('a service is reported once', (t) => {
  const services = [
    { name: 'web', ...STARTED },
    { name: 'web', ...STARTED },
  ];
  refused(t, report({ services }), 'report.services contains "web" twice');
});

test('what is no word is no action', (t) => {
  for (const action of ['a\nb', 'Start', 'a b', MEGABYTE, '\u001b']) {
    refused(t, report({ services: [{ name: 'web', action, ...STARTED }] }), 'service.action is "');
    refused(t, report({ failures: [{ action }] }), 'failure.action is "');
  }
});

test('texts are cut, and moments are those of a calendar', (t) => {
  const failureTime = { seconds: 2n ** 62n };
  const { services, failures } = report({
    services: [{ name: 'web', failure: MEGABYTE, ...STARTED }],
    failures: [{ action: 'lease', text: MEGABYTE, failureTime }],
  })();
  t.is(services[0]?.failure.length, TEXT_MAX);
  t.is(failures[0]?.text.length, TEXT_MAX);
  t.is(failures[0]?.at, WALL_MAX);
  const [event] = charter({ decisions: [{ text: MEGABYTE, subject: MEGABYTE, rule: MEGABYTE }] })()
    .decisions;
  t.deepEqual(
    [event?.text.length, event?.subject.length, event?.rule.length],
    [1_000, 1_000, 1_000],
  );
  const assignment = { session: 's', target: Target.STANDBY, reason: MEGABYTE };
  const { body } = responseFromWire(
    create(ConverseResponseSchema, {
      message: { case: 'relayedAssignment', value: { runner: 'a', assignment } },
    }),
  );
  t.is(body.kind === 'relayed-assignment' ? body.assignment.reason.length : 0, TEXT_MAX);
});

test('a digest is compared, so it is short and plain', (t) => {
  for (const digest of [MEGABYTE, 'a\nb', '\u001b']) {
    const hello = create(ConverseRequestSchema, {
      message: { case: 'hello', value: { introduction: { digest } } },
    });
    refused(t, () => requestFromWire(hello), 'introduction.digest is "');
  }
});

test('no sentence of an error is longer than a header holds', (t) => {
  t.is(new KoiError('REQUEST_INVALID', MEGABYTE).message.length, ERROR_TEXT_MAX + 1);
});
