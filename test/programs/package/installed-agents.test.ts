// Tests that koi-admin lists the agents of its own package, in any directory.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';

const root = fileURLToPath(new URL('../../..', import.meta.url));

test('koi-admin lists the agents in the share directory next to its own', (t) => {
  const place = mkdtempSync(join(tmpdir(), 'koi-installed-'));
  t.teardown(() => rmSync(place, { recursive: true }));
  const agent = join(place, 'share/koi/agents/trial');
  cpSync(join(root, 'services/admin-cli/dist'), join(place, 'lib/koi'), { recursive: true });
  writeFileSync(join(place, 'lib/koi/package.json'), '{ "type": "module" }\n');
  mkdirSync(agent, { recursive: true });
  writeFileSync(join(agent, 'agent.yaml'), 'summary: for a trial\nexample: "agent: trial"\n');
  const list = (program: string) =>
    execFileSync(process.execPath, [program, 'agents'], { env: { HOME: place } }).toString();
  t.is(list(join(place, 'lib/koi/koi-admin.js')), 'trial  for a trial\n');
  t.regex(list(join(root, 'services/admin-cli/dist/koi-admin.js')), /^systemd-unit /m);
});
