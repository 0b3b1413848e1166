// Tests the warning about a state directory that is on a disk.

import { existsSync } from 'node:fs';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { stateDiskWarning } from './lost-lease/deadman.ts';

const withMemory = skipIfMissing(test, existsSync('/dev/shm') ? undefined : '/dev/shm');

withMemory('a directory in memory causes no warning', (t) => {
  t.is(stateDiskWarning('/dev/shm'), '');
});

test('any other file system causes a warning with a better directory', (t) => {
  t.regex(stateDiskWarning('/proc'), /^runner\.stateDirectory: \/proc is on a disk: .*\/run\/koi/);
});
