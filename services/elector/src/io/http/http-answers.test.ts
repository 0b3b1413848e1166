// Tests that the failover metric counts correctly with several service groups, and that a client gets its answer only
// when this elector can know whether the host is master.
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { ReportedEntry } from '../../core/choice/roster.ts';
import type { Decision } from '../../core/facts/charter.ts';
import type { ClusterView } from '../../core/facts/view.ts';
import { emptyView } from '../admin/admin-stage.fixture.ts';
import { clock } from '../elector-io.fixture.ts';
import { createHttpAnswers, type HttpAnswersOptions } from './http-answers.ts';

function answersOf(core: Partial<HttpAnswersOptions['core']>, feed = (_input: unknown) => {}) {
  return createHttpAnswers({
    self: { cluster: 'shop', name: 'a' },
    clock,
    feed,
    core: {
      cluster: () => emptyView,
      publicRolesOf: () => ({
        master: () => undefined,
        reported: () => undefined,
        of: () => 'none',
      }),
      awaitsMaster: () => false,
      ...core,
    },
    certificates: { expiryOf: () => undefined, warnings: () => [] },
    lag: () => 0,
    notificationsFailed: () => 0,
  });
}

/** The events of a failover: the master b dies, and c follows it. */
function failover(epoch: number, group?: string): ClusterView['decisions'] {
  const number = epoch * 10;
  const told = { term: 1, at: 1_000 * epoch, text: '', rejected: [], ...(group && { group }) };
  const decision = { ...told, kind: 'decision', rule: 'only-one' } as const;
  const change = { ...told, kind: 'change' } as const;
  return [
    { ...decision, number: number - 4, subject: 'b', epoch: epoch - 1 },
    { ...change, number: number - 3, subject: 'b', epoch: epoch - 1, rule: 'not-heard' },
    { ...decision, number: number - 2, subject: 'c', epoch },
    { ...change, number: number - 1, subject: 'c', epoch, rule: 'promoted' },
  ];
}

test('each failover of each group counts once, in any order', async (t) => {
  const groups = [{ ...emptyView, name: 'web', master: 'c', epoch: 8 }];
  const past = failover(8, 'web');
  let view: ClusterView = { ...emptyView, master: 'c', epoch: 4, groups, decisions: past };
  const answer = answersOf({ cluster: () => view });
  const counted = async () => {
    const { text } = await answer({ path: '/metrics', parameters: [] });
    return /^koi_failovers_total\{.*planned="false"\} (\d+)$/m.exec(text)?.[1];
  };
  t.is(await counted(), '0', 'earlier failovers do not count');
  view = { ...view, decisions: [...past, ...failover(12, 'web')] };
  t.is(await counted(), '1');
  view = { ...view, decisions: [...view.decisions, ...failover(10)] };
  t.is(await counted(), '2');
  t.is(await counted(), '2');
});

for (const [late, seconds] of [
  [false, '1.234'],
  [true, '-1.234'],
] as const) {
  test(`the margin of a lease that was lost is ${seconds} s`, async (t) => {
    const lost: Decision = {
      number: 40,
      kind: 'change',
      at: 5_000,
      term: 1,
      epoch: 4,
      subject: 'b',
      rule: 'lease-lost',
      text: '',
      rejected: [],
      lostLease: { epoch: 3, margin: 1_234, late, summary: '' },
    };
    const view = { ...emptyView, master: 'c', epoch: 4, decisions: [...failover(4), lost] };
    const { text } = await answersOf({ cluster: () => view })({ path: '/metrics', parameters: [] });
    t.is(/^koi_lost_lease_margin_seconds\{.*\} (\S+)$/m.exec(text)?.[1], seconds);
  });
}

for (const [path, host] of [
  ['/primary', 'a'],
  ['/metrics', 'a'],
  ['/hosts/b/primary', 'b'],
  ['/groups/web/hosts/c/replica', 'c'],
  ['/cluster', undefined],
] as const) {
  test(`${path} waits for the reports of ${host ?? 'any master'}`, async (t) => {
    const steps: unknown[] = [];
    let stepsAtAnswer = 0;
    const cluster = () => {
      stepsAtAnswer = steps.length;
      return emptyView;
    };
    const awaitsMaster = (asked?: string) => steps.push(asked) < 3;
    const ask = answersOf({ cluster, awaitsMaster }, (input) => void steps.push(input));
    await ask({ path, parameters: [] });
    t.is(stepsAtAnswer, 3);
    t.deepEqual(steps, [{ kind: 'master-asked', host }, host, host]);
  });
}

test('a resumed primary counts as no failover', async (t) => {
  let view: ClusterView = { ...emptyView, master: 'c' };
  const answer = answersOf({ cluster: () => view });
  const resumed = (one: Decision): Decision =>
    one.rule === 'only-one' ? { ...one, rule: 'resumed' } : one;
  view = { ...view, decisions: failover(10).map(resumed) };
  const { text } = await answer({ path: '/metrics', parameters: [] });
  t.regex(text, /^koi_failovers_total\{.*planned="false"\} 0$/m);
});

test('with `gone`, the status is 410 only while another host reports that it is master', async (t) => {
  const statusWith = async (name: string | undefined, parameters: [string, string][]) => {
    const reported = () => (name === undefined ? undefined : ({ name } as ReportedEntry));
    const publicRolesOf = () => ({ master: () => undefined, reported, of: () => 'none' as const });
    return (await answersOf({ publicRolesOf })({ path: '/hosts/b/primary', parameters })).status;
  };
  t.is(await statusWith('c', [['gone', '']]), 410);
  t.is(await statusWith('c', []), 503);
  t.is(await statusWith('b', [['gone', '']]), 503);
  t.is(await statusWith(undefined, [['gone', '']]), 503);
});

test('a host has the metric of its watchdog, if it has one', async (t) => {
  const samplesWith = async (part: Parameters<typeof reportOf>[1]) => {
    const runner = {
      name: 'a',
      state: 'standby',
      reportAge: 0,
      stopped: false,
      rejected: '',
    } as const;
    const view = { ...emptyView, runners: [{ ...runner, report: reportOf(1, part) }] };
    const { text } = await answersOf({ cluster: () => view })({ path: '/metrics', parameters: [] });
    return [...text.matchAll(/^koi_watchdog_state\{.*state="(\w+)"\} (\d)$/gm)].map(
      ([, state, value]) => `${state} ${value}`,
    );
  };
  const watchdog = { device: 'softdog', state: 'failed', problem: 'busy', shortest: 0 } as const;
  t.deepEqual(await samplesWith({ watchdog }), ['armed 0', 'idle 0', 'failed 1']);
  t.deepEqual(await samplesWith({}), []);
});
