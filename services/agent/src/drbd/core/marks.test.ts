// Tests what a host concludes from the state in which it finds a detached disk.
import { JUST_CREATED } from '@koi/lib/services/drbd-volume';
import test from 'ava';
import { NO_BASE } from './device-state.ts';
import { type FoundDisk, MARKS, type Mark, marksFor } from './marks.ts';

const STOPPED: FoundDisk = {
  current: 'X',
  base: NO_BASE,
  wasInUse: false,
  wasPrimary: false,
  firstBlock: 'same',
  isUnmounted: false,
};
const STANDBY = { wasInUse: true };
const MASTER = { wasInUse: true, wasPrimary: true };
const UNCOMPARED = ['unverified', 'was-standby'] as const;

const ROWS: Record<string, readonly [Partial<FoundDisk>, readonly Mark[], (readonly Mark[])?]> = {
  'V12: a disk that is as koi has left it is trusted': [{}, []],
  'V12: one whose first block has changed is not': [
    { firstBlock: 'changed' },
    ['touched', 'copy-all'],
  ],
  'V12: one that koi has no note of is copied in full': [{ firstBlock: 'unknown' }, ['copy-all']],
  'V12: a move of the metadata is remembered after an interruption': [
    {},
    ['copy-all'],
    ['copy-all'],
  ],
  'V6: a master that has crashed is compared': [
    { ...MASTER, firstBlock: 'changed' },
    ['unverified'],
  ],
  'V7: one that koi has cut off is not': [MASTER, []],
  'V10: a standby that has crashed may lack writes': [STANDBY, UNCOMPARED],
  'V10: unless nobody had the volume mounted': [{ ...STANDBY, isUnmounted: true }, ['unverified']],
  'V10: which does not count if somebody else has unmounted it': [
    { ...STANDBY, isUnmounted: true, firstBlock: 'changed' },
    UNCOMPARED,
  ],
  'V10: or if the disk had not been compared before': [
    { ...STANDBY, isUnmounted: true },
    UNCOMPARED,
    UNCOMPARED,
  ],
  'a new disk inherits nothing': [{ current: JUST_CREATED, firstBlock: 'changed' }, [], MARKS],
};

for (const [title, [found, expected, before = []]] of Object.entries(ROWS))
  test(title, (t) => {
    const changes = marksFor({ ...STOPPED, ...found }, before);
    t.deepEqual(
      MARKS.filter((mark) => changes[mark] ?? before.includes(mark)),
      expected,
    );
  });
