// Tests which refused connections count against a takeover (A4).
import test from 'ava';
import type { Probe } from '../../facts/check.ts';
import type { AnyStep, Move } from '../../facts/move.ts';
import { moveAfter, mysqlMoveAfter, ON_A, ON_B, primary, standby } from '../snapshots.fixture.ts';

const REFUSED = { kind: 'refused', why: 'no', since: 0 } as const;
const FULL = { ...REFUSED, isFull: true } as const;

function resultOf(name: string, move: Move<AnyStep>): string | undefined {
  if (move.kind !== 'end') return undefined;
  return move.reports?.checks?.find((check) => check.name === name)?.result;
}

/** The result of the standby b's check if its login to `host` fails. */
function afterLogin(host: string, failure: NonNullable<Probe['failure']>) {
  const { probes, ...rest } = standby();
  const logins = new Map(probes.logins).set(host, { triedAt: 0, failure });
  return resultOf('logs-in-to-peers', moveAfter({ ...rest, probes: { ...probes, logins } }, ON_B));
}

test("A4: a master without free connections does not count against a standby's logins", (t) => {
  t.is(afterLogin('a', FULL), 'passed');
  t.is(afterLogin('a', REFUSED), 'warning');
  t.is(afterLogin('c', FULL), 'failed');
});

test('A4: a peer that admits koi and only refuses a query gets a warning', (t) => {
  t.is(afterLogin('c', { ...REFUSED, isWithheld: true }), 'warning');
  t.is(afterLogin('c', REFUSED), 'failed');
});

test('A4: a full server fails its check only as a standby whose promotion ends no sessions', (t) => {
  const probes = { ...standby().probes, client: { triedAt: 0, failure: FULL } };
  t.is(resultOf('accepts-clients', moveAfter({ ...standby(), probes }, ON_B)), 'failed');
  t.is(resultOf('accepts-clients', mysqlMoveAfter({ ...standby(), probes }, ON_B)), 'warning');
  t.is(resultOf('accepts-clients', moveAfter({ ...primary(), probes }, ON_A)), 'warning');
});
