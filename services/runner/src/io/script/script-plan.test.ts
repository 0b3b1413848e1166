// Tests the settings from koi.yaml in the environment of scripts.
import test from 'ava';
import { ScriptPlans } from './script-plan.ts';

test('scripts receive the electors, with IP addresses in the form that `ip` prints', (t) => {
  const electors = [
    { name: 'a', address: '10.0.0.1:42012' },
    { name: 'b', address: '[2001:DB8:0::2]:42012' },
    { name: 'c', address: 'c.example:42012' },
  ];
  const plans = new ScriptPlans(
    { cluster: 'shop', node: 'a', workingDirectory: '/', electors },
    { output: { fifoOf: () => '' }, reportFiles: { directoryOf: () => '' } },
  );
  const place = { kind: 'executable', file: '/web' } as const;
  plans.place([{ name: 'web', priority: 1, disabled: false, fingerprint: '', place }]);
  const asked = { promoted: true, state: 'standby', epoch: 7, master: undefined } as const;
  const { KOI_ELECTORS } = plans.planOf('web', 'demote', asked)?.environment ?? {};
  t.is(KOI_ELECTORS, 'a=10.0.0.1 b=2001:db8::2 c=c.example');
});
