// Tests that the watch for two writable servers finds them, and fails if it is blind.
import test from 'ava';
import { type Answer, WritableVerdict } from './writable-verdict.ts';

const PRIMARY: Answer = { out: 'f\n', err: '', isOverdue: false };
const STANDBY: Answer = { ...PRIMARY, out: 't\n' };

const failing = (err: string): Answer => ({ out: '', err, isOverdue: false });
const refusing = (why: string) =>
  failing(`psql: error: connection to server at "192.0.2.2", port 5432 failed: ${why}\n`);

function faultsOf(...looks: readonly Record<string, Answer>[]): readonly string[] {
  const verdict = new WritableVerdict();
  for (const [index, look] of looks.entries())
    verdict.add(new Map(Object.entries(look)), `look ${index}`);
  return verdict.faults;
}

test('two primaries in successive looks are a fault, and a switchover within a look is none', (t) => {
  const both = { a: PRIMARY, b: PRIMARY };
  t.deepEqual(faultsOf(both, both), ['look 1: a and b take writes']);
  t.deepEqual(faultsOf({ a: PRIMARY, b: STANDBY }, both, { a: STANDBY, b: PRIMARY }), []);
});

test('a server that is down, silent or a standby takes no writes', (t) => {
  for (const b of [
    STANDBY,
    refusing('Connection refused'),
    refusing('timeout expired'),
    refusing('FATAL:  the database system is starting up'),
    refusing('FATAL:  the database system is not yet accepting connections'),
    failing('FATAL:  terminating connection due to administrator command\n'),
    { out: '', err: '', isOverdue: true },
  ]) {
    t.deepEqual(faultsOf({ a: PRIMARY, b }, { a: PRIMARY, b }), [], b.err);
  }
});

test('an error that a primary could give as well is a fault', (t) => {
  for (const b of [
    refusing('FATAL:  role "app" does not exist'),
    refusing('FATAL:  no pg_hba.conf entry for host "192.0.2.9"'),
    refusing('FATAL:  sorry, too many clients already'),
    refusing('Network is unreachable'),
    failing('nsenter: failed to execute psql: No such file or directory\n'),
    failing(''),
  ]) {
    t.deepEqual(faultsOf({ a: PRIMARY, b }), [`b may take writes: psql printed "${b.err}"`]);
  }
});

test('a watch that has never found a primary shows nothing', (t) => {
  const blind = ['no look has found a primary'];
  t.deepEqual(faultsOf(), blind);
  t.deepEqual(faultsOf({ a: refusing('Connection refused'), b: STANDBY }), blind);
});
