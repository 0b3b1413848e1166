// Tests what the removal of the package says about services that were not handed back.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { ROOT } from '../../../../packaging/bundles.ts';

function toldAbout(
  t: ExecutionContext,
  services: Readonly<Record<string, string>>,
  cron = '',
): string {
  const folder = mkdtempSync(join(tmpdir(), 'koi-leftovers-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const config = join(folder, 'koi.yaml');
  writeFileSync(
    config,
    `# servicesDirectory: /x\nrunner: { servicesDirectory: ${folder}/services }\n`,
  );
  for (const [name, text] of Object.entries(services)) {
    mkdirSync(join(folder, 'services', name), { recursive: true });
    writeFileSync(join(folder, 'services', name, 'koi-service.yaml'), text);
  }
  mkdirSync(join(folder, 'etc/cron.d'), { recursive: true });
  writeFileSync(join(folder, 'etc/cron.d/shop'), cron);
  return execFileSync(join(ROOT, 'packaging/koi-leftovers'), [config, folder], {
    encoding: 'utf8',
  });
}

test('a host without services hears nothing', (t) => {
  t.is(toldAbout(t, { 'db.old': 'agent: redis\n' }), '');
});

test('each service gets the steps of its agent, with its own settings', (t) => {
  const told = toldAbout(t, {
    '50-db': 'agent: postgresql\ncluster: "99/shop"\ndata: /pgdata\n',
    '55-files': 'agent: files\n',
    'web.group/web': 'agent: systemd-unit\nbase-unit: base.service\nunit: nginx.service\n',
  });
  t.regex(told, /ONLY ON THE HOST\sTHAT WAS MASTER LAST/);
  t.regex(told, /50-db:\n.*synchronous_standby_names\/d \/pgdata\/postgresql\.auto\.conf/);
  t.regex(told, /rm -rf \/pgdata\/pg_replslot\/koi__wal_\*/);
  t.regex(told, /55-files:\n.*master last has the current files/);
  t.regex(told, /web:\n +systemctl enable --now base\.service nginx\.service\n/);
});

test('a timer gets its command, and a job that asks koi-admin gets a warning', (t) => {
  const job = '@daily root koi-admin is-master && true\n';
  const services = { '99-renew': 'agent: systemd-timer\nunit: certbot\n' };
  t.regex(toldAbout(t, services), /99-renew:\n +systemctl enable --now certbot\.timer\n/);
  t.regex(toldAbout(t, {}, job), /jobs no longer run.*\n {2}\S+\/etc\/cron.d\/shop\n$/s);
  t.is(toldAbout(t, {}, `# ${job}`), '');
});
