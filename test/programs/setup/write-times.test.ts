// Tests `koi-setup write-times` on a real file.
import { readFileSync } from 'node:fs';
import test from 'ava';
import { HostDirectory } from './host-directory.ts';

const HEAD = 'cluster: shop\nname: a\nelectors: [{ name: a, address: "127.0.0.1:1" }]\n';

test('only valid times are written, and a check names the keys that go', (t) => {
  const host = new HostDirectory(t);
  const before = `${HEAD}timing: { masterLease: 9s, status: 1s }\n`;
  host.write('.', { 'koi.yaml': before });
  const check = host.setup(['write-times', '--check', 'patient']);
  t.like(check, { exit: 0, out: 'removes timing.masterLease: 9s\n' });
  t.regex(host.setup(['write-times', 'patient', 'masterLease=1s']).err, /must be at least/);
  t.is(readFileSync(host.config, 'utf8'), before);
  t.like(host.setup(['write-times', 'patient']), { exit: 0, err: '' });
  t.is(readFileSync(host.config, 'utf8'), `${HEAD}timing: { status: 1s, preset: patient }\n`);
});
