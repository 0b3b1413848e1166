// Tests that `koi-setup write-electors` replaces the elector list in koi.yaml, and nothing else.
import { chmodSync, statSync } from 'node:fs';
import test from 'ava';
import { HostDirectory } from './host-directory.ts';

const WORDS = ['write-electors', 'a=10.0.0.1:42012,3', 'd=[fd00::4]:42013,-1'];
const A = '{ name: a, address: "10.0.0.1:42012", priority: 3 }';
const D = '{ name: d, address: "[fd00::4]:42013", priority: -1 }';

const HEAD = '# Our shop.\ncluster: shop   # since May\nname: a\n\n# Who votes.\n';
const TAIL = '\n# Only for now.\ntls: insecure\n# The end.\n';

for (const [style, before, after] of [
  ['a line each', `electors:\n  - ${A}\n${TAIL}`, `electors:\n  - ${A}\n  - ${D}\n${TAIL}`],
  [
    'a line for each key',
    `electors:\n- name: a\n  address: 10.0.0.1:42012\n${TAIL}`,
    `electors:\n- ${A}\n- ${D}\n${TAIL}`,
  ],
  ['one line', `electors: [${A}] # all\n${TAIL}`, `electors: [${A}, ${D}] # all\n${TAIL}`],
  [
    'a comment below the list',
    `electors:\n  - ${A}\n  # b is being repaired\n${TAIL}`,
    `electors:\n  - ${A}\n  - ${D}\n  # b is being repaired\n${TAIL}`,
  ],
  [
    'the list at the end',
    `tls: insecure\nelectors:\n  - ${A}`,
    `tls: insecure\nelectors:\n  - ${A}\n  - ${D}\n`,
  ],
] as const) {
  test(`comments, layout and mode stay: ${style}`, (t) => {
    const host = new HostDirectory(t);
    host.write('.', { 'koi.yaml': HEAD + before });
    chmodSync(host.config, 0o640);
    t.like(host.setup(WORDS), { exit: 0, err: '' });
    t.deepEqual(host.read('.'), { 'koi.yaml': HEAD + after });
    t.is(statSync(host.config).mode & 0o777, 0o640);
  });
}

test('a list that the daemons would refuse is not written', (t) => {
  const host = new HostDirectory(t);
  const before = host.read('.');
  t.is(host.setup(['write-electors', 'a=127.0.0.1:1,2', 'a=127.0.0.1:2,1']).exit, 1);
  t.is(host.setup(['write-electors', 'a=127.0.0.1:1']).exit, 2);
  t.deepEqual(host.read('.'), before);
});
