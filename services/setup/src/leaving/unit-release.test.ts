// Tests the unit that a virtual address gets in a hand-back.
import test from 'ava';
import { addressUnit } from './unit-release.ts';

test('the unit of an address comes before the servers that may listen on it', (t) => {
  const settings: Record<string, string> = {
    interface: 'eth0',
    addresses: '192.0.2.9/32\n2001:db8::9/128',
  };
  const lines = addressUnit({
    service: 'ip',
    otherUnits: ['db.service'],
    setting: (name) => settings[name] ?? '',
  });
  t.deepEqual(
    lines.filter((line) => /^(Before|ExecStart)/.test(line)),
    [
      'Before=db.service',
      'ExecStart=ip address replace 192.0.2.9/32 dev eth0',
      'ExecStart=ip address replace 2001:db8::9/128 dev eth0 nodad preferred_lft 0',
    ],
  );
});
