// Tests decisions of the agents `systemd-unit` and `systemd-timer` with a stand-in for systemctl. test/booted tests
// these agents with systemd itself.
import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { ON_MASTER, ROOT, TrialService } from './trial-service.ts';

const asRoot = skipIfMissing(test, missingRoot());

/** Returns a service, and the variables with which its scripts find this stand-in for systemctl. */
function open(t: ExecutionContext, agent: string, systemctl: string) {
  const settings = { unit: 'web.service', 'base-unit': 'base.service', triggers: '' };
  const service = new TrialService({ agent, settings });
  t.teardown(() => service.remove());
  writeFileSync(join(service.folder, 'systemctl'), `#!/bin/sh\n${systemctl}\n`, { mode: 0o755 });
  return { service, path: { PATH: `${service.folder}:/usr/sbin:/usr/bin:/sbin:/bin` } };
}

/** web.service is active, and the variables describe base.service. */
const WITH_BASE_UNIT = String.raw`case $* in
  'show '*base.service) printf 'ActiveState=%s\nResult=%s\n' "$STATE" "$RESULT" ;;
  'show '*) printf 'LoadState=loaded\nActiveState=active\nWants=koi-started-web.target\nRestart=no\n' ;;
  'cat base.service') printf '[Service]\nRestart=%s\n' "$RESTART" ;;
  is-active*) [ -z "$IS_STOPPED" ] ;;
  'start '*base.service) touch started ;;
esac`;

asRoot("the master restarts its base unit as that unit's Restart= says, under the lease", (t) => {
  const { service, path } = open(t, 'systemd-unit', WITH_BASE_UNIT);
  const started = join(service.folder, 'service/started');
  const lease = join(service.folder, 'lease');
  writeFileSync(lease, `1 ${Number.MAX_SAFE_INTEGER} 0\n`);
  const restarts = (RESTART: string, RESULT: string, more = {}) => {
    rmSync(started, { force: true });
    const STATE = RESULT === 'success' ? 'inactive' : 'failed';
    const variables = { ...ON_MASTER, ...path, KOI_LEASE: service.folder, STATE, RESULT, RESTART };
    t.is(service.run('status', { ...variables, ...more }).code, 90);
    return existsSync(started);
  };
  t.true(restarts('always', 'success'));
  t.true(restarts('on-failure', 'exit-code'));
  t.false(restarts('on-failure', 'success'));
  t.false(restarts('no', 'signal'));
  t.false(restarts('always', 'start-limit-hit'));
  t.false(restarts('always', 'success', { IS_STOPPED: '1' }));
  t.false(restarts('always', 'success', { KOI_EPOCH: '2' }));
});

asRoot(
  'a job stays linked to an application that runs only on the master, and to no other',
  (t) => {
    const systemctl = String.raw`case $* in
    *' stopped.service') printf 'inactive\ndisabled\n' ;;
    show*) printf 'active\nenabled\n' ;;
  esac`;
    const { service, path } = open(t, 'systemd-timer', systemctl);
    const [etc = '', run = '', saved = ''] = ['etc', 'run', 'saved'].map((one) =>
      join(service.folder, one),
    );
    const manage = (unit: string, text: string) => {
      mkdirSync(join(run, `system/${unit}.d`), { recursive: true });
      writeFileSync(join(run, `system/${unit}.d/zz-koi.conf`), text);
    };
    for (const unit of [
      'base.service',
      'later.service',
      'multi-user.target',
      'stopped.service',
      'web.service',
    ]) {
      mkdirSync(join(etc, `system/${unit}.wants`), { recursive: true });
      symlinkSync('/opt/job.service', join(etc, `system/${unit}.wants/job.service`));
    }
    mkdirSync(saved);
    manage('web.service', '# It runs only on the master.\n');
    manage('base.service', '');
    const linksAfter = (verb: string) => {
      const script = `mount --bind ${etc} /etc/systemd && mount --bind ${saved} /var/lib &&
      mount -t tmpfs none /run && cp -r ${run} /run/systemd &&
      ${ROOT}/agents/systemd-timer/boot-links ${verb} job.service`;
      const { code, said } = service.runCommand(['unshare', '--mount', 'sh', '-c', script], path);
      t.is(code, 0, said);
      const folders = readdirSync(join(etc, 'system'));
      return folders
        .filter((one) => readdirSync(join(etc, 'system', one)).length > 0)
        .map((one) => one.split('.')[0]);
    };
    t.deepEqual(linksAfter('disable'), ['stopped', 'web']);
    manage('later.service', '# It runs only on the master.\n');
    t.deepEqual(linksAfter('relink'), ['later', 'stopped', 'web']);
    t.is(linksAfter('restore').length, 5);
  },
);
