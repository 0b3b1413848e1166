// T1 for MariaDB and MySQL: every statement and write for which clients wait after a failure.
import type { Operation, Rehearsals } from '../../core/facts/rehearsal.ts';
import type { OutsideTakeover } from '../../core/synchronous/facts/step.ts';
import type { MysqlStep } from './mysql-rules.ts';

// MySQL rehearses the statements for accounts at its start, instead of by the chore `prepares-accounts`.

const LOSES_COMMITS = 'the relay log may have confirmed commits';

const STOP_RECEIVING: readonly Operation[] = [
  {
    what: 'STOP SLAVE IO_THREAD',
    cover: { unrehearsed: 'commits would wait meanwhile. Clients with locks give way' },
    refusesFor: 'the old primary could still get confirmations',
  },
  {
    what: 'ends a delay',
    cover: { beforehand: 'a standby with a delay connects again without it' },
  },
  {
    what: 'starts the SQL thread, and waits for the end of the relay log',
    cover: { rehearsedBy: 'executes' },
    refusesFor: LOSES_COMMITS,
  },
];

const FORGET_SOURCE: Operation = {
  what: 'STOP SLAVE, RESET SLAVE ALL',
  cover: { beforehand: 'the same code ran when it began to follow. Clients with locks give way' },
  refusesFor: 'two servers would write to its tables',
};

const WRITE_ROLE: Operation = {
  what: 'writes koi.role',
  cover: { rehearsedBy: 'disk-takes-writes' },
  refusesFor: 'after a crash its commits would count as changes by hand',
};

const WRITE_FLAGS: Operation = {
  what: 'writes flags in /run',
  cover: { beforehand: 'spare files have their room' },
};

const LOG_IN: Operation = {
  what: 'logs in to the other server',
  cover: { rehearsedBy: 'logs-in-to-peers' },
};

const CHANGE_SOURCE: readonly Operation[] = [
  ...STOP_RECEIVING,
  LOG_IN,
  WRITE_ROLE,
  WRITE_FLAGS,
  FORGET_SOURCE,
  { what: 'CHANGE MASTER, START SLAVE', cover: { rehearsedBy: 'follows' } },
];

const END_CLIENTS: Operation = {
  what: 'reads the process list, and kills connections',
  cover: { unrehearsed: 'readers would be disconnected' },
};

const SET_WAITING: Operation = {
  what: 'turns the wait for standbys off or on',
  cover: {
    unrehearsed:
      "a standby's own transactions would wait. It needs no lock, file or new connection",
  },
  refusesFor: 'commits would be confirmed without a standby',
};

type InTakeover = Exclude<MysqlStep['kind'], OutsideTakeover | 'demote'>;

export const MYSQL_REHEARSALS: Rehearsals<InTakeover> = {
  look: [
    { what: 'reads variables and the state of the replication', cover: { rehearsedBy: 'answers' } },
  ],
  mark: [WRITE_ROLE],
  follow: [
    ...CHANGE_SOURCE,
    { what: 'logs in as koi-HOST', cover: { rehearsedBy: 'prepares-accounts' } },
  ],
  fetch: CHANGE_SOURCE,
  'catch-up': CHANGE_SOURCE,
  compare: [LOG_IN],
  'unblock-replay': [END_CLIENTS],
  'set-confirmers': [
    SET_WAITING,
    {
      what: 'drops the account of a dead standby',
      cover: { later: 'commits continue first, or a backup gives way to them' },
    },
  ],
  promote: [
    ...STOP_RECEIVING,
    END_CLIENTS,
    FORGET_SOURCE,
    WRITE_ROLE,
    WRITE_FLAGS,
    SET_WAITING,
    {
      what: "begins the epoch: MariaDB's server_id and gtid_slave_pos, or MySQL's empty transaction",
      cover: { rehearsedBy: 'disk-takes-writes' },
      refusesFor: 'positions would not tell the epochs apart',
    },
    {
      what: 'MariaDB: resets a binary log that lacks transactions, or logs an empty one by a new connection',
      cover: { rehearsedBy: 'accepts-clients' },
      refusesFor: 'standbys would miss transactions',
    },
    {
      what: 'drops the accounts of hosts that are not in sync',
      cover: { rehearsedBy: 'prepares-accounts' },
      refusesFor: 'such a host could confirm commits',
    },
    { what: 'creates the accounts of its standbys', cover: { rehearsedBy: 'prepares-accounts' } },
    {
      what: 'checks the lease, and clears read_only',
      cover: { unrehearsed: 'this is the promotion itself' },
      refusesFor: 'another host may be the master',
    },
  ],
  chore: [
    {
      what: 'enables events, and corrects settings and accounts',
      cover: { later: 'no chore runs in a seal or a promotion' },
    },
  ],
};
