// Tests the guide to containers by typing its commands on Debian 13, with a container that ignores SIGTERM.

import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import test, { type ExecutionContext } from 'ava';
import { MarkedPage } from '../static/man/marked-page.ts';
import { missingForGuests } from './guest-base.ts';
import { permitContainers, saveWebImage, writing } from './podman-guests.ts';
import { trialPackage } from './trial-package.ts';
import { otherThan, PAIR, Workstation } from './workstation.ts';

const here = skipIfMissing(test.serial, missingForGuests(), missingProgram('busybox'));
const page = new MarkedPage('guides/containers.md', PAIR);
const QUADLETS = '/etc/containers/systemd';
const UNITS = '/etc/systemd/system';
const FORWARDS_PORT = 'nft list ruleset | grep 8080';
let desk: Workstation;

test.before('install', async (t) => {
  t.timeout(900_000);
  desk = await Workstation.open(trialPackage(), ['a', 'b', 'c'], ['podman', 'nftables'], 'trixie');
  await Promise.all(
    page.lines('install').map(async ({ host, line }) => {
      await permitContainers(desk.guests, host);
      await desk.host(host).type(line);
    }),
  );
  const [image] = await Promise.all([saveWebImage(desk.guests, 'a'), desk.install()]);
  await desk.typeOnPair(`cp ${image} .`);
  await desk.typeLines(page.lines('image'));
});
test.after.always('remove', async () => await desk?.guests.close());

async function hasContainer(host: string): Promise<boolean> {
  return (await desk.host(host).attempt('pidof httpd')).code === 0;
}

async function untilSucceeds(host: string, line: string): Promise<void> {
  await desk.host(host).untilSucceeds(line, 500);
}

async function untilServes(host: string): Promise<void> {
  const port = `${desk.guests.network.addressOf(host)}/8080`;
  const ask = `exec 3<>/dev/tcp/${port} && printf "GET / HTTP/1.0\\r\\n\\r\\n" >&3 && grep served <&3`;
  await untilSucceeds('c', `timeout 5 bash -c '${ask}'`);
}

/** Runs a script of the agent on a, without koi-runner. Returns its output, its checks and its named cgroups. */
async function runAgent(script: string, unit: string): Promise<string> {
  const agent = '/usr/share/koi/agents/systemd-unit';
  const variables = `KOI_AGENT=${agent} KOI_SET_UNIT=${unit}.service KOI_SERVICE=${unit} KOI_TIME=120000`;
  return await desk.host('a').type(`tell=$(mktemp -d) && touch $tell/health $tell/cgroups
    ${variables} KOI_TELL=$tell ${agent}/${script} 2>&1; echo "ended with $?"; cat $tell/*`);
}

/** Starts a stop on a, for which the container takes long. */
async function beginStop(unit: string): Promise<void> {
  await desk.host('a').type(`systemctl stop --no-block ${unit}`);
  await untilSucceeds('a', 'podman ps --all | grep Stopping');
}

/** Kills a unit on a together with its commands for the stop, as koi does if the demotion is late. */
async function killWithPodman(unit: string): Promise<void> {
  await desk.host('a').type(`for _ in $(seq 500); do
    echo 1 >/sys/fs/cgroup/system.slice/${unit}.service/cgroup.kill || break; sleep 0.01; done`);
}

here('a container outlives a killed podman run, so add-service refuses that command', async (t) => {
  t.timeout(600_000);
  await desk
    .host('a')
    .type('setsid podman run --rm --name left localhost/web:1 &>/dev/null & echo $! >client');
  await untilSucceeds('a', 'pidof httpd');
  await desk.host('a').type('kill -KILL -- -$(cat client)');
  await untilSucceeds('a', '! pidof podman');
  t.true(await hasContainer('a'));
  await desk.host('a').type('podman rm --force --time 0 left');
  const { code, err } = await desk.attempt(
    `koi-setup add-service command command='[env, podman, run, localhost/web:1]'`,
  );
  t.not(code, 0);
  t.regex(err, /the command runs `podman run`, whose container keeps running when koi kills it/);
});

here('each unsafe unit is refused by name', async (t) => {
  t.timeout(600_000);
  const quadlet = (lines: string) => `${page.block('quadlet')}${lines}`;
  const unit = (line: string) => `[Service]\nExecStart=${line}`;
  const cases = [
    [
      'boots.container',
      quadlet('[Install]\nWantedBy=multi-user.target'),
      /each boot.*boots\.container/,
    ],
    ['mode.container', quadlet('CgroupsMode=no-conmon'), /has --cgroups=no-conmon/],
    ['args.container', quadlet('PodmanArgs=--cgroups enabled'), /has --cgroups=enabled/],
    ['updated.container', quadlet('AutoUpdate=local'), /remove AutoUpdate=/],
    ['rootless.container', quadlet('[Service]\nUser=nobody'), /is rootless/],
    ['member.container', quadlet('Pod=all.pod'), /is in a pod/],
    ['all.pod', '[Pod]\nServiceName=all', /runs `podman pod start`/],
    ['played.kube', '[Kube]\nYaml=/srv/web.yaml', /runs `podman kube play`/],
    [
      'absent.container',
      quadlet('Image=localhost/web:2\nEnvironment="A=b c"'),
      /podman pull localhost\/web:2/,
    ],
    ['docker.service', unit('/usr/bin/docker compose up'), /runs `docker compose up`/],
    ['shell.service', unit('sh -c "exec podman run --cgroups=split web"'), /hides `podman run`/],
    ['plain.service', unit('podman run --cgroups=split web'), /add Delegate=yes/],
  ] as const;
  const pathOf = (file: string) => `${file.endsWith('.service') ? UNITS : QUADLETS}/${file}`;
  const files = cases.map(([file, text]) => writing(pathOf(file), text));
  await desk.host('a').type(`${files.join('')}systemctl daemon-reload`);
  for (const [file, , sentence] of cases) {
    const said = await runAgent('dry-run', file.replace(/\..*/, ''));
    t.regex(said, sentence);
    t.regex(said, /ended with 1$/m);
  }
  await desk.host('a').type(`rm ${cases.map(([file]) => pathOf(file)).join(' ')}`);
});

here('koi sees where a container really runs', async (t) => {
  t.timeout(600_000);
  const script = writing('/root/hidden', 'exec podman run --rm --name hidden localhost/web:1');
  const hidden = writing(`${UNITS}/hidden.service`, '[Service]\nExecStart=sh /root/hidden');
  const own = writing(`${UNITS}/own.service`, page.block('unit'));
  await desk
    .host('a')
    .type(`${script}${hidden}${own}systemctl daemon-reload && systemctl start hidden own`);
  await untilSucceeds('a', '[ $(pgrep -c httpd) = 2 ]');
  const said = await runAgent('status', 'hidden');
  t.regex(said, /ended with 90$/m);
  t.regex(
    said,
    /^check container-under-control warning .* runs outside of the unit, in \/machine\.slice\//m,
  );
  t.regex(said, /^\/machine\.slice\/libpod-/m, 'a kill takes that cgroup too');
  t.regex(await runAgent('status', 'own'), /^check container-under-control passed/m);
  await desk.host('a').type('podman rm --force --time 0 hidden web && systemctl stop hidden own');
});

here('a container starts again after podman was killed while it stopped it', async (t) => {
  t.timeout(600_000);
  const quadlet = writing(`${QUADLETS}/killed.container`, `${page.block('quadlet')}StopTimeout=60`);
  await desk.host('a').type(`${quadlet}systemctl daemon-reload && systemctl start killed`);
  await beginStop('killed');
  await killWithPodman('killed');
  t.regex(await runAgent('promote', 'killed'), /ended with 0$/m);
  await untilServes('a');
  await desk.host('a').type('podman kill systemd-killed');
  t.regex(await runAgent('stop', 'killed'), /ended with 0$/m);
});

for (const [moment, lines, prepare] of [
  ['ran', '', async () => undefined],
  ['was stopping', '[Service]\nExecStopPost=true', beginStop],
] as const) {
  here(
    `no port stays forwarded after podman was killed while its container ${moment}`,
    async (t) => {
      t.timeout(600_000);
      const unit = moment.replace(' ', '-');
      const text = `${page.block('quadlet')}StopTimeout=60\n${lines}`;
      await desk
        .host('a')
        .type(`${writing(`${QUADLETS}/${unit}.container`, text)}systemctl daemon-reload`);
      t.regex(await runAgent('promote', unit), /ended with 0$/m);
      t.regex(await runAgent('status', unit), /ended with 90$/m);
      await prepare(unit);
      await killWithPodman(unit);
      await desk.host('a').type(FORWARDS_PORT);
      t.regex(await runAgent('stop', unit), /ended with 0$/m);
      await untilSucceeds('a', `! ${FORWARDS_PORT}`);
    },
  );
}

here(
  'a container runs on the master alone, and a standby without its image is not READY',
  async (t) => {
    t.timeout(600_000);
    await desk.typeOnPair(writing(`${QUADLETS}/web.container`, page.block('quadlet')));
    await desk.typeLines(page.lines('add'));
    const master = await desk.untilReady();
    const other = otherThan(master);
    await untilServes(master);
    t.false(await hasContainer(other));
    await desk.host(other).type('podman rmi localhost/web:1');
    await untilSucceeds(other, "koi-admin why | grep -z 'BLOCKED.*podman pull localhost/web:1'");
    await desk.host(other).type(page.line('image'));
    t.is(await desk.untilReady(), master);
  },
);

/** Kills the master's koi-runner, and starts it again when its container has moved. Returns the unit's journal. */
async function failOverWithoutRunner(t: ExecutionContext, master: string): Promise<string> {
  const other = otherThan(master);
  const dropIn = '/run/systemd/system/koi-runner.service.d/dead.conf';
  const since = Date.now();
  await desk.host(master).type(`${writing(dropIn, '[Service]\nRestart=no')}systemctl daemon-reload
    systemctl kill --kill-whom=main --signal=KILL koi-runner`);
  await desk.guests.until(`${other} is master`, (cluster) => cluster.master === other);
  t.false(await hasContainer(master));
  await untilServes(other);
  await untilSucceeds(master, `! ${FORWARDS_PORT}`);
  await desk
    .host(master)
    .type(`rm ${dropIn} && systemctl daemon-reload && systemctl start koi-runner`);
  return await desk.host(master).journal('web', since);
}

here('with koi-runner dead, the container is gone before another host is master', async (t) => {
  t.timeout(600_000);
  await failOverWithoutRunner(t, await desk.untilReady());
});

here('a demotion that is so late that podman is killed leaves no container or port', async (t) => {
  t.timeout(600_000);
  const master = await desk.untilReady();
  const slow = '/usr/local/sbin/systemctl';
  const script = `#!/bin/sh
/usr/bin/systemctl "$@" || exit
[ "$KOI_ACTION" != demote ] || sleep 5`;
  await desk.host(master).type(`${writing(slow, script)}chmod +x ${slow}`);
  t.regex(await failOverWithoutRunner(t, master), /Main process exited, code=killed/);
  await desk.host(master).type(`rm ${slow}`);
});

here('a host that lost its power does not start the container at its boot', async (t) => {
  t.timeout(600_000);
  const { guests } = desk;
  const old = await desk.untilReady();
  const next = otherThan(old);
  await guests.cutPower(old);
  await untilServes(next);
  const since = Date.now();
  await guests.switchOn(old);
  t.is(await desk.untilReady(), next);
  t.notRegex(await desk.host(old).journal('web', since), /Starting/);
});

here('after a hand-back, systemd starts the container on the last master alone', async (t) => {
  t.timeout(600_000);
  const master = await desk.untilReady();
  await desk.type('koi-setup hand-back --yes');
  await untilServes(master);
  t.false(await hasContainer(otherThan(master)));
  t.is(await desk.host(master).property('web', 'WantedBy'), 'multi-user.target');
  t.is(await desk.host(otherThan(master)).property('web', 'WantedBy'), '');
});
