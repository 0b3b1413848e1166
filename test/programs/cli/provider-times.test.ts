// Tests that `check-config` refuses times with which virtual-ip would flood a hoster's API, or never get its answer.
import test from 'ava';
import { koiAdmin } from './koi-admin.ts';
import { TrialHost } from './trial-host.ts';

const SERVICE = 'agent: virtual-ip\ninterface: lo\naddresses: [192.0.2.7/32]\n';

for (const setting of ['provider-interval', 'provider-timeout']) {
  test.serial(`${setting} is at least 1s`, async (t) => {
    const host = new TrialHost(t);
    const check = (value: string) => {
      host.write('60-address/koi-service.yaml', `${SERVICE}${setting}: ${value}\n`, 0o644);
      return koiAdmin(['check-config', host.config]);
    };
    const refused = await check('999ms');
    t.is(refused.exit, 1);
    t.regex(refused.err, new RegExp(`yaml:4:\\d+: ${setting}: must be at least 1s`));
    const accepted = await check('1s');
    t.is(accepted.exit, 0, accepted.err);
  });
}
