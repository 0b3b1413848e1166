// Tests `koi-admin try` on a host without a running koi-runner, with real scripts and processes: a working service
// passes, and each fault is found and explained. No process is left running.

import { spawn } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { keepOutput } from '@koi/lib/base/kept-logs.fixture';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import test, { type ExecutionContext } from 'ava';
import { missingCgroups } from '../../../services/runner/src/io/process/cgroup-need.fixture.ts';
import { builtPrograms } from '../../daemons/cluster/built-programs.ts';
import { freePorts } from '../../daemons/cluster/free-port.ts';
import { koiAdmin, startKoiAdmin } from './koi-admin.ts';
import { type Fault, TrialHost } from './trial-host.ts';

async function tried(t: ExecutionContext, host: TrialHost, ...words: readonly string[]) {
  const result = await koiAdmin(['--config', host.config, 'try', ...words]);
  t.deepEqual(host.processes, [], 'nothing is left running');
  return result;
}

/** Tries the service with some faults, also as master. */
function triedWith(t: ExecutionContext, ...faults: readonly Fault[]) {
  const host = new TrialHost(t);
  host.serve('20-web', ...faults);
  return tried(t, host, 'web', '--only-here');
}

test.serial(
  'a good service passes, and is tried as master only if no other host has it',
  async (t) => {
    const host = new TrialHost(t);
    host.serve('20-web');
    const alone = await tried(t, host, 'web', '--only-here');
    t.is(alone.exit, 0, alone.out + alone.err);
    t.regex(
      alone.out,
      /^ {2}promote +succeeded, .* ms\n {2}promote +succeeded.*\n {2}status +promoted \(90\)/m,
    );
    t.regex(alone.out, /^ {2}kill, as after a lost lease\n {2}status +does not run \(92\)/m);
    t.true(alone.out.endsWith('\nweb has passed\n'), alone.out);
    const backup = await tried(t, host, '20-web');
    t.is(backup.exit, 0, backup.out);
    t.notRegex(backup.out, /^ {2}promote/m);
    t.regex(
      backup.out,
      /promote and demote were not tried: .* another host may be master.* --only-here$/m,
    );
    t.true(backup.out.endsWith('\nweb has passed as a standby\n'));
  },
);

test.serial('a service in a group is found without --group', async (t) => {
  const host = new TrialHost(t);
  const told: Fault = ['case $1 in\n', '[ "$KOI_GROUP" = web ] || exit 7\ncase $1 in\n'];
  host.serve('web.group/20-site', told);
  for (const words of [['site'], ['site', '--group', 'web']]) {
    const { exit, out, err } = await tried(t, host, ...words, '--only-here');
    t.is(exit, 0, out + err);
  }
  const { exit, err } = await tried(t, host, 'site', '--group', 'wep');
  t.is(exit, 1);
  t.regex(err, /wep/);
});

test.serial("the demo's services pass without a start script", async (t) => {
  const host = new TrialHost(t);
  const demo = fileURLToPath(new URL('../../../examples/demo', import.meta.url));
  cpSync(join(demo, 'services'), join(host.folder, 'services'), { recursive: true });
  const [port] = await freePorts(1);
  writeFileSync(
    join(host.folder, 'settings'),
    `run='${host.folder}'\nnode='${process.execPath}'\nweb='${demo}/web-service.mjs'\nport=${port}\n`,
  );
  for (const service of ['storage', 'web']) {
    const { exit, out, err } = await tried(t, host, service, '--only-here');
    t.is(exit, 0, out + err);
  }
});

test.serial('-o json has the same result', async (t) => {
  const host = new TrialHost(t);
  host.serve('web', ['start)\n', 'start) exit 3\n']);
  const { exit, out } = await tried(t, host, 'web', '-o', 'json');
  t.is(exit, 1);
  const { service, passed, findings, steps } = JSON.parse(out);
  t.deepEqual([service, passed, findings.length], ['web', false, 1]);
  t.is(findings[0], 'start exited with code 3');
  t.like(steps[0], { action: 'start', result: 'start exited with code 3' });
});

test.serial('a demote that is too slow for a lost lease', async (t) => {
  const { exit, out } = await triedWith(t, ['demote) rm', 'demote) sleep 2.2; rm']);
  t.is(exit, 1);
  t.regex(
    out,
    /^- demote is too slow for a lost lease: .*, but only 2\.1 s is available\. .*demoteGrace to .* s or more$/m,
  );
});

test.serial(
  'a status that always gives the same answer, and one that only checks a file',
  async (t) => {
    const constant = await triedWith(t, ['status)\n', 'status) exit 0\n']);
    t.is(constant.exit, 1);
    t.regex(constant.out, /^- status always gives the same answer: as koi expects \(0\)\. /m);
    const blind = await triedWith(t, ['runs || exit 92\n', '[ -e $pid ] || exit 92\n']);
    t.is(blind.exit, 1);
    t.regex(blind.out, /^- status is wrong after kill: promoted \(90\)\. /m);
    t.is(blind.out.match(/^- /gm)?.length, 1, blind.out);
  },
);

test.serial('a script that fails the second time', async (t) => {
  const { exit, out } = await triedWith(t, [
    'start)\n',
    'start) if runs; then echo "it runs"; exit 1; fi\n',
  ]);
  t.is(exit, 1);
  t.regex(out, /^- when run a second time, start exited with code 1: it runs\. /m);
});

test.serial('processes that survive a stop are found and killed', async (t) => {
  const { exit, out } = await triedWith(t, [
    'if runs; then kill $id; while',
    'if false; then while',
  ]);
  t.is(exit, 1);
  t.regex(out, /^- some processes survived the stop script: \d+ \(sleep\)\. /m);
});

test.serial('a promote may decline', async (t) => {
  const words = fileURLToPath(new URL('../../../packaging/koi-service.sh', import.meta.url));
  const { exit, out } = await triedWith(t, [
    'promote) runs',
    `promote) . '${words}'; koi_decline 'no carrier'; runs`,
  ]);
  t.is(exit, 0, out);
  t.regex(out, /^promote and demote were not tried: it has declined to be promoted: no carrier$/m);
});

test.serial('a service that cannot be tried is refused with the reason', async (t) => {
  const host = new TrialHost(t);
  host.serve('20-web');
  const unknown = await tried(t, host, 'wbe');
  t.is(unknown.exit, 1);
  t.regex(unknown.err, /^koi-admin: error: there is no service "wbe" in .*: known services: web$/m);
  host.write('mail/start', '#!/bin/sh\n');
  host.write('mail/disabled', '');
  t.regex(
    (await tried(t, host, 'mail')).err,
    /mail is disabled\n.*hint: remove .*mail\/disabled to try it$/m,
  );
  host.write('disk/start', '#!/bin/sh\n', 0o777);
  t.regex(
    (await tried(t, host, 'disk')).err,
    /disk: its scripts will not be run, because other users could change/,
  );
});

test.serial(
  '--dry-run prints what the script of that name says, and runs nothing else',
  async (t) => {
    const host = new TrialHost(t);
    const tells =
      'echo "$KOI_SERVICE: $KOI_ACTION, $KOI_STATE, $KOI_MEMBERS"; echo no room >&2; exit 3';
    host.write('20-disk/start', '#!/bin/sh\nexit 1\n');
    host.write('20-disk/disabled', '');
    const dry = () => tried(t, host, 'disk', '--dry-run');
    const missing = await dry();
    t.is(missing.exit, 1);
    t.regex(missing.err, /^koi-admin: error: disk has no script dry-run$/m);
    host.write('20-disk/dry-run', `#!/bin/sh\n${tells}\n`);
    const said = 'disk: dry-run, disconnected, a=127.0.0.1\nno room\n';
    t.deepEqual(await dry(), { exit: 1, out: said, err: '' });
    host.write('20-disk/dry-run', '#!/bin/sh\necho nothing\n');
    t.deepEqual(await dry(), { exit: 0, out: 'nothing\n', err: '' });
    host.write('20-disk/dry-run', '#!/bin/sh\n', 0o777);
    t.regex(
      (await dry()).err,
      /dry-run will not be run, because other users could change it: .*chmod/,
    );
    t.is((await tried(t, host, 'disk', '--dry-run', '-o', 'json')).exit, 2);
    host.write('20-disk/dry-run', '#!/bin/sh\necho begun\nsleep 600\n', 0o755);
    const running = startKoiAdmin(['--config', host.config, 'try', 'disk', '--dry-run']);
    await running.until('begun');
    running.interrupt();
    t.is((await running.result).exit, 130);
    t.deepEqual(host.processes, []);
  },
);

test.serial('a service that runs without koi-runner is left alone', async (t) => {
  const host = new TrialHost(t);
  host.serve('20-web', ['runs || exit 92\n', 'exit 90\n']);
  const { exit, err } = await tried(t, host, 'web');
  t.is(exit, 1);
  t.regex(err, /web is promoted, although koi-runner is not running\n.*hint: stop it first$/m);
});

test.serial('Ctrl-C ends the started processes', async (t) => {
  const host = new TrialHost(t);
  host.serve('20-web', ['promote) runs', 'promote) sleep 600; runs']);
  const running = startKoiAdmin(['--config', host.config, 'try', 'web', '--only-here']);
  await running.until('  promote ');
  t.true(host.processes.length > 0);
  running.interrupt();
  const { exit, out } = await running.result;
  t.is(exit, 130);
  t.regex(out, /^the trial was aborted: it was interrupted\n {2}demote .*\n {2}stop +succeeded/m);
  t.deepEqual(host.processes, []);
});

test.serial('a starting koi-runner ends the trial, and waits for its end', async (t) => {
  const host = new TrialHost(t);
  host.serve('20-web', ['promote) runs', 'promote) sleep 600; runs']);
  const running = startKoiAdmin(['--config', host.config, 'try', 'web', '--only-here']);
  await running.until('  promote ');
  const runner = spawn(process.execPath, [builtPrograms.runner, '--config', host.config], {
    stdio: 'pipe',
  });
  keepOutput('runner', runner);
  let log = '';
  runner.stderr.on('data', (bytes) => {
    log += bytes;
  });
  const ended = new Promise((resolve) => runner.once('exit', resolve));
  const { exit, out } = await running.result;
  t.is(exit, 1);
  t.regex(
    out,
    /^the trial was aborted: koi-runner is being started\n {2}demote .*\n {2}stop +succeeded/m,
  );
  await until(() => log.includes('reports to 1 electors') || runner.exitCode !== null);
  // A dry run does not disturb it.
  host.write('30-disk/dry-run', '#!/bin/sh\necho "$KOI_STATE"\n');
  t.is((await koiAdmin(['--config', host.config, 'try', 'disk', '--dry-run'])).exit, 0);
  runner.kill('SIGTERM');
  t.is(await ended, 0, log);
});

test.serial('M17: a copy of an installed service is not tried', async (t) => {
  const host = new TrialHost(t);
  for (const name of ['20-web', '20-copy'])
    host.write(`${name}/koi-service.yaml`, 'agent: command\ncommand: [sleep, "600"]\n', 0o644);
  const { exit, err } = await tried(t, host, 'copy', '--only-here');
  t.is(exit, 1);
  t.regex(err, /copy has the same command as .*20-web/);
});

/** The agent keeps its state in /run. */
const asRoot = skipIfMissing(test.serial, missingRoot());

asRoot('an agent passes', async (t) => {
  const host = new TrialHost(t);
  host.write('20-web/koi-service.yaml', 'agent: command\ncommand: [sleep, "600"]\n', 0o644);
  const { exit, out, err } = await tried(t, host, 'web', '--only-here');
  t.is(exit, 0, out + err);
});

const withCgroups = skipIfMissing(test.serial, missingRoot() ?? missingCgroups());

withCgroups("the agent `command` gives its program a cgroup below the service's", async (t) => {
  const host = new TrialHost(t);
  const seen = join(host.folder, 'cgroups');
  const command = `[sh, -c, "cat /proc/self/cgroup >>${seen}; exec sleep 600"]`;
  host.write('20-web/koi-service.yaml', `agent: command\ncommand: ${command}\n`, 0o644);
  const wait = `until [ -s ${seen} ]; do sleep 0.02; done`;
  host.write('20-web/promote', `#!/bin/sh\n"$KOI_AGENT/promote" && ${wait}\n`, 0o755);
  await tried(t, host, 'web', '--only-here');
  t.regex(readFileSync(seen, 'utf8'), /^0::.*\/web\/program$/m);
});

test.serial(
  'without cgroups, as for an ordinary user, a process that has left its group survives a kill',
  async (t) => {
    const host = new TrialHost(t);
    // It has left the process group when its name is sleep; an earlier kill would end it too.
    const left = 'until grep -q sleep /proc/$!/comm; do sleep 0.01; done';
    host.serve(
      '20-web',
      ['{ sleep', '{ setsid sleep'],
      ['echo $! >$pid;', `echo $! >$pid; ${left};`],
    );
    const user = process.geteuid?.() === 0 ? 65_534 : undefined;
    if (user !== undefined) {
      for (const name of ['', ...readdirSync(host.folder, { recursive: true, encoding: 'utf8' })]) {
        chownSync(join(host.folder, name), user, user);
      }
      chmodSync(host.folder, 0o755);
    }
    const words = [
      process.execPath,
      builtPrograms.admin,
      '--config',
      host.config,
      'try',
      'web',
      '--only-here',
    ];
    // Without root a process could not leave an idle scheduling policy.
    const become = ['chrt', '--other', '0', 'setpriv', '--reuid', `${user}`, '--regid', `${user}`];
    const [program = '', ...parameters] =
      user === undefined ? words : [...become, '--clear-groups', ...words];
    const child = spawn(program, parameters, { stdio: ['ignore', 'pipe', 'pipe'] });
    let said = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (bytes) => {
        said += bytes;
      });
    }
    const code = await new Promise((resolve) => child.once('close', resolve));
    t.is(code, 1, said);
    t.regex(
      said,
      /^- some processes survived a kill: \d+ \(sleep\)\. They have left the process group/m,
    );
    t.deepEqual(host.processes, []);
    t.false(existsSync(join(host.folder, 'pid')));
  },
);

test.serial('the checks of both roles are tried', async (t) => {
  const host = new TrialHost(t);
  const text = 'status: { master: [id], standby: [sh, -c, "echo no settings; exit 1"] }';
  host.write('20-web/koi-service.yaml', text, 0o644);
  host.write('20-web/promote', '#!/bin/sh\n');
  const { exit, out } = await tried(t, host, 'web', '--only-here');
  t.is(exit, 1);
  t.regex(out, /^ {2}check +status.master passes/m);
  t.regex(out, /^- status.standby fails: sh exited with code 1: no settings$/m);
  t.notRegex(out, /always gives the same answer/);
});
