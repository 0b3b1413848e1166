// Tests what the agent makes of a call's messages, without a socket.
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { Action, AssignmentSchema, Ending } from '@koi/gen/koi/agent/v1/agent_service_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { CheckResult, CommitPolicy } from '@koi/gen/koi/cluster/v1/service_pb';
import test from 'ava';
import { POSTGRESQL_SETTINGS } from './agent-settings.ts';
import { settingsOf } from './call-settings.ts';
import { CallStream } from './call-stream.ts';

type Changes = Omit<MessageInitShape<typeof AssignmentSchema>, '$typeName' | '$unknown'>;

function callOf(changes: Changes, isWatched = true): CallStream {
  const usual = { action: Action.STATUS, host: 'e', state: RunnerState.STANDBY };
  return new CallStream(create(AssignmentSchema, { ...usual, ...changes }), () => isWatched);
}

const text = (value: string) => ({ value: { case: 'text', value } }) as const;

test('the settings keep their types, and those of the rules reach the invocation', (t) => {
  const settings = {
    synchronous: text('strict'),
    tls: text('require'),
    port: { value: { case: 'number', value: 5_433 } },
    delay: { value: { case: 'duration', value: { seconds: 60n } } },
    'delayed-replicas': { value: { case: 'list', value: { values: [text('d e')] } } },
  } satisfies Changes['settings'];
  const call = callOf({ settings, needed: { data: '3.77.1', host: 'a' } });
  t.like(call.invocation, {
    commits: 'strict',
    readReplicas: ['d', 'e'],
    delay: 60_000,
    needed: { host: 'a', position: { history: 3, offset: 77n }, isLast: true },
  });
  const typed = settingsOf(POSTGRESQL_SETTINGS, call.settings.values);
  t.like(typed, { port: 5_433, tlsCa: '', acceptLoss: undefined });
});

test('an unknown action or policy is an error, and no default', (t) => {
  t.throws(() => callOf({ action: Action.UNSPECIFIED }), { message: /^action is 0/ });
  const inSync = { commits: CommitPolicy.UNSPECIFIED };
  t.throws(() => callOf({ inSync }), { message: /^in_sync.commits is 0/ });
  const settings = { synchronous: text('mostly') };
  t.throws(() => callOf({ settings }), { message: /^the setting synchronous is not / });
});

test('a status rests only while koi would hear a request for the next one', async (t) => {
  for (const isWatched of [true, false]) {
    const call = callOf({}, isWatched);
    call.end({ kind: 'end', ending: 'standby', reports: { rest: 10_000 } }, { rule: 'follows' });
    const rest = isWatched ? { seconds: 10n } : undefined;
    const value = { ending: Ending.STANDBY, report: { rule: 'follows', rest } };
    for await (const { kind } of call.responses()) t.like(kind, { value });
  }
});

test('a password file that the agent may not read is a warning', async (t) => {
  const settings = { 'password-file': text('/dev/null/password') };
  const call = callOf({ settings, password: { behindForeignLink: true } });
  call.end({ kind: 'end', ending: 'standby', reports: {} }, {});
  const report = { checks: [{ name: 'password-file', result: CheckResult.WARNING }] };
  for await (const { kind } of call.responses()) t.like(kind, { value: { report } });
});

test('A5: each question gets its own answer, and an interrupted call has no lease', async (t) => {
  const call = callOf({ action: Action.PROMOTE });
  const [time, step, lease] = [call.needTime(1_000), call.asRoot('step'), call.hasLease()];
  for (const isGranted of [false, true]) call.takeAnswer(isGranted);
  t.deepEqual([await time, await step], [false, true]);
  call.close();
  await t.throwsAsync(lease, { message: 'koi interrupted the call' });
});
