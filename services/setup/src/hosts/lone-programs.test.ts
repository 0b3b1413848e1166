// Tests which directory counts as the application of a unit's program.
import test from 'ava';
import { applicationOf } from './lone-programs.ts';

test('a program belongs to its directory, unless that is shared', (t) => {
  for (const file of ['/opt/shop/run', '/opt/shop/bin/server'])
    t.is(applicationOf(file), '/opt/shop');
  const alone = [
    '/usr/local/bin/tidy',
    '/usr/local/libexec/tidy',
    '/opt/tidy',
    '/home/ops/bin/tidy',
    '/bin/tidy',
  ];
  for (const file of [...alone, '/etc/systemd/system/shop.service.d/limits.conf'])
    t.is(applicationOf(file), undefined, file);
});
