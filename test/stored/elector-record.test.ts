// C3: tests that an elector loses nothing from the record of any release: its vote, the charter and the timeline.
import type { ExecutionContext } from 'ava';
import {
  type Charter,
  type Decision,
  foundingCharter,
  foundingRole,
} from '../../services/elector/src/core/facts/charter.ts';
import type { ElectorRecord } from '../../services/elector/src/core/facts/effect.ts';
import {
  decodeRecord,
  encodeRecord,
  RECORD_FILE,
  readRecord,
} from '../../services/elector/src/io/record-file.ts';
import { type Fixture, testFormat } from './fixtures.ts';

type Details = Pick<Decision, 'choiceReason' | 'service' | 'silence' | 'lostLease'>;

interface Expected extends Omit<ElectorRecord, 'charter'> {
  readonly charter: Partial<Charter>;
  /** The fields that only some events have, by the number of the event. */
  readonly details: Readonly<Record<number, Details>>;
}

interface StoredEvent extends Readonly<Record<string, unknown>> {
  readonly eventTime: string;
}

const HOSTS = ['a', 'b', 'c'];

/** P3: the reach of grants with the default times. */
const DEFAULT_REACH = { binding: 824, mastership: 2_678 };

/** Reads the fields that every event has straight from the record's JSON, without koi's codecs. */
function storedEvents(text: string) {
  const events: readonly StoredEvent[] = JSON.parse(text.split('\n')[1] ?? '').charter.decisions;
  return events.map(({ number, kind, eventTime, term, epoch = 0, ...event }) => ({
    number: Number(number),
    kind: kind === 'EVENT_KIND_CHANGE' ? 'change' : 'decision',
    at: Date.parse(eventTime),
    term: Number(term),
    epoch: Number(epoch),
    subject: event['subject'] ?? '',
    rule: event['rule'],
    text: event['text'],
    rejected: event['rejected'] ?? [],
    ...('group' in event && { group: event['group'] }),
  }));
}

async function assertRecord(
  t: ExecutionContext,
  fixture: Fixture,
  directory: string,
  { charter, details, ...vote }: Expected,
): Promise<void> {
  const record = await readRecord(fixture.path(directory));
  const { decisions = [], ...state } = record.charter ?? {};
  const { decisions: _, ...founding } = foundingCharter();
  t.deepEqual(
    { ...record, charter: state },
    { ...vote, charter: { ...founding, electors: HOSTS, runners: HOSTS, ...charter } },
  );
  t.deepEqual(
    decisions.map((event) => ({ ...event, at: Math.floor(event.at) })),
    storedEvents(fixture.text(directory, RECORD_FILE)).map((event) => ({
      ...event,
      ...details[event.number],
    })),
  );
  t.deepEqual(decodeRecord(encodeRecord(record), RECORD_FILE), record, 'the next write keeps it');
}

testFormat('elector-record', {
  // This release stored no reach, so its grants count as given with the default times.
  f2c254d: (t, fixture) =>
    assertRecord(t, fixture, '.', {
      grantedTerm: 2,
      grantedTo: 'a',
      reach: DEFAULT_REACH,
      charter: {
        version: { term: 2, index: 6 },
        revision: 13,
        maintenance: true,
        maintenanceChange: 1,
        master: 'a',
        masterSession: '4a4a630c-3da1-4817-8552-ebef8a8fa798',
        epoch: 3,
        stopped: ['c'],
        recovery: { c: 1 },
      },
      details: {
        10: { choiceReason: 'it is up longest (3.0 s)' },
        15: { choiceReason: 'an administrator wants it' },
        22: { choiceReason: 'it is up longest (10.6 s)' },
      },
    }),

  async ef68232(t, fixture) {
    await assertRecord(t, fixture, 'format-1', {
      grantedTerm: 1,
      grantedTo: 'a',
      reach: DEFAULT_REACH,
      charter: {
        version: { term: 1, index: 19 },
        revision: 19,
        master: 'a',
        masterSession: '93b5fd6f0c589119',
        epoch: 3,
        values: [{ service: 'postgresql', text: '7728465410866920175 3 3 sync a c' }],
      },
      details: {
        10: { choiceReason: 'it is the only electable runner' },
        17: { choiceReason: 'an administrator wants it' },
        25: { choiceReason: 'it is up longest (34.4 s)' },
      },
    });
    const orders = { stopped: ['c'], recovery: { c: 1 } };
    const web = { master: 'a', masterSession: '423d2fc827596c27', epoch: 6, runners: HOSTS };
    await assertRecord(t, fixture, 'format-2', {
      grantedTerm: 1,
      grantedTo: 'a',
      reach: DEFAULT_REACH,
      charter: {
        version: { term: 1, index: 21 },
        revision: 21,
        maintenance: true,
        maintenanceChange: 1,
        master: 'a',
        masterSession: 'd528eff77e5003e8',
        epoch: 4,
        ...orders,
        groups: { web: { ...foundingRole(), ...web, ...orders } },
        groupEpoch: 6,
      },
      details: {
        10: { choiceReason: 'it is up longest (2.8 s)' },
        19: { choiceReason: 'it is up longest (2.4 s)' },
        25: { choiceReason: 'an administrator wants it' },
        31: { choiceReason: 'it is up longest (10.1 s)' },
        35: { choiceReason: 'it is master of fewer other groups' },
        42: { choiceReason: 'it is the only electable runner' },
      },
    });
  },

  // The details of these events are stored only in their texts.
  '05514e2': (t, fixture) =>
    assertRecord(t, fixture, '.', {
      grantedTerm: 2,
      grantedTo: 'c',
      reach: DEFAULT_REACH,
      charter: {
        version: { term: 2, index: 10 },
        revision: 25,
        master: 'b',
        masterSession: 'faa89012db9689d6',
        epoch: 4,
        values: [{ service: 'postgresql', text: '7728466788099771083 4 4 sync =' }],
        inSync: [
          {
            service: 'postgresql',
            number: 25,
            members: ['b', 'c'],
            next: [],
            commits: 'available',
            needed: { data: '3.67125712', host: 'b' },
            end: undefined,
            unproven: undefined,
          },
        ],
      },
      details: {
        10: { choiceReason: 'it is the only electable runner' },
        13: { service: 'postgresql' },
        15: { service: 'postgresql' },
        19: { choiceReason: 'an administrator wants it' },
        24: {
          lostLease: {
            epoch: 2,
            margin: 962,
            late: false,
            summary:
              'down 38 ms after the lease ended, 962 ms before anybody else could be promoted',
          },
        },
        28: { choiceReason: 'it is up longest (27.4 s)' },
        34: { choiceReason: 'it is up longest (32.9 s)' },
        36: { service: 'postgresql' },
      },
    }),

  c33d94e: (t, fixture) =>
    assertRecord(t, fixture, '.', {
      grantedTerm: 1,
      grantedTo: 'a',
      reach: DEFAULT_REACH,
      charter: {
        version: { term: 1, index: 21 },
        revision: 21,
        master: 'a',
        masterSession: '21e1f8f73c6dee73',
        epoch: 3,
        values: [{ service: 'postgresql', text: '7728466434333350949 3 3 sync =' }],
        inSync: [
          {
            service: 'postgresql',
            number: 21,
            members: ['a', 'c'],
            next: [],
            commits: 'available',
            needed: { data: '2.83886816', host: 'a' },
            end: undefined,
            unproven: undefined,
          },
        ],
      },
      details: {
        10: { choiceReason: 'it is the only electable runner' },
        15: { service: 'postgresql' },
        16: { service: 'postgresql' },
        20: { choiceReason: 'an administrator wants it' },
        28: { choiceReason: 'it is up longest (26.8 s)' },
        30: { service: 'postgresql' },
      },
    }),

  f0966d52: (t, fixture) =>
    assertRecord(t, fixture, '.', {
      grantedTerm: 1,
      grantedTo: 'a',
      reach: { binding: 8_240, mastership: 11_330 },
      charter: {
        version: { term: 1, index: 18 },
        revision: 18,
        master: 'a',
        masterSession: '21ae3e1cbe373727',
        epoch: 3,
        runners: ['a', 'b'],
        values: [{ service: 'files', text: '1 5395870b:4bf3285d' }],
        inSync: [
          {
            service: 'files',
            number: 18,
            members: ['a', 'b'],
            next: [],
            commits: 'off',
            needed: undefined,
            end: undefined,
            unproven: undefined,
          },
        ],
      },
      details: {
        7: { choiceReason: 'it is the only eligible runner' },
        10: { service: 'files' },
        15: { choiceReason: 'an administrator requested it' },
        18: { service: 'files' },
        19: { silence: 1_504 },
        21: { service: 'files' },
        24: { silence: 1_501 },
        27: { choiceReason: 'it is the only eligible runner' },
        33: { service: 'files' },
      },
    }),
});
