// Tests that `try` refuses a service with the address of a host: demoting it would cut off the host. `check-config`
// refuses the addresses in koi.yaml too.
import { readFileSync, writeFileSync } from 'node:fs';
import test from 'ava';
import { koiAdmin } from './koi-admin.ts';
import { TrialHost } from './trial-host.ts';

const SERVICE = 'agent: virtual-ip\ninterface: lo\naddresses: [192.0.2.7/32, 127.0.0.1/8]\n';

for (const [elector, exit, told, sentence] of [
  [
    '127.0.0.1:1',
    1,
    /koi-service\.yaml:3:27: addresses\[1\]: 127\.0\.0\.1 is host a's own address: choose/,
    /127\.0\.0\.1 is host a's own address: choose/,
  ],
  [
    'localhost:1',
    0,
    /^(?!.*127\.0\.0\.1)/s,
    /lo already has 127\.0\.0\.1\/8, and koi did not add it: choose/,
  ],
] as const) {
  test.serial(`the address of a host is refused: ${elector}`, async (t) => {
    const host = new TrialHost(t);
    host.write('60-address/koi-service.yaml', SERVICE, 0o644);
    writeFileSync(host.config, readFileSync(host.config, 'utf8').replace('127.0.0.1:1', elector));
    const checked = await koiAdmin(['check-config', host.config]);
    t.is(checked.exit, exit);
    t.regex(checked.err, told);
    const tried = await koiAdmin(['--config', host.config, 'try', 'address', '--only-here']);
    t.is(tried.exit, 1);
    t.regex(tried.out, sentence, tried.err);
  });
}
