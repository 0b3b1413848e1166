// Tests which commands count as starting a container, which arguments of podman are safe, and what the agent `command`
// does about that. No container runs here: test/booted/containers-page.test.ts has real ones.

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import test, { type ExecutionContext } from 'ava';
import { ROOT, TrialService } from './trial-service.ts';

function shell(script: string, words: readonly string[]): string {
  const files = ['command/basics', 'command/container-engines', 'systemd-unit/podman-arguments'];
  const sources = files.map((file) => `. "$KOI_AGENT/../${file}"`).join('\n');
  const env = { KOI_AGENT: join(ROOT, 'agents/command') };
  return execFileSync('/bin/sh', ['-c', `${sources}\n${script}`, 'sh', ...words], {
    env,
    encoding: 'utf8',
  });
}

const ENGINES: Readonly<Record<string, string>> = {
  'podman run --rm web': 'podman run',
  '/usr/bin/podman\n--log-level\ninfo\ncontainer\nrun\nweb': 'podman run',
  'podman run --cgroups=split web': 'podman run',
  'podman kube play web.yaml': 'podman kube play',
  'podman pod start web': 'podman pod start',
  'docker start -a web': 'docker start',
  'docker exec web worker': 'docker exec',
  'docker compose -f /srv/web.yaml up': 'docker compose up',
  'docker-compose up': 'docker-compose up',
  'podman-compose up': 'podman-compose up',
  'nerdctl run web': 'nerdctl run',
  'ctr -n web task start web': 'ctr start',
  'lxc launch debian web': 'lxc launch',
  'lxc-start -F -n web': 'lxc-start',
  'incus start web': 'incus start',
  'systemd-nspawn -bD /srv/web': 'systemd-nspawn',
  'sh -c cd /srv && exec docker compose up': 'docker compose up',
  'bash -ec docker rm -f web;docker run web': 'docker run',
  'sh -c "\'/usr/bin/docker\' run web"': 'docker run',
  'sh -c id=$(podman run -d web); sleep infinity': 'podman run',
  'sh -c true; HOME=/srv/web podman run web': 'podman run',
  'env A=b sudo -u podman podman run web': 'podman run',
  'timeout 1h nice -n 5 docker run web': 'docker run',
  'gateway --port 8080': '',
  'gateway --runtime docker run': '',
  'sudo -u docker gateway run': '',
  'env ENGINE=/usr/bin/docker gateway start': '',
  '/opt/docker/gateway run': '',
  'docker logs -f run': '',
  'sh -c docker ps; gateway run': '',
  'pg_ctl start': '',
  'systemd-nspawn --keep-unit -b': '',
  'sh -c /usr/bin/doc* run docker': '',
};

test('an engine is found behind shells and wrappers, but not in the arguments of other programs', (t) => {
  const lines = Object.keys(ENGINES);
  const found = shell('for line; do find_engine "$line"; say "$engine"; done', lines).split('\n');
  t.deepEqual(Object.fromEntries(lines.map((line, index) => [line, found[index]])), ENGINES);
});

function judge(words: readonly string[]) {
  const script = 'judge_podman "$@"; printf "%s|" "$image" "$pull" "$globals" "$fault"';
  const [image, pull, globals, fault = ''] = shell(script, words).split('|');
  return { image, pull, globals, fault };
}

const SAFE = 'run --name web --cidfile=/run/web.cid --replace --rm --cgroups=split -d';

test('the image is found among options with and without values', (t) => {
  for (const words of [
    ['web:1'],
    [
      '--publish',
      '80:80',
      '--read-only',
      'web:1',
      'serve',
      '--cgroups=enabled',
      '--restart=always',
    ],
    ['--env', 'A=two words', '--health-cmd', 'a || b', '--init', 'web:1'],
    ['-it', '-p80:80', '-e', 'A', '-dp', '80:80', 'web:1'],
    ['--restart', 'no', '--label', 'io.containers.autoupdate=disabled', '--', 'web:1'],
  ]) {
    const wanted = { image: 'web:1', pull: 'missing', globals: '', fault: '' };
    t.deepEqual(judge([...SAFE.split(' '), ...words]), wanted, words.join(' '));
  }
  t.like(judge(`--root /srv container ${SAFE} --pull newer web:1`.split(' ')), {
    pull: 'newer',
    globals: '\n--root\n/srv',
  });
  t.like(judge([...SAFE.split(' '), '--env']), { image: '' });
});

for (const [line, fault] of [
  ['run web', /has --cgroups=enabled/],
  ['run --cgroups=no-conmon web', /has --cgroups=no-conmon/],
  [`${SAFE} --cgroups disabled web`, /has --cgroups=disabled/],
  ['run web --cgroups=split', /has --cgroups=enabled/],
  [`${SAFE} --pod-id-file /run/web.pod-id web`, /is in a pod/],
  [`${SAFE} --pod=web web`, /is in a pod/],
  [`${SAFE} --restart always web`, /restart policy/],
  [`${SAFE} --health-on-failure restart web`, /health check/],
  [`${SAFE} --label io.containers.autoupdate=registry web`, /auto-update/],
  [`${SAFE} -l io.containers.autoupdate=local web`, /auto-update/],
  [`--url=unix:///run/web.sock ${SAFE} web`, /podman's service.*remove --url$/],
  ['run --cgroups=split --name web web', /add --replace/],
] as const) {
  test(`podman ${line} is unsafe`, (t) => {
    t.regex(judge(line.split(' ')).fault, fault);
  });
}

/** The agent keeps its state in /run. */
const asRoot = skipIfMissing(test, missingRoot());

/** A service in whose directory `./docker` is a program that only waits, and `./hidden` a script that runs it. */
function open(t: ExecutionContext, command: readonly string[], when = 'master'): TrialService {
  const settings = { command, when, 'stop-signal': 'TERM' };
  const service = new TrialService({ agent: 'command', settings });
  for (const [name, line] of Object.entries({ docker: 'sleep 1000', hidden: './docker run web' }))
    writeFileSync(join(service.folder, 'service', name), `#!/bin/sh\n${line}\n:`, { mode: 0o755 });
  t.teardown(() => {
    service.run('stop', { KOI_TIME: '1000' });
    service.remove();
  });
  return service;
}

/** The exit code of a status on the master, and its checks. */
function statusOf(service: TrialService): string {
  const file = join(service.tell, 'health');
  writeFileSync(file, '');
  return `${service.runPromoted('status').code} ${readFileSync(file, 'utf8')}`;
}

const WARNING =
  /^90 check container-under-control warning 0 the command runs `docker run`.*two hosts/;

asRoot(
  'a new command with a container is refused, and an existing one runs with a warning',
  (t) => {
    const service = open(t, ['env', './docker', 'run', 'web']);
    const { code, said } = service.run('dry-run');
    t.is(code, 1);
    t.regex(said, /^the command runs `docker run`.*guides\/containers\.md/);
    t.is(service.run('start').code, 0);
    t.is(service.runPromoted('promote').code, 0);
    t.regex(statusOf(service), WARNING);
  },
);

asRoot('an engine that a script hides is seen while it runs', async (t) => {
  const service = open(t, ['./hidden']);
  t.is(service.run('dry-run').code, 0);
  t.is(service.runPromoted('promote').code, 0);
  await until(() => WARNING.test(statusOf(service)), {
    every: 50,
    explain: () => statusOf(service),
  });
});

asRoot('a container on every host is no second master', (t) => {
  const service = open(t, ['./docker', 'run', 'web'], 'always');
  t.is(service.run('dry-run').code, 0);
  t.is(service.run('start').code, 0);
  t.is(statusOf(service), '90 ');
});
