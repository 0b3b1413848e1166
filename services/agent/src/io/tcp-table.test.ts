// Tests what koi reads from the kernel's table of sockets.
import test from 'ava';
import { addressesOnPort, unansweredPorts } from './tcp-table.ts';

const ANY = '0000000000000000FFFF0000';

const TABLE = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 00000000:1538 00000000:0000 0A 00000000:00000000 00:00000000 00000000   104        0 1
   1: 010200C0:1538 020200C0:9C41 01 000000A1:00000000 01:00000030 00000002   104        0 2
   2: 010200C0:1538 030200C0:9C42 01 000000A1:00000000 01:00000010 00000001   104        0 3
   3: 010200C0:1538 030200C0:9C43 01 00040000:00000000 04:00000130 00000000   104        5 4
   4: 010200C0:0016 030200C0:9C44 01 000000A1:00000000 01:00000030 00000004     0        0 5
  sl  local_address                         remote_address                        st tx_queue rx_queue tr tm->when
   0: ${ANY}010200C0:1538 ${ANY}040200C0:9C45 01 000000A1:00000000 01:00000030 0000000A   104        0 6
   1: B80D0120000000000000000001000000:1538 ${'0'.repeat(32)}:0000 0A 00000000:00000000 00:00000000 00000000 0
   2: ${ANY}0A0200C0:1538 ${ANY}040200C0:9C46 06 00000000:00000000 03:00000030 00000000     0        0 0
`;

test('a lost packet, a full window and another server are no unanswered clients', (t) => {
  t.deepEqual([...unansweredPorts(TABLE, 5432)], [40_001, 40_005]);
});

test('only a listening socket on the port has a bound address', (t) => {
  t.deepEqual(addressesOnPort(TABLE, 5432).bound, ['0.0.0.0', '2001:db8::1']);
  t.deepEqual(addressesOnPort(TABLE, 22).bound, []);
});

test("another user's listener is not the server's, and a client that has just left counts", (t) => {
  t.deepEqual(addressesOnPort(TABLE, 5432, 104), {
    bound: ['0.0.0.0'],
    used: ['192.0.2.1', '192.0.2.10'],
  });
});
