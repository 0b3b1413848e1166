// Tests with real daemons that services are tried, added, corrected and removed on a running cluster, and that the
// service which was there before runs no script but its status meanwhile.
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Service, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import test from 'ava';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { serviceText, writeExecutable } from '../../programs/cli/trial-host.ts';
import { writeAgentFolder } from '../cluster/agent-folder.ts';
import { TestCluster } from '../cluster/test-cluster.ts';

let cluster: TestCluster;
let master = '';
let standby = '';
let settledLines = 0;

test.before('start', async () => {
  cluster = await TestCluster.start({ hosts: ['a', 'b'], web: false, times: { status: 500 } });
  master = (await cluster.untilSettled()).master;
  standby = cluster.others(master)[0] ?? '';
  settledLines = cluster.log().length;
});
test.after.always('remove', () => cluster.close());
test.afterEach.always('the first service is not disturbed', (t) => {
  const later = cluster.log().slice(settledLines);
  t.deepEqual(
    later.filter((line) => line.kind === 'end' && line.action !== 'status'),
    [],
  );
});

function fileOf(host: string, name: string): string {
  return join(dirname(cluster.socket(host, 'runner')), name);
}

/** Writes the service shop as one file, which notes its actions. */
function writeShop(host: string, start = ':'): void {
  const note = `[ "$1" = status ] || echo "$1" >>'${fileOf(host, 'actions')}'`;
  const text = `#!/bin/sh\n${note}\nif [ "$1" = start ]; then ${start}; fi\n`;
  writeExecutable(fileOf(host, 'services/30-shop'), text);
}

function untilShop(what: string, host: string, onProbation: boolean | undefined) {
  return cluster.until(what, ({ runners }) => {
    const services = runners.find(({ name }) => name === host)?.services;
    return services?.find(({ name }) => name === 'shop')?.onProbation === onProbation;
  });
}

test.serial('a service that is not live yet is tried without maintenance', async (t) => {
  const memory = fileOf(master, 'shop-memory');
  mkdirSync(memory);
  const draft = fileOf(master, '30-shop.new');
  writeExecutable(draft, serviceText(memory));
  const tryIt = (path: string) =>
    koiAdmin(['--config', fileOf(master, 'runner.yaml'), 'try', path, '--only-here']);
  const { exit, out, err } = await tryIt(draft);
  t.is(exit, 0, out + err);
  t.regex(out, /^ {2}promote/m);
  const namesake = fileOf(master, 'store');
  writeExecutable(namesake, `#!/bin/sh\ntouch '${fileOf(master, 'touched')}'\n`);
  t.regex((await tryIt(namesake)).err, /a trial would interfere with the service store/);
  t.false(existsSync(fileOf(master, 'touched')));
});

test.serial('a new service that fails on all hosts is reported with its output', async (t) => {
  for (const host of [master, standby]) writeShop(host, 'echo no such port; exit 1');
  const view = await cluster.until('both have failed', ({ runners, warnings }) => {
    return runners.every(({ failures }) => failures.length > 0) && warnings.length > 0;
  });
  for (const { failures } of view.runners)
    t.like(failures, [{ service: 'shop', action: 'start', output: 'no such port' }]);
  t.regex(view.warnings.join('\n'), new RegExp(`shop has never worked on ${standby}`));
  t.is(view.master, master);
});

test.serial('the corrected service starts, and its probation ends on both hosts', async (t) => {
  for (const host of [master, standby]) writeShop(host);
  await untilShop('it works on the master', master, false);
  const { warnings } = await untilShop('it works on the standby', standby, false);
  t.deepEqual(warnings, []);
});

test.serial(
  'a removed service is demoted and stopped, and a host that keeps it is named',
  async (t) => {
    writeFileSync(fileOf(master, 'actions'), '');
    rmSync(fileOf(master, 'services/30-shop'));
    const { warnings } = await untilShop('it has left', master, undefined);
    t.is(readFileSync(fileOf(master, 'actions'), 'utf8'), 'demote\nstop\n');
    t.regex(warnings.join('\n'), /: the master lacks shop\. /);
  },
);

test.serial('a reloaded runner.differs ends that warning', async (t) => {
  cluster.changeRunnerFile(standby, (text) =>
    text.replace('"runner": {', '$& "differs": ["shop"],'),
  );
  cluster.host(standby).signal('runner', 'SIGHUP');
  await t.notThrowsAsync(cluster.until('no warning', ({ warnings }) => warnings.length === 0));
});

test.serial(
  'koi-deadman demotes a changed service with the settings that it runs with',
  async (t) => {
    const [drafts, demoted] = [fileOf(master, 'drafts'), fileOf(master, 'demoted')];
    const live = fileOf(master, 'services/50-command');
    mkdirSync(drafts);
    writeAgentFolder(drafts, 'command', { command: ['sleep', '601'] });
    // The agent's own scripts need root, for their record in /run.
    for (const action of ['start', 'promote', 'status', 'stop'])
      writeExecutable(join(drafts, '50-command', action), '#!/bin/sh\n');
    const demote = `#!/bin/sh\n[ -e "$KOI_AGENT/demote" ] && echo $KOI_SET_COMMAND >'${demoted}'\n`;
    writeExecutable(join(drafts, '50-command/demote'), demote);
    renameSync(join(drafts, '50-command'), live);
    const untilCommand = (what: string, holds: (service: Service) => boolean) =>
      cluster.until(what, ({ runners }) =>
        runners.some(({ services }) =>
          services.some((one) => one.name === 'command' && holds(one)),
        ),
      );
    await untilCommand('it is promoted', ({ state }) => state === ServiceState.PROMOTED);
    writeAgentFolder(drafts, 'command', { command: ['sleep', '602'] });
    renameSync(join(drafts, '50-command/koi-service.yaml'), join(live, 'koi-service.yaml'));
    await untilCommand(
      'a restart is pending',
      ({ pendingRestart }) => pendingRestart === 'command',
    );
    cluster.host(master).signal('runner', 'SIGKILL');
    await cluster.untilSettled(standby);
    t.is(readFileSync(demoted, 'utf8'), 'sleep 601\n');
    // This failover is meant.
    settledLines = Number.POSITIVE_INFINITY;
  },
);
