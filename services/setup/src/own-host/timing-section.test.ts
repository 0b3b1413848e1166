// Tests that new times go into a koi.yaml of any style, and that the rest of it stays.
import test from 'ava';
import { withTimes } from './timing-section.ts';
import { readTimes } from './wanted-times.ts';

const ROWS: readonly (readonly [before: string, typed: string, after: string])[] = [
  ['name: 01 # ours\n# end\n', 'patient', 'name: 01 # ours\ntiming: patient\n# end\n'],
  ['tls:\n    ca: x # CA', 'fast', 'tls:\n    ca: x # CA\ntiming: fast'],
  ['tls:\r\n  ca: x\r\n', 'fast', 'tls:\r\n  ca: x\r\ntiming: fast\r\n'],
  ['\ufeffname: a\n...\n', 'fast', '\ufeffname: a\ntiming: fast\n...\n'],
  ['name: a\nrunner:\n', 'fast', 'name: a\nrunner:\ntiming: fast\n'],
  ['{"name": "a"}\n', 'fast', '{"name": "a", timing: fast}\n'],
  ['timing: "fast" # why\n', 'patient', 'timing: patient # why\n'],
  ['timing: fast\n', 'default drift=4%', 'timing: { preset: default, drift: 4% }\n'],
  ['timing: # later\n  # status: 1s\n', 'fast', 'timing: fast # later\n  # status: 1s\n'],
  ['timing: {}\n', 'fast', 'timing: fast\n'],
  [
    'timing: { heartbeat: 500ms, status: 1s, masterLease: 9s } # busy\n',
    'patient',
    'timing: { status: 1s, preset: patient } # busy\n',
  ],
  ['timing: { preset: fast, drift: 4% }\n', 'patient', 'timing: { preset: patient }\n'],
  ['timing: {"heartbeat": "1s"}\n', 'patient', 'timing: {preset: patient}\n'],
  [
    'timing: {\n  preset: fast, # one\n  drift: 4%\n  }\n',
    'patient',
    'timing: {\n  preset: patient, # one\n  }\n',
  ],
  [
    'timing:\n    # busy\n    heartbeat: 1s\n    masterLease: 9s # backups\n    drift: 4% # old\nname: a\n',
    'patient drift=5%',
    'timing:\n    # busy\n    # backups\n    drift: 5% # old\n    preset: patient\nname: a\n',
  ],
  ['timing:\n  preset: fast\n  drift: 4%', 'patient', 'timing:\n  preset: patient\n'],
];

for (const [before, typed, after] of ROWS) {
  test(`${typed} goes into ${JSON.stringify(before)}`, (t) => {
    const wanted = readTimes(typed.split(' '));
    t.is(withTimes(before, wanted, 'koi.yaml').text, after);
    t.deepEqual(withTimes(after, wanted, 'koi.yaml'), { text: after, removed: [] });
  });
}

test('a time that another setting refers to is not changed', (t) => {
  const text = 'timing:\n  masterLease: &long 9s\n  status: *long\n';
  for (const typed of [['patient'], ['patient', 'masterLease=12s']])
    t.throws(() => withTimes(text, readTimes(typed), 'koi.yaml'), { message: /cannot change/ });
});
