// M6, K7: tests that koi-runner continues from the record and the track record of any release.
import { LONG_AGO, NEVER } from '@koi/lib/base/time';
import type { Config } from '@koi/lib/config/config';
import { DEMOTE_GRACE_MIN } from '@koi/lib/config/timing-rules';
import { UPTIME_STEP } from '@koi/lib/loop/uptime';
import type { Report } from '@koi/lib/protocol/report';
import { scriptFile } from '@koi/lib/services/service-place';
import type { ExecutionContext } from 'ava';
import type {
  LeaseRecord,
  RecoveryRecord,
  RunnerRecord,
  ServiceRecord,
} from '../../services/runner/src/core/facts/record.ts';
import { RecordStore } from '../../services/runner/src/io/record-store.ts';
import { ScriptReportFiles } from '../../services/runner/src/io/script/script-report-files.ts';
import { TrackRecordKeeper } from '../../services/runner/src/io/track-record.ts';
import { type Fixture, testFormat } from './fixtures.ts';

type ServiceFields = Omit<ServiceRecord, 'definition'>;

interface Expected extends Omit<RunnerRecord, 'services' | 'goingDown'> {
  readonly services: readonly ServiceFields[];
  /** The path of each service's `demote` script. */
  readonly scripts: readonly string[];
}

const LEASE = {
  ended: false,
  released: 0,
  highestTerm: 1,
  maintenance: { on: false, change: 0 },
  maintenanceEnd: LONG_AGO,
  killAt: NEVER,
  fenceAt: NEVER,
} satisfies Partial<LeaseRecord>;

const NO_FAILURES: RecoveryRecord = {
  count: 0,
  last: LONG_AGO,
  remembered: false,
  forgetAt: NEVER,
  counter: 0,
  failures: [],
};

const PROMOTED = {
  state: 'promoted',
  promoted: true,
  promotable: true,
  failure: '',
  removed: false,
  ceiling: 'promoted',
  begun: true,
  remaining: [],
  killing: false,
  running: undefined,
} satisfies Partial<ServiceFields>;

/** Returns a copy without the fields that are undefined, since a missing field means the same. */
function withoutUndefined(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutUndefined);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(fields.map(([name, field]) => [name, withoutUndefined(field)]));
}

function assertRecord(t: ExecutionContext, fixture: Fixture, expected: Expected): void {
  const { scripts, services, ...rest } = expected;
  const stored = JSON.parse(fixture.text('record.json'));
  // The lease in this file is the later one, if it was renewed after the record was written.
  fixture.path('deadman/lease');
  // With these clocks, the times in the record stay as they are.
  const clocks = { boot: stored.boot, now: () => UPTIME_STEP, uptime: () => 0 };
  const { record, places, objection } = new RecordStore(fixture.root, clocks).read();
  t.is(objection, '');
  const defined = services.map((service, index) => ({
    ...service,
    definition: stored.record.services[index].definition,
  }));
  t.deepEqual(
    withoutUndefined(record),
    withoutUndefined({ ...rest, goingDown: false, services: defined }),
  );
  t.deepEqual(
    places.map(({ place }) => scriptFile(place, 'demote')),
    scripts,
  );
}

testFormat('runner-record', {
  f2c254d: (t, fixture) =>
    assertRecord(t, fixture, {
      lease: {
        ...LEASE,
        epoch: 1,
        leaseEnd: 12_356_584,
        // This release did not store it, and no other host can have waited for less.
        demoteGrace: DEMOTE_GRACE_MIN,
        told: { target: 'master', release: 0, master: 'a', reason: 'master under epoch 1' },
      },
      recovery: NO_FAILURES,
      run: 13,
      services: [{ ...PROMOTED, epoch: 1 }],
      scripts: ['/var/tmp/koi-test-YSEJfA/a/services/10-store/demote'],
    }),

  cfa68852(t, fixture) {
    const summary =
      'down 62 ms after the lease ended, 2.9 s before anybody else could be promoted; postgresql was only suspended';
    const failure = {
      at: 1799423884862.6357,
      service: '',
      action: 'lease',
      text: `epoch 2: ${summary}`,
      lostLease: { epoch: 2, margin: 2_938, late: false, summary },
    } as const;
    const reason = 'master under epoch 2';
    assertRecord(t, fixture, {
      lease: {
        ...LEASE,
        epoch: 2,
        leaseEnd: 12_703_189.045971999,
        ended: true,
        demoteGrace: 3_000,
        told: { target: 'master', release: 1, master: 'b', reason, resumableFrom: 2 },
      },
      recovery: { ...NO_FAILURES, failures: [failure] },
      run: 30,
      services: [
        {
          ...PROMOTED,
          state: 'started',
          promoted: false,
          promotable: false,
          epoch: 2,
          suspension: 'kept',
        },
      ],
      scripts: ['/opt/koi/agents/postgresql/demote'],
    });
    t.is(fixture.text('tell/postgresql/suspended'), '');
    t.true(new ScriptReportFiles(fixture.root).isSuspended('postgresql'));
  },

  '167020fc': (t, fixture) =>
    assertRecord(t, fixture, {
      lease: {
        ...LEASE,
        epoch: 2,
        leaseEnd: 13_745_187,
        demoteGrace: 1_000,
        told: {
          target: 'master',
          release: 1,
          master: 'b',
          reason: 'master under epoch 2',
          resumableFrom: 2,
        },
      },
      recovery: {
        ...NO_FAILURES,
        failures: [
          {
            at: 1799424919094.2698,
            service: 'worker',
            action: 'status',
            text: 'status exited with code 1',
            output: 'the program has ended',
          },
        ],
      },
      run: 16,
      services: [
        {
          ...PROMOTED,
          epoch: 2,
          restarts: {
            stage: 'none',
            count: 1,
            total: 1,
            failure: '',
            failedAt: 13_737_478.491215,
            hasFailedAsMaster: false,
            proofTime: 0,
            order: 0,
          },
        },
      ],
      scripts: ['/opt/koi/agents/command/demote'],
    }),

  f0966d52: (t, fixture) =>
    assertRecord(t, fixture, {
      lease: {
        ...LEASE,
        epoch: 3,
        leaseEnd: 13_085_380,
        released: 1,
        demoteGrace: 1_000,
        told: {
          target: 'master',
          release: 2,
          master: 'a',
          reason: 'master in epoch 3',
          resumableFrom: 3,
        },
      },
      recovery: NO_FAILURES,
      run: 51,
      services: [
        { ...PROMOTED, epoch: 3, takedownTimes: { demote: 14 } },
        { ...PROMOTED, epoch: 3, hasData: true, hasOnlyProcesses: true },
      ],
      scripts: [
        '/var/tmp/koi-test-24dCFE/a/services/10-store/demote',
        '/opt/koi/agents/files/demote',
      ],
    }),
});

testFormat('track-record', {
  f0966d52(t, fixture) {
    const read = (cluster: string, group?: string) => {
      fixture.path(group === undefined ? 'runner/track-record' : `runner/track-record.${group}`);
      const config = { cluster, name: 'a', runner: { stateDirectory: fixture.root } } as Config;
      const keeper = new TrackRecordKeeper(config, group, { warn: (text) => t.fail(text) });
      const { failures } = keeper;
      return { failures, ...keeper.note({ services: [] } as unknown as Report, failures) };
    };
    t.deepEqual(read('koi-test-24dCFE'), {
      startTime: 1799424180680,
      serving: false,
      servedTime: 1799424198026,
      promotionTimes: undefined,
      failures: [],
    });
    const problem = 'its check failed: HTTP 500';
    t.deepEqual(read('shop', 'web'), {
      startTime: 1799423684368,
      serving: false,
      servedTime: undefined,
      promotionTimes: undefined,
      failures: [{ service: 'site', problem, isOutage: true, installation: '5d41402abc4b' }],
    });
  },
});
