// Tests that a unit which koi takes over does not stay failed: systemd would call the host degraded.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { ROOT } from '../../../../packaging/bundles.ts';

const STEPS = [
  ['postgresql', 'stop-unit postgresql@15-main', 'postgresql@15-main'],
  ['postgresql', 'disable-unit postgresql-17', 'postgresql-17'],
  ['pgbouncer', 'take-from-systemd', 'pgbouncer.service'],
] as const;

for (const [agent, step, unit] of STEPS) {
  test(`${agent} ends with a reset of ${unit}`, (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'koi-units-'));
    t.teardown(() => rmSync(folder, { recursive: true }));
    const fake = `#!/bin/sh\necho "$*" >${folder}/last\necho 'ExecStart=pgbouncer /pooler.ini ;'\n`;
    writeFileSync(join(folder, 'systemctl'), fake, { mode: 0o755 });
    const KOI_AGENT = join(ROOT, 'agents', agent);
    const env = {
      PATH: `${folder}:/usr/bin:/bin`,
      KOI_AGENT,
      KOI_SET_CONFIGURATION: '/pooler.ini',
    };
    execFileSync(join(KOI_AGENT, 'root-step'), step.split(' '), { env });
    t.is(readFileSync(join(folder, 'last'), 'utf8'), `reset-failed ${unit}\n`);
  });
}
