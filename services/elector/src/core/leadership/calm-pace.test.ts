// Tests P11 for long leases: a leader leaves out every second renewal, of its own lease and of the master's.
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { charterOf, goOn, LED_AT, lead, optionsFor, TIMES } from '../elector-core.fixture.ts';
import { attachAll, HOLDING } from '../mastership/led-cluster.fixture.ts';

/** The fixtures' leases are long for this heartbeat. */
const HEARTBEAT = 50;

/** A moment of the calm pace. */
const START = LED_AT + 4 * HEARTBEAT;

/** A leader of the master r, whose heartbeat at `START` has been granted. */
function calmLeader() {
  const charter = charterOf(1, { master: 'r', masterSession: 'session-r', epoch: 4 });
  const options = { ...optionsFor('a'), times: { ...TIMES, heartbeat: HEARTBEAT } };
  const driver = lead({ record: { grantedTerm: 1, grantedTo: 'b', charter }, charter, options });
  attachAll(driver, ['r']);
  goOn(driver, LED_AT + HEARTBEAT, START);
  return driver;
}

test('P11: a leader leaves out a heartbeat only if a majority has granted the last one', (t) => {
  const driver = calmLeader();
  const sendsAfter = (heartbeats: number) => {
    driver.until(START + heartbeats * HEARTBEAT, START);
    return driver.sent('heartbeat').length > 0;
  };
  t.deepEqual([sendsAfter(1), sendsAfter(2)], [false, true]);
  driver.keepHearing(['b'], START + 2 * HEARTBEAT);
  t.true(sendsAfter(3));
});

test('P11: a master may leave out a report after a full lease, unless a client has asked for it', (t) => {
  const driver = calmLeader();
  const isCalmAt = (now: number) => {
    driver.report('r', reportOf(now, HOLDING), now);
    return driver.assigned('r')?.calm === true;
  };
  t.deepEqual([isCalmAt(START + 1), isCalmAt(START + HEARTBEAT)], [true, false]);
  const next = START + 2 * HEARTBEAT;
  goOn(driver, next, next);
  t.true(isCalmAt(next + 1));
  const asked = driver.step({ kind: 'master-asked', host: undefined }, next + 2);
  t.true(asked.some((effect) => effect.kind === 'heard' && !effect.fewer));
  t.false(isCalmAt(next + 3));
});
