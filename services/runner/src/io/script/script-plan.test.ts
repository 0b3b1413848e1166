// Tests what koi-runner adds to the environment of scripts.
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

test("the agents that kill a program's workers get their service's cgroup", (t) => {
  const plans = new ScriptPlans(
    { cluster: 'test', node: 'a', workingDirectory: '/' },
    {
      output: { fifoOf: () => '' },
      reportFiles: { directoryOf: () => '' },
      trees: { treeOf: () => ({ kind: 'cgroup', directory: '/cgroup' }) },
    },
  );
  const cgroupOf = (agent: string) => {
    const settings = { agent, shared: [], variables: {} };
    const place = { kind: 'directory', directory: '/', settings } as const;
    plans.place([{ name: 'job', priority: 1, disabled: false, fingerprint: '', place }]);
    const told = { promoted: true, state: 'master', epoch: 1, master: 'a' } as const;
    return plans.planOf('job', 'promote', told)?.environment['KOI_CGROUP'];
  };
  t.deepEqual(['command', 'ocf', 'dns'].map(cgroupOf), ['/cgroup', '/cgroup', undefined]);
});
