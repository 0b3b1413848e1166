// Tests that `koi-setup write-without` makes a host passive, and keeps the rest of its koi.yaml.
import { readFileSync } from 'node:fs';
import { parseConfig } from '@koi/lib/config/config-file';
import test from 'ava';
import { HostDirectory } from './host-directory.ts';

const HEAD =
  '# Our shop.\ncluster: shop\nname: d\nelectors:\n  - { name: a, address: "10.0.0.1:42012" }\ntls: insecure\n';

for (const [runner, differs, priority] of [
  ['', ['postgresql'], 0],
  ['runner:\n', ['postgresql'], 0],
  ['runner: { priority: 7, differs: [web] }\n', ['web', 'postgresql'], 7],
] as const) {
  test(`it can be repeated, after ${JSON.stringify(runner)}`, (t) => {
    const host = new HostDirectory(t);
    host.write('.', { 'koi.yaml': HEAD + runner });
    for (const _ of [1, 2])
      t.like(host.setup(['write-without', 'postgresql']), { exit: 0, err: '' });
    const text = readFileSync(host.config, 'utf8');
    t.true(text.startsWith(HEAD), text);
    const found = parseConfig(text, host.config, 'd').runner;
    t.deepEqual([found.mode, found.differs, found.priority], ['passive', differs, priority]);
  });
}
