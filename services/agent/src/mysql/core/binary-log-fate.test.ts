// Tables for the evidence on which koi resets a binary log.
import test from 'ava';
import {
  decideAdoption,
  logStartOfAdopted,
  mayRollBackAtStart,
  resetsLogAtPromotion,
} from './binary-log-fate.ts';
import { MARIADB_GTIDS } from './mariadb-gtids.ts';
import { MYSQL_GTIDS } from './mysql-gtids.ts';

for (const [title, logged, applied, adoption] of [
  ['is behind', '0-1-5', '0-1-5', { kind: 'adopt' }],
  ['logs nothing', '', '0-1-9', { kind: 'adopt' }],
  ['has no GTIDs', '', '', { kind: 'no-gtids' }],
  ['has executed more', '', '0-1-10', { kind: 'ahead', lacked: '0-1-10' }],
  ['has an old write of its own', '0-2-3,0-1-9', '0-1-9', { kind: 'ahead', lacked: '0-2-3' }],
] as const) {
  test(`a MariaDB replica that ${title}: ${adoption.kind}`, (t) => {
    const primary = { logged: '0-1-9', writer: '1' };
    t.deepEqual(
      decideAdoption(MARIADB_GTIDS, { logged, applied }, { received: '' }, primary),
      adoption,
    );
  });
}

const ONE = '3e11fa47-71ca-11e1-9e33-c80aa9429561';
const TWO = '3e11fa47-71ca-11e1-9e33-c80aa9429562';

for (const [title, logged, adoption] of [
  ['is behind', `${ONE}:1-5`, { kind: 'adopt' }],
  ['has a commit that still waits on the primary', `${ONE}:1-10`, { kind: 'adopt' }],
  ['has no GTIDs', '', { kind: 'no-gtids' }],
  ['has writes of its own', `${ONE}:1-5,${TWO}:1-2`, { kind: 'ahead', lacked: `${TWO}:1-2` }],
] as const) {
  test(`a MySQL replica that ${title}: ${adoption.kind}`, (t) => {
    const primary = { logged: `${ONE}:1-9`, writer: ONE };
    t.deepEqual(
      decideAdoption(MYSQL_GTIDS, { logged, applied: '' }, { received: '' }, primary),
      adoption,
    );
  });
}

for (const [title, gtids, relayLog, kind] of [
  ['has what the primary has', MARIADB_GTIDS, { received: '0-1-9' }, 'adopt'],
  ['has more', MARIADB_GTIDS, { received: '0-1-10' }, 'has-received-more'],
  ["has a dead primary's transaction", MARIADB_GTIDS, { received: '0-2-6' }, 'has-received-more'],
  ['has a part of the set', MYSQL_GTIDS, { received: `${ONE}:4-9` }, 'adopt'],
  ['has what the primary has lost', MYSQL_GTIDS, { received: `${ONE}:10` }, 'has-received-more'],
  ['is unreadable, but executed', MYSQL_GTIDS, { unread: 'damaged', isExecuted: true }, 'adopt'],
  ['is unreadable', MYSQL_GTIDS, { unread: 'damaged', isExecuted: false }, 'unread'],
] as const) {
  test(`a replica whose relay log ${title}: ${kind}`, (t) => {
    const [executed, logged, writer] =
      gtids === MYSQL_GTIDS ? [`${ONE}:1-5`, `${ONE}:1-9`, ONE] : ['0-1-5', '0-1-9', '1'];
    const replica = { logged: executed, applied: '' };
    t.is(decideAdoption(gtids, replica, relayLog, { logged, writer }).kind, kind);
  });
}

for (const [title, from, note, start] of [
  ['a copy', 'copy', 'log.000002\t340\t0-1-7\n', '0-1-7'],
  ['a copy whose note is gone', 'copy', undefined, '0-1-9'],
  ['a replica with an old note', 'replica', 'log.000002\t340\t0-1-7\n', '0-1-9'],
] as const) {
  test(`the new binary log of ${title} begins at ${start}`, (t) => {
    t.is(logStartOfAdopted(from, note, { logged: '0-1-2', applied: '0-1-9' }), start);
  });
}

for (const [title, logged, isFirst, resets] of [
  ['has all transactions', '0-1-9', false, false],
  ['somebody has reset', '', false, true],
  ['lacks the last transaction', '0-1-8', false, true],
  ['belongs to the first primary', '', true, false],
] as const) {
  test(`a promotion ${resets ? 'resets' : 'keeps'} a binary log that ${title}`, (t) => {
    t.is(resetsLogAtPromotion(logged, '0-1-9', isFirst), resets);
  });
}

for (const [title, database, last, may] of [
  ['an old MariaDB primary', 'MariaDB', { role: 'primary', source: '' }, true],
  ['one that has followed since', 'MariaDB', { role: 'primary', source: 'b' }, false],
  ['a standby', 'MariaDB', { role: 'standby', source: '' }, false],
  ['a server without a role', 'MariaDB', undefined, false],
  ['an old MySQL primary', 'MySQL', { role: 'primary', source: '' }, false],
] as const) {
  test(`${title} ${may ? 'may take' : 'takes no'} commits back`, (t) => {
    t.is(mayRollBackAtStart(database, last), may);
  });
}
