// C3: tests that a record in the oldest format, which has no `reach`, opens completely.
import test from 'ava';
import { charterOf } from '../core/elector-core.fixture.ts';
import { decodeRecord } from './record-file.ts';

/** As written by commit f2c254d, which did not store `reach`. The checksum covers every byte. */
const HEADER =
  'koi-elector-record 1 sha256 9f05eb39f39093a48f052e26c6c9419fdecc8acbb68e4742177a81882e1bd581';
const BODY = {
  grantedTerm: '9',
  grantedTo: 'c',
  charter: {
    version: { term: '7', index: '1' },
    revision: '41',
    electors: ['a', 'b', 'c'],
    maintenanceChange: '2',
    maintenanceAcknowledged: '2',
    master: 'b',
    masterSession: 's-1',
    epoch: '4',
    stopped: ['a'],
    recovery: [{ runner: 'b', count: '2' }],
    runners: ['a', 'b', 'c'],
    decisions: [
      {
        number: '12',
        eventTime: '2025-12-17T19:33:20Z',
        term: '7',
        epoch: '4',
        subject: 'b',
        rule: 'longest-uptime',
        text: 'b is promoted (epoch 4): it is up longest (2 h)',
        kind: 'EVENT_KIND_DECISION',
        rejected: [{ runner: 'c', rule: 'passive', reason: 'passive by configuration' }],
      },
    ],
  },
};

test('C3: the record of the first version opens completely', (t) => {
  const rejected = [{ runner: 'c', rule: 'passive', reason: 'passive by configuration' }] as const;
  const charter = charterOf(7, {
    revision: 41,
    maintenanceChange: 2,
    maintenanceAcknowledged: 2,
    master: 'b',
    masterSession: 's-1',
    epoch: 4,
    stopped: ['a'],
    recovery: { b: 2 },
    runners: ['a', 'b', 'c'],
    decisions: [
      {
        number: 12,
        kind: 'decision',
        at: 1_766_000_000_000,
        term: 7,
        epoch: 4,
        subject: 'b',
        rule: 'longest-uptime',
        text: 'b is promoted (epoch 4): it is up longest (2 h)',
        rejected,
        choiceReason: 'it is up longest (2 h)',
      },
    ],
  });
  const record = decodeRecord(`${HEADER}\n${JSON.stringify(BODY)}\n`, 'elector-record');
  // P3: the record has no protocol times, so it counts as written with the default ones.
  const reach = { binding: 824, mastership: 2_678 };
  t.deepEqual(record, { grantedTerm: 9, grantedTo: 'c', charter, reach });
});
