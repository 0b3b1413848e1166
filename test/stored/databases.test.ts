// Tests that the agents understand the values, marks and files that any release has stored for a database.
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import type { Mark } from '../../services/agent/src/core/facts/mark.ts';
import { clusterIdentityIn, inSyncOf } from '../../services/agent/src/core/stored/stored-value.ts';
import { ON_A } from '../../services/agent/src/core/synchronous/snapshots.fixture.ts';
import { readMark } from '../../services/agent/src/io/mark-file.ts';
import { type Role, roleIn } from '../../services/agent/src/mysql/core/role-text.ts';
import {
  hasOpenRule,
  ownRules,
  withOwnRules,
} from '../../services/agent/src/postgresql/core/access-rules.ts';
import { sourceIn } from '../../services/agent/src/postgresql/core/followed-source.ts';
import { isWalSlot, walSlotOf } from '../../services/agent/src/postgresql/core/wal-slots.ts';
import type { Instance } from '../../services/agent/src/postgresql/server/instance.ts';
import { returnSavedWal } from '../../services/agent/src/postgresql/steps/saved-wal.ts';
import { STANDALONE_TASK } from '../../services/agent/src/postgresql/upgrade/upgraded-host.ts';
import { type RedisValue, redisValueIn } from '../../services/agent/src/redis/core/value.ts';
import { type Fixture, type FixtureCheck, filesIn, testFormat } from './fixtures.ts';
import { storedValue } from './stored-value.ts';

/** Returns all that an agent learns from PostgreSQL's value while the leader keeps no in-sync set. */
function postgresqlValueIn(value: string) {
  const { commits, members } = inSyncOf({ ...ON_A, inSync: undefined, value });
  return { ...clusterIdentityIn(value), commits, members };
}

const REDIS_VALUE: RedisValue = {
  epoch: 2,
  isOnDisk: false,
  master: 'a',
  followers: ['b', 'c'],
  behind: [],
  passedOver: [],
  aloneAt: undefined,
};

testFormat('database-values', {
  ef68232(t, fixture) {
    const common = {
      database: '7728465410866920175',
      commits: 'available',
      members: ['a', 'c', 'b'],
    };
    const running = postgresqlValueIn(storedValue(fixture, 'postgresql'));
    t.deepEqual(running, { ...common, history: 2, epoch: 2 });
    const stopped = postgresqlValueIn(fixture.text('postgresql/value-after-shutdown'));
    t.deepEqual(stopped, { ...common, history: 1, epoch: 1 });
    t.deepEqual(redisValueIn(storedValue(fixture, 'redis')), REDIS_VALUE);
  },

  '05514e2'(t, fixture) {
    t.deepEqual(postgresqlValueIn(storedValue(fixture, 'postgresql')), {
      database: '7728466788099771083',
      history: 2,
      epoch: 2,
      commits: 'available',
      // The hosts are in the charter's in-sync set.
      members: [],
    });
    t.deepEqual(redisValueIn(storedValue(fixture, 'redis')), REDIS_VALUE);
    // MariaDB's value is the name that koi.role has for the cluster.
    t.is(storedValue(fixture, 'mariadb'), 'a00ae9c0-ad2e-47cc-8b79-7167950e6bc7');
  },
});

/** Returns a check of the marks of PostgreSQL's data directories, by their names. */
function marksAre(marks: Readonly<Record<string, Mark>>): FixtureCheck {
  return (t, fixture) => {
    for (const [name, mark] of Object.entries(marks)) {
      const data = fixture.path(`${name}.koi`).replace(/\.koi$/, '');
      t.deepEqual(readMark(data, true), mark);
    }
  };
}

testFormat('postgresql-marks', {
  ef68232: marksAre({
    first: { state: 'first' },
    good: { state: 'good' },
    astray: { state: 'diverged' },
    rewound: { state: 'rewound' },
    broken: { state: 'broken' },
  }),
  '05514e2': marksAre({ primary: { state: 'good' }, standby: { state: 'good' } }),
  c33d94e: marksAre({
    primary: { state: 'good', role: 'primary', history: 2 },
    standby: { state: 'good', role: 'standby' },
  }),
  a00140ec: marksAre({
    first: { state: 'first' },
    primary: { state: 'good', role: 'primary', history: 7 },
    standby: { state: 'good', role: 'standby' },
    'by-hand': { state: 'diverged', role: 'by-hand' },
    rewound: { state: 'rewound', role: 'standby' },
    broken: { state: 'broken' },
  }),
});

/** Returns a check of the files koi.role, by the names of their directories. */
function rolesAre(cluster: string, roles: Readonly<Record<string, Partial<Role>>>): FixtureCheck {
  const usual = { cluster, source: '', divergence: undefined, own: undefined, harmless: 0n };
  return (t, fixture) => {
    for (const [name, role] of Object.entries(roles))
      t.deepEqual(roleIn(fixture.text(name, 'koi.role')), { ...usual, ...role });
  };
}

testFormat('mysql-marks', {
  '05514e2': rolesAre('a00ae9c0-ad2e-47cc-8b79-7167950e6bc7', {
    primary: { role: 'primary' },
    standby: { role: 'standby', source: 'b' },
  }),
  c33d94e: rolesAre('dcf060a0-e592-4ef6-a1c6-c5ca333571e8', {
    primary: { role: 'primary' },
    standby: { role: 'standby', source: 'b', own: 0n },
  }),
  a00140ec: rolesAre('9d6e1c52-3b7a-4f08-a1d4-5e2f7c8b9a60', {
    primary: { role: 'primary' },
    copied: { role: 'copied' },
    standby: { role: 'standby', source: 'a', own: 41n, harmless: 43n },
    'by-hand': { role: 'standby', source: 'a', own: 41n, divergence: 'by-hand' },
  }),
});

/** Checks that koi replaces all of its own lines in pg_hba.conf, and keeps those of the administrator. */
function assertRulesReplaced(t: ExecutionContext, fixture: Fixture): void {
  const text = fixture.text('pg_hba.conf');
  const members = [{ name: 'a', address: '192.0.2.1' }];
  const rules = ownRules(text, { members, aliases: [], networks: [], requiresTls: false });
  t.deepEqual(withOwnRules(text, rules).split('\n'), [
    'host all,replication koi 192.0.2.1/32 scram-sha-256 # koi: a=192.0.2.1',
    'host all,replication koi all reject # koi: all others',
    'local all all peer',
    'host all app all trust',
    '',
  ]);
}

function configurationHas(expected: { isOpen: boolean; epoch: number | undefined }): FixtureCheck {
  return (t, fixture) => {
    t.is(hasOpenRule(fixture.text('pg_hba.conf')), expected.isOpen);
    assertRulesReplaced(t, fixture);
    const source = sourceIn(fixture.text('follow.conf'), ON_A.members);
    t.deepEqual(source, { host: 'b', epoch: expected.epoch });
  };
}

testFormat('postgresql-configuration', {
  ef68232: configurationHas({ isOpen: true, epoch: undefined }),
  '05514e2': configurationHas({ isOpen: true, epoch: 2 }),
  c33d94e: configurationHas({ isOpen: false, epoch: 2 }),
});

testFormat('wal-slots', {
  cfa68852(t, fixture) {
    // PostgreSQL reads the files. koi recognises its slots, and their hosts, by the names.
    const slots = readdirSync(fixture.path('pg_replslot')).toSorted();
    t.deepEqual(slots, ['a', 'c'].map(walSlotOf));
    t.true(slots.every(isWalSlot));
    for (const slot of slots) t.true(fixture.text('pg_replslot', slot, 'state').includes(slot));
  },
});

/** Stands in for pg_controldata. The segments of the fixture have 16 bytes. */
const CONTROL_PROGRAM = `#!/bin/sh
echo "Database system identifier: 7012345678901234567
Latest checkpoint location: 0/5000028
Latest checkpoint's TimeLineID: 2
Bytes per WAL segment: 16"
`;

testFormat('saved-wal', {
  async '167020fc'(t, fixture) {
    const segments = ['000000020000000000000007', '000000020000000000000008'];
    const contents = segments.map((name) => fixture.text('koi.wal', name));
    const [data, bin] = [fixture.root, fixture.path('bin')];
    for (const name of ['bin', 'global', 'pg_wal/archive_status'])
      mkdirSync(join(data, name), { recursive: true });
    writeFileSync(join(bin, 'pg_controldata'), CONTROL_PROGRAM, { mode: 0o755 });
    writeFileSync(join(data, 'global/pg_control'), '');
    const inData = (...names: string[]) => join(data, ...names);

    await returnSavedWal({ data, inData, places: { data, bin } } as Instance, STANDALONE_TASK);

    t.deepEqual(filesIn(inData('pg_wal')), [
      ...segments,
      ...segments.map((name) => `archive_status/${name}.ready`),
    ]);
    t.deepEqual(
      segments.map((name) => fixture.text('pg_wal', name)),
      contents,
    );
    t.false(readdirSync(data).includes('koi.wal'));
  },
});
