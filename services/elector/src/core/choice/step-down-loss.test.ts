// Tests that no order makes a master destroy the data that one of its services has named.
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import type { Check } from '@koi/lib/protocol/service-health';
import test from 'ava';
import { judgeCommand } from '../mastership/order-verdicts.ts';
import { objectionToRestart } from './restart-rules.ts';
import { situation } from './rule-input.fixture.ts';

const LOSS: Check = {
  name: 'has-safe-tables',
  result: 'warning',
  text: 'basket',
  prevents: 'step-down',
};
const OUTAGE: Check = {
  name: 'accepts-clients',
  result: 'failed',
  text: 'hangs',
  prevents: 'serving',
};
const REFUSAL = { kind: 'refused', text: 'db would lose data if a stepped down: basket' };

function clusterWith(...checks: readonly Check[]) {
  const services = [serviceReportOf('db', { state: 'promoted', checks })];
  return situation(
    { a: { state: 'master', promoted: true, services }, b: { services: [serviceReportOf('db')] } },
    { master: 'a', runners: ['a', 'b'] },
  );
}

test('a switchover, a demotion, a stop and a restart of the master are refused', (t) => {
  const orders = [
    { kind: 'promote', runner: 'b' },
    { kind: 'promote', runner: 'b', force: true },
    { kind: 'demote' },
    { kind: 'stop', runner: 'a' },
  ] as const;
  for (const order of orders) {
    t.like(judgeCommand(order, clusterWith(LOSS)), REFUSAL);
    t.like(judgeCommand(order, clusterWith()), { kind: 'change' });
  }
  t.is(objectionToRestart(['b', 'a'], [clusterWith(LOSS)]), REFUSAL.text);
});

test('a standby may still be stopped and restarted', (t) => {
  t.like(judgeCommand({ kind: 'stop', runner: 'b' }, clusterWith(LOSS)), { kind: 'change' });
  t.is(objectionToRestart(['b'], [clusterWith(LOSS)]), undefined);
});

test('only a forced switchover leaves a master that does not serve', (t) => {
  const sick = clusterWith(LOSS, OUTAGE);
  t.like(judgeCommand({ kind: 'promote', runner: 'b' }, sick), {
    kind: 'refused',
    text: `${REFUSAL.text}. Since the master is not serving its clients, --force also accepts that loss`,
  });
  t.like(judgeCommand({ kind: 'promote', runner: 'b', force: true }, sick), { kind: 'change' });
});
