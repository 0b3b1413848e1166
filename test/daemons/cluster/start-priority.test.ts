// Tests the real-time priorities of the daemons: each has the lowest one while it starts.

import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keepOutput } from '@koi/lib/base/kept-logs.fixture';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import { readScheduling } from '@koi/lib/daemon/scheduling';
import test from 'ava';
import { builtPrograms } from './built-programs.ts';
import { clusterFile } from './cluster-file.ts';
import { defaultTimes } from './cluster-options.ts';
import { isRealTimeAllowed, realTimeOf } from './daemon-settings.ts';
import { freePorts } from './free-port.ts';
import { TestCluster } from './test-cluster.ts';

const [command = '', ...parameters] = realTimeOf('elector');
const missing = isRealTimeAllowed ? undefined : (missingRoot() ?? 'real-time priorities');
const withRealTime = skipIfMissing(test.serial, missing);

const priorityOf = (id: number) => readScheduling(id)?.priority;

withRealTime(
  'koi-elector gets a higher priority than koi-runner only when it serves',
  async (t) => {
    t.deepEqual([command, ...parameters], realTimeOf('runner'));
    const directory = mkdtempSync(join(tmpdir(), 'koi-start-'));
    const [port = 0] = await freePorts(1);
    const file = join(directory, 'koi.yaml');
    const places = { directory, servicesDirectory: directory };
    const electors = [{ name: 'a', port, priority: 1 }];
    const own = {
      cluster: 'start',
      name: 'a',
      http: undefined,
      tls: undefined,
      times: defaultTimes,
    };
    writeFileSync(file, clusterFile({ ...own, ...places, electors }));
    const words = [...parameters, process.execPath, builtPrograms.elector, '--config', file];
    const elector = spawn(command, words);
    keepOutput('elector', elector);
    t.teardown(() => {
      elector.kill('SIGKILL');
      rmSync(directory, { recursive: true, force: true });
    });
    const seen = new Set<number | undefined>();
    await until(() => seen.add(priorityOf(elector.pid ?? 0)).has(4), {
      explain: () => [...seen].join(),
    });
    // chrt itself has a normal priority.
    seen.delete(0);
    t.deepEqual([...seen], [1, 4]);
  },
);

withRealTime('koi-runner and its stand-in start with the lowest priority', async (t) => {
  const cluster = await TestCluster.start();
  t.teardown(() => cluster.close());
  const host = cluster.host((await cluster.untilSettled()).master);
  t.is(priorityOf(host.processId('runner')), 2);
  host.signal('runner', 'SIGUSR2');
  const standIn = await until(
    () => /process (\d+) will keep the lease/.exec(host.lines('runner').join('\n'))?.[1],
    { every: 1 },
  );
  const untilHas = (id: number, priority: number) =>
    until(() => priorityOf(id) === priority, { what: `${id} has priority ${priority}`, every: 1 });
  await untilHas(Number(standIn), 1);
  await untilHas(Number(standIn), 2);
  await until(() => !host.runs('runner'));
  host.startDaemon('runner');
  await untilHas(host.processId('runner'), 1);
  await untilHas(host.processId('runner'), 2);
});
