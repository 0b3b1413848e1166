// The executor on real processes. Its ssh runs the commands on this machine, after a banner and a greeting.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { until } from '@koi/lib/base/until.fixture';
import { VERSION } from '@koi/lib/base/version';
import { describeFailure, type Failure } from '@koi/lib/terminal/command-failure';
import test, { type ExecutionContext } from 'ava';
import * as v from 'valibot';
import { act } from '../../../services/setup/src/hosts/host-interpreter.ts';
import { answerTo, type Request } from '../../../services/setup/src/hosts/host-request.ts';
import { ask, overSsh, words } from '../../../services/setup/src/hosts/shell-host.ts';
import { SSH } from '../../../services/setup/src/hosts/ssh-executor.ts';
import { builtPrograms } from '../../daemons/cluster/built-programs.ts';
import { HostDirectory } from './host-directory.ts';

const PROGRAMS = {
  ssh: `#!/bin/sh
echo 'Authorized use only' >&2
while [ "$1" = -o ]; do shift 2; done
case $1 in
  *@closed) printf 'Permission denied (publickey).\\r\\n' >&2; exit 255 ;;
  *@dead) exec flock HERE/alive sleep 100 ;;
  *@asking) printf 'Passphrase: ' >/dev/tty && read -r _ </dev/tty || exit 255 ;;
esac
printf 'Welcome\\n{ops} '
exec sh -c "$(printf %s "$2" | sed 's|/run/koi-|HERE/|')"
`,
  'koi-setup': `#!/bin/sh
cd HERE
[ "$1" != shell ] || exec sh -c "$2"
KOI_CONFIG=HERE/koi.yaml exec ${process.execPath} ${builtPrograms.setup} "$@"
`,
  'koi-admin': `#!/bin/sh\nKOI_CONFIG=HERE/koi.yaml exec ${process.execPath} ${builtPrograms.admin} "$@"\n`,
};

const hostNamed = (name: string) => overSsh(name, name, 'root');
const host = hostNamed('a');

/** A hidden command that does what a script says. */
function shell(script: string, more: Partial<Request> = {}): Request {
  return { host, command: ['shell', script], ...more };
}

function hosts(t: ExecutionContext) {
  const place = new HostDirectory(t);
  place.write('bin', PROGRAMS);
  const { PATH } = process.env;
  process.env['PATH'] = `${place.folder}/bin:${PATH}`;
  t.teardown(() => Object.assign(process.env, { PATH }));
  const path = (name: string) => join(place.folder, name);
  return {
    place,
    path,
    untilExists: (name: string) => until(() => existsSync(path(name))),
    /** The processes that have to end hold a lock on this file. */
    haveEnded: () =>
      existsSync(path('alive')) &&
      spawnSync('flock', ['-w', '10', path('alive'), 'true']).status === 0,
  };
}

async function failureOf(t: ExecutionContext, request: Request): Promise<string> {
  const failure = await t.throwsAsync<Failure>(
    answerTo(SSH, request, v.object({ port: v.number() })),
  );
  return describeFailure(failure, 'koi');
}

test.serial('answers, pipes and errors lack what a login prints', async (t) => {
  hosts(t);
  t.like(await ask(host, 'echo {}; echo no >&2; exit 3'), { code: 3, out: '{}\n', errors: 'no' });
  t.like(await SSH.pipe(shell("printf 'a\\000b'"), shell('cat')), { out: 'a\0b', errors: '' });
  t.like(await SSH.pipe(shell('cat', { input: 'order' }), shell('cat')), { out: 'order' });
  t.like(await SSH.pipe(shell('exit 4'), shell('cat')), { code: 4 });
  t.like(await ask(hostNamed('closed'), 'true'), {
    code: 255,
    errors: 'Permission denied (publickey).',
  });
});

test.serial('a failure keeps its hints, and a wrong answer is named but not quoted', async (t) => {
  const { place } = hosts(t);
  t.is(
    await failureOf(t, { host, command: ['reload-config', 'db'] }),
    'koi: error: on a: this host has no database service named db\n' +
      'koi: hint: run `koi-setup copy-services` to install it\n',
  );
  const unsure = JSON.stringify({ error: 'no answer', hints: [], effect: 'unknown' });
  t.like(await SSH.request(shell(`echo '${unsure}' >&2; exit 3`)), { effect: 'unknown' });
  const failure = JSON.stringify({ error: 'b has failed', hints: [] });
  const restart = `#!/bin/sh\nprintf '%s\\n' 'stopping b' 'starting b' '${failure}' >&2; exit 1`;
  place.write('bin', { 'koi-admin': restart });
  t.like(await SSH.order(host, { kind: 'restart-all' }), { errors: 'b has failed' });
  t.regex((await SSH.request(shell('koi-setup reload-config db 2>&1'))).out, /^\{"error":/m);
  t.is(
    await failureOf(t, shell(`echo '{"port":"secret"}'`)),
    'koi: error: the answer of a is not valid: port: expected number\n',
  );
  t.is(
    await failureOf(t, shell('echo secret')),
    'koi: error: the answer of a is not complete JSON\n',
  );
});

test.serial('a host that lacks a command or a step has an earlier release', async (t) => {
  hosts(t);
  for (const request of [
    { host, command: ['later-command'] },
    { host, command: ['restore-files-step'], body: { step: 'later-step' } },
  ])
    t.regex(await failureOf(t, request), /a has an earlier release of koi/);
});

test.serial("a host's facts have the version of its koi", async (t) => {
  hosts(t);
  t.like(await SSH.facts(host), { version: VERSION });
});

test.serial('an empty parcel is no equal configuration', async (t) => {
  hosts(t);
  const compare = (...options: readonly string[]) =>
    SSH.pipe(shell('echo null'), { host, command: ['compare-config', ...options] });
  t.like(await compare(), { errors: 'the primary does not have this service' });
  t.like(await compare('--new'), { out: '{}\n' });
});

test.serial('the check of staged services passes on warnings and mistakes', async (t) => {
  const { place, path } = hosts(t);
  const check = async () =>
    JSON.stringify(
      await act(SSH, { kind: 'check-services', host, stage: path('stage'), agents: undefined }),
    );
  place.write('.', {
    'koi.yaml':
      'cluster: shop\nname: a\ntls: insecure\nelectors: [{ name: a, address: "127.0.0.1:1" }]\n',
    'stage/web/start': '#!/bin/sh\n',
  });
  t.regex(await check(), /"done","notes":\["warning: /);
  place.write('stage', { 'db/koi-service.yaml': 'agent: nonsense\n' });
  t.regex(await check(), /"failed".*"errors":"[^"]*koi-service\.yaml:1:/);
});

test.serial('the limit ends all processes of a step on its host, and frees the lock', async (t) => {
  const { haveEnded } = hosts(t);
  // No signal from this side could find or end that process.
  const stubborn = "trap '' TERM; (flock alive sleep 100 &); sleep 100 | cat";
  const said = await SSH.pipe(shell('sleep 100'), shell(stubborn, { locks: true, limit: 2_000 }));
  t.is(said.errors, 'no answer in time: the command was stopped after 2 s');
  t.true(haveEnded());
  t.like(await SSH.request(shell('true', { locks: true, limit: 20_000 })), { code: 0 });
});

test.serial('the limit ends the ssh to a host that is dead', async (t) => {
  const { haveEnded } = hosts(t);
  const said = await SSH.request(shell('true', { host: hostNamed('dead'), limit: 100 }));
  t.regex(said.errors, /no answer in time/);
  t.true(haveEnded());
});

const UNTIL_TOLD =
  'touch begun; for _ in $(seq 600); do [ ! -e go ] || exec touch done; sleep 0.1; done';

test.serial('a step waits for the one before, but not for the other end of its pipe', async (t) => {
  const { place, untilExists } = hosts(t);
  const locked = (script: string, limit = 60_000) => shell(script, { locks: true, limit });
  const first = SSH.request(locked(UNTIL_TOLD));
  await untilExists('begun');
  t.regex((await SSH.request(locked('true', 500))).errors, /no answer in time/);
  const second = SSH.pipe(locked('head -c 900000 /dev/zero'), locked('test -e done && wc -c'));
  place.write('.', { go: '' });
  t.like(await Promise.all([first, second]), [{ code: 0 }, { out: '900000\n' }]);
});

const ONE_STEP = join(import.meta.dirname, 'one-step.ts');

test.serial('Ctrl-C says how to continue, and does not cut an installation', async (t) => {
  const { place, untilExists } = hosts(t);
  const request = JSON.stringify(shell(UNTIL_TOLD, { limit: 'uncut' }));
  const command = spawn(process.execPath, [ONE_STEP, request], { detached: true });
  await untilExists('begun');
  process.kill(-Number(command.pid), 'SIGINT');
  const [errors, [, signal]] = await Promise.all([text(command.stderr), once(command, 'exit')]);
  t.is(signal, 'SIGINT');
  t.regex(
    errors,
    /interrupted at this step: works\n.*maintenance is on\n.*run the same command again/,
  );
  place.write('.', { go: '' });
  await untilExists('done');
});

test.serial('ssh can ask on the terminal, and a step outlasts the signal of a closed one', (t) => {
  hosts(t);
  const request = shell('kill -s HUP 0; echo served', { host: hostNamed('asking'), limit: 'none' });
  const line = `exec ${words(process.execPath, ONE_STEP, JSON.stringify(request))}`;
  const { stdout } = spawnSync('script', ['-qec', line, '/dev/null'], {
    input: 'word\n',
    encoding: 'utf8',
    timeout: 60_000,
  });
  t.regex(stdout, /Passphrase: +served/);
});
