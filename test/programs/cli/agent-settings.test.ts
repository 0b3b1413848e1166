// Tests that `check-config` refuses the settings that koi's agents would refuse.
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { koiAdmin } from './koi-admin.ts';
import { TrialHost } from './trial-host.ts';

const UUID = '7b3f0c52-9d1e-4a68-b0c4-51e2f6a8d937';
const DRBD = 'agent: drbd, password-file: /etc/passwd';

function hostWith(t: ExecutionContext, services: Readonly<Record<string, string>>): TrialHost {
  const host = new TrialHost(t);
  for (const [name, text] of Object.entries(services))
    host.write(`${name}/koi-service.yaml`, `{ ${text.replaceAll('HERE', host.folder)} }\n`, 0o644);
  return host;
}

/** The settings of a service, and the errors that they cause. */
const MISTAKES: Readonly<Record<string, readonly [string, ...RegExp[]]>> = {
  single: [
    `${DRBD}, hosts: a, volume: 7b3f, device: vdb, directory: srv/app`,
    /hosts: .* lists a, but DRBD 8.4 keeps exactly two/,
    /volume: .* is not a UUID/,
    /device: .* must be an absolute path/,
    /directory: .* must be an absolute path/,
  ],
  triple: [
    `${DRBD}, hosts: [a, b, c], volume: ${UUID}, device: /x, directory: /y`,
    /lists a, b, c, but/,
  ],
  linked: [
    `${DRBD}, hosts: [a, b], volume: ${UUID}, device: /dev/none, directory: HERE/link`,
    /directory: .*link contains a symbolic link/,
    /device: .dev.none does not exist/,
  ],
  timers: ['agent: systemd-timer, unit: "a.timer, b.timer"', /unit: must name a single timer/],
  timer: ['agent: systemd-timer, unit: koi-none', /unit: koi-none.timer does not exist/],
  unit: [
    'agent: systemd-unit, unit: koi-none@1, base-unit: "shop*", triggers: [shop.service]',
    /unit: koi-none@1.service does not exist/,
    /base-unit: must name a single service/,
    /triggers\[0\]: must name sockets/,
  ],
  program: [
    'agent: command, command: /bin/koi-none, user: koi-none',
    /command: .bin.koi-none does not exist/,
    /user: the user koi-none does not exist/,
  ],
  resource: [
    'agent: ocf, resource-agent: koi/None, parameters: [a=1, hush]',
    /resource-agent: .*koi.None does not exist/,
    /parameters\[1\]: must have the form name=value/,
  ],
  address: [
    'agent: virtual-ip, interface: lo, addresses: 192.0.2.9/32, bgp-sessions: "one, two"',
    /bgp-sessions: must be the name of one BIRD protocol/,
  ],
};

test.serial('each setting that its agent would refuse is an error with its place', async (t) => {
  const rows = Object.entries(MISTAKES);
  const host = hostWith(t, Object.fromEntries(rows.map(([name, [text]]) => [name, text])));
  symlinkSync('/srv', join(host.folder, 'link'));
  const { err, exit } = await koiAdmin(['check-config', host.config]);
  t.not(exit, 0);
  for (const [name, [, ...forms]] of rows) {
    const own = err.split('\n').filter((line) => line.includes(`/${name}/koi-service.yaml:1:`));
    for (const form of forms) t.regex(own.join('\n'), form, name);
  }
  t.notRegex(err, /hush/);
});

test.serial('a service that is not installed yet may come before its unit', async (t) => {
  const host = hostWith(t, { shop: 'agent: systemd-unit, unit: koi-none' });
  const { err, exit } = await koiAdmin([
    'check-config',
    '--services',
    join(host.folder, 'services'),
    host.config,
  ]);
  t.is(exit, 0);
  t.regex(err, /warning.* koi-none.service does not exist/);
});
