// Tests when a start creates or replaces data, and when it must not.
import test from 'ava';
import { ends, moveAfter, ON_B, sealed, step } from '../snapshots.fixture.ts';

const START = { ...ON_B, action: 'start' } as const;
const FIRST_START = { ...START, master: undefined, inSync: undefined, value: '' };
const STOPPED = { kind: 'stopped', hasRemains: false } as const;
const INSPECTED = { outcomes: [{}] };

const empty = (absence?: string) => ({
  ...sealed({}, { mark: { state: 'none' }, isThere: false, identity: undefined, absence }),
  server: STOPPED,
});

test('a start replaces broken data only while there is a master', (t) => {
  const broken = { ...sealed({}, { mark: { state: 'broken' } }), server: STOPPED };
  t.like(moveAfter(broken, START, INSPECTED), step({ kind: 'begin-repair' }));
  t.like(moveAfter(broken, { ...START, master: undefined }, INSPECTED), ends('ok'));
});

test('only the first host creates the data of the first primary', (t) => {
  t.like(moveAfter(empty(), FIRST_START, INSPECTED), ends('ok'));
  t.like(
    moveAfter(empty(), { ...FIRST_START, host: 'a' }, { outcomes: [{}, {}] }),
    step({ kind: 'create-data' }),
  );
});

test('the first host creates no data while its file system is missing', (t) => {
  const first = { ...FIRST_START, host: 'a' };
  t.like(moveAfter(empty('/data is not mounted'), first, INSPECTED), ends('failed'));
  t.like(moveAfter(empty(), first, INSPECTED), step({ kind: 'check-takeover' }));
});
