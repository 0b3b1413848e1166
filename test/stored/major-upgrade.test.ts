// Tests that a major upgrade of PostgreSQL can be continued or finished after an upgrade of koi.
import { mkdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { type Layout, UPGRADE_FILE, Upgrade } from '@koi/lib/services/major-upgrade';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { PostgresqlSettings } from '../../services/agent/src/io/agent-settings.ts';
import { readMark } from '../../services/agent/src/io/mark-file.ts';
import { readHold } from '../../services/agent/src/postgresql/server/hold-file.ts';
import { identityOf } from '../../services/agent/src/postgresql/server/origin-file.ts';
import type { RunFiles } from '../../services/agent/src/postgresql/server/run-files.ts';
import {
  isClaimed,
  requireOwnNext,
} from '../../services/agent/src/postgresql/upgrade/next-claim.ts';
import { UpgradedHost } from '../../services/agent/src/postgresql/upgrade/upgraded-host.ts';
import { type Fixture, testFormat } from './fixtures.ts';

const [OLD_SYSTEM, NEW_SYSTEM] = ['7012345678901234567', '7098765432109876543'];

function layoutOf(version: number): Layout {
  return {
    data: `/var/lib/postgresql/${version}/main`,
    configuration: `/etc/postgresql/${version}/main`,
    rules: `/etc/postgresql/${version}/main/pg_hba.conf`,
    bin: `/usr/lib/postgresql/${version}/bin`,
    version,
  };
}

const MOVE = {
  old: layoutOf(15),
  next: layoutOf(17),
  oldSettings: { cluster: '15/main' },
  nextSettings: { cluster: '17/main' },
};

/** Returns a host whose data directories are in the fixture. Reading its files needs neither settings nor a server. */
function hostIn(fixture: Fixture): UpgradedHost {
  const inFixture = (layout: Layout) => ({ ...layout, data: fixture.path(layout.data) });
  const move = { ...MOVE, old: inFixture(MOVE.old), next: inFixture(MOVE.next) };
  return new UpgradedHost(move, {} as PostgresqlSettings, {} as RunFiles);
}

/** Puts data with this system identifier into the new data directory. */
function fillWith({ next }: UpgradedHost, system: string): void {
  mkdirSync(`${next.data}/global`, { recursive: true });
  writeFileSync(`${next.data}/global/pg_control`, BigUint64Array.of(BigInt(system)));
}

testFormat('major-upgrade', {
  c33d94e(t, fixture) {
    t.deepEqual(parseMessage(Upgrade, fixture.text(UPGRADE_FILE), UPGRADE_FILE), {
      number: 1,
      stage: 'upgraded',
      version: 17,
      service: 'postgresql',
      primary: 'a',
      wayBack: 'b',
      inSync: ['a', 'b'],
      moves: { a: MOVE, b: MOVE },
      end: `${OLD_SYSTEM} 3 0/5000028`,
      openedAt: '2026-12-28T09:00:00.000Z',
    });
    const host = hostIn(fixture);
    for (const name of ['converting', 'complete'] as const) {
      t.is(host.inWork(name), fixture.path(`${MOVE.old.data}.koi-upgrade`, name));
      t.true(host.has(name));
    }
    t.is(identityOf(dirname(fixture.path(MOVE.next.data, 'koi.origin')), NEW_SYSTEM), OLD_SYSTEM);
    t.deepEqual(readMark(host.next.data, false), { state: 'good', role: 'standby' });
    t.throws(() => requireOwnNext(host), { message: /may have accepted writes/ });

    // This work directory has no claim. Until the new data are opened, they still count as koi's.
    rmSync(fixture.path(`${MOVE.next.data}.koi`));
    t.notThrows(() => requireOwnNext(host));
  },

  a00140ec(t, fixture) {
    const host = hostIn(fixture);
    // The claim begins with the absolute path of the new data, which have moved into the temporary copy.
    const claim = `${MOVE.old.data}.koi-upgrade/claim`;
    writeFileSync(fixture.path(claim), `${fixture.root}${fixture.text(claim)}`);
    fillWith(host, NEW_SYSTEM);
    t.true(isClaimed(host));
    fillWith(host, '7000000000000000001');
    t.false(isClaimed(host));
  },
});

testFormat('holds', {
  c33d94e(t, fixture) {
    const holdIn = (stage: string) => {
      const file = fixture.path(stage, 'main.koi-hold');
      const hourAgo = new Date(Date.now() - 3_600_000);
      utimesSync(file, hourAgo, hourAgo);
      const { text, replacedFor } = readHold(fixture.path(stage, 'main')) ?? {};
      return { text, replacedHoursAgo: replacedFor && Math.round(replacedFor / 3_600_000) };
    };
    t.deepEqual(holdIn('converting'), {
      text:
        'the server stays down for a major upgrade. ' +
        'If the command has ended, type it again: koi-setup upgrade-postgresql 17',
      replacedHoursAgo: undefined,
    });
    t.deepEqual(holdIn('replaced'), {
      text:
        '/var/lib/postgresql/17/main replaces /var/lib/postgresql/15/main, but the service still names ' +
        'PostgreSQL 15: give it the settings for 17, or type koi-setup upgrade-postgresql again',
      replacedHoursAgo: 1,
    });
    t.deepEqual(holdIn('way-back'), {
      text:
        'this host keeps the data of PostgreSQL 15 from 2026-12-28T09:00:00.000Z as the way back, ' +
        'and cannot take over. When all is well: koi-setup upgrade-postgresql 17 --finish',
      replacedHoursAgo: undefined,
    });
  },
});
