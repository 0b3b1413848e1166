// Tests that koi-runner serves the metrics of a host without a vote, and that koi names the host if it cannot.
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import test from 'ava';
import { freePorts } from '../cluster/free-port.ts';
import { writeServiceFolder } from '../cluster/service-folder.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { TestHost } from '../cluster/test-host.ts';

/** Starts the runner of the host d, which is not in the elector list. */
function startRunner(cluster: TestCluster, listen: string): void {
  const model = join(cluster.servicesOf('a'), '..');
  const directory = join(model, '../d');
  const [services = '', log = '', file = ''] = ['services', 'scripts.log', 'koi.yaml'].map((name) =>
    join(directory, name),
  );
  mkdirSync(services, { recursive: true });
  writeServiceFolder({
    host: 'd',
    directory: services,
    memory: join(directory, 'memory'),
    log,
    webPort: undefined,
  });
  const { elector: _, ...content } = JSON.parse(readFileSync(join(model, 'runner.yaml'), 'utf8'));
  const runner = {
    servicesDirectory: services,
    stateDirectory: join(directory, 'run'),
    socket: join(directory, 'runner.sock'),
    // No machine has this device.
    watchdog: 'identity:a missing one',
  };
  writeFileSync(file, JSON.stringify({ ...content, name: 'd', runner, http: { listen } }));
  const files = { electorFile: file, runnerFile: file, log };
  new TestHost({
    cluster: cluster.name,
    name: 'd',
    directory,
    programs: {},
    enter: [],
    ...files,
  }).startDaemon('runner');
}

test('a host without a vote has metrics as soon as its port is free', async (t) => {
  t.timeout(240_000);
  const times = { masterLease: 6_000 };
  const cluster = await TestCluster.start({
    hosts: ['a'],
    http: true,
    web: false,
    tls: false,
    times,
  });
  t.teardown(() => cluster.close());
  await cluster.untilSettled();
  const [port] = await freePorts(1);
  const squatter = createServer().listen(port, '127.0.0.1');
  t.teardown(() => void squatter.close());
  await once(squatter, 'listening');
  startRunner(cluster, `127.0.0.1:${port}`);
  const isNamed = (warning: string) =>
    /^Prometheus gets no answer from d: .*EADDRINUSE/.test(warning);
  await cluster.until('d is named', ({ warnings }) => warnings.some(isNamed));
  squatter.close();
  await cluster.until('d listens, and could take over', ({ warnings, runners }) => {
    return (
      !warnings.some(isNamed) &&
      runners.some(({ name, rejected }) => name === 'd' && rejected === '')
    );
  });
  const metricsOf = async (address: string) =>
    await (await fetch(`http://${address}/metrics`)).text();
  t.regex(await metricsOf(`127.0.0.1:${port}`), /^koi_master\{.*host="d"\} 0$/m);
  t.regex(
    await metricsOf(cluster.httpAddress('a')),
    /^koi_peer_heard\{.*peer="d",daemon="koi-runner"\} 1$/m,
  );
  await cluster.admin.of('a').promoteRunner({ runner: 'd' });
  await cluster.until('d is master', ({ runners }) => {
    return runners.some(
      ({ name, services }) => name === 'd' && services[0]?.state === ServiceState.PROMOTED,
    );
  });
  const metrics = await metricsOf(`127.0.0.1:${port}`);
  t.regex(metrics, /^koi_master\{.*host="d"\} 1$/m);
  t.regex(metrics, /^koi_service_state\{.*service="store",state="promoted"\} 1$/m);
  t.regex(metrics, /^koi_watchdog_state\{.*host="d",state="failed"\} 1$/m);
  t.is((await fetch(`http://127.0.0.1:${port}/primary`)).status, 404);
});
