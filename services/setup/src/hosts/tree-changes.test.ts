// Tests which units a tree of services keeps from systemd.
import test from 'ava';
import { unitsIn } from './tree-changes.ts';

test('a new host has to disable the timers that koi starts', (t) => {
  const base64 = btoa('agent: systemd-timer\nunit: certbot');
  const file = { kind: 'file', base64, isExecutable: false, isPrivate: false } as const;
  const tree = { 'services/99-renew/koi-service.yaml': file };
  t.deepEqual(unitsIn(tree, []), ['certbot.timer']);
  t.deepEqual(unitsIn(tree, ['renew']), []);
});
