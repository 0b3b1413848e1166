// Tests what a daemon says of its exposure to a lack of memory.
import test from 'ava';
import { memoryExposures } from './memory-exposure.ts';

const UNIT = '/sys/fs/cgroup/system.slice/koi-runner.service';
const HEADINGS = 'Filename Type Size Used Priority\n';

const PROTECTED = {
  '/proc/self/oom_score_adj': '-999\n',
  '/proc/self/cgroup': '0::/system.slice/koi-runner.service/koi-daemon\n',
  '/proc/swaps': `${HEADINGS}/swap file 1048572 0 -2\n`,
  [`${UNIT}/koi-daemon/memory.swap.max`]: '0\n',
};

function exposuresWith(changes: Readonly<Record<string, string>>): string {
  const files: Readonly<Record<string, string>> = { ...PROTECTED, ...changes };
  return memoryExposures('koi-runner', (path) => files[path] ?? '').join('\n');
}

test('a protected daemon has no exposure', (t) => {
  t.is(exposuresWith({}), '');
});

test('an ordinary score for the out-of-memory killer is an exposure', (t) => {
  t.regex(
    exposuresWith({ '/proc/self/oom_score_adj': '0\n' }),
    /^the kernel may kill this daemon[^\n]*$/,
  );
});

test('swap is an exposure only if the host has some, and no cgroup above the daemon forbids it', (t) => {
  const allowed = { [`${UNIT}/koi-daemon/memory.swap.max`]: 'max\n' };
  t.regex(exposuresWith(allowed), /^this daemon may be swapped out: restart koi-runner /);
  t.regex(exposuresWith({ '/proc/self/cgroup': '4:memory:/\n' }), /swapped out/);
  t.is(exposuresWith({ ...allowed, '/proc/swaps': HEADINGS }), '');
  t.is(exposuresWith({ ...allowed, [`${UNIT}/memory.swap.max`]: '0\n' }), '');
});
