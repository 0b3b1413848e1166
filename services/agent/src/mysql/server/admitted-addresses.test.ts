// Tests for which addresses koi makes accounts in MariaDB and MySQL.
import test from 'ava';
import type { Member } from '../../core/facts/invocation.ts';
import { AdmittedAddresses } from './admitted-addresses.ts';

const A = { name: 'a', address: '192.0.2.1', sources: ['192.0.2.1'] };
const B = { name: 'b', address: '192.0.2.2' };
const ELECTORS = [A, B, { name: 'witness', address: '192.0.2.3' }];

function admittedAmong(...members: readonly Member[]): AdmittedAddresses {
  const invocation = { members, electors: ELECTORS };
  const admitted = new AdmittedAddresses({ invocation, settings: { peerAddresses: [] } });
  admitted.present = ['%', 'localhost', '192.0.2.1', '192.0.2.2', '192.0.2.3', '192.0.2.99'];
  return admitted;
}

test('accounts are for the addresses that the runners report, and not for a stranger or a witness', (t) => {
  const admitted = admittedAmong(A, { ...B, sources: ['192.0.2.102'] });
  t.deepEqual(admitted.of(), ['192.0.2.1', '192.0.2.2', '192.0.2.102']);
  t.deepEqual(admitted.of('b'), ['192.0.2.2', '192.0.2.102']);
});

test('a host that reports no sources keeps each admitted address that may be its own', (t) => {
  const admitted = admittedAmong(A, B);
  t.deepEqual(admitted.of(), ['192.0.2.1', '192.0.2.2', '192.0.2.99']);
  t.deepEqual(admitted.of('b'), ['192.0.2.2', '192.0.2.99']);
  t.deepEqual(admitted.of('a'), ['192.0.2.1']);
});
