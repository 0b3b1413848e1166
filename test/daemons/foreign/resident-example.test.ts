// Tests the resident agent in examples/website in a real cluster. It is installed by the commands of the manual. All
// hosts use one port, so a promotion fails if the old master still serves.
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text as readAll } from 'node:stream/consumers';
import { CheckResult, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { ROOT } from '../../../packaging/bundles.ts';
import { koiAdmin } from '../../programs/cli/koi-admin.ts';
import { TrialHost, writeExecutable } from '../../programs/cli/trial-host.ts';
import { MarkedPage } from '../../static/man/marked-page.ts';
import { whoAnswers } from '../cluster/cluster-ports.ts';
import { freePorts } from '../cluster/free-port.ts';
import { TestCluster } from '../cluster/test-cluster.ts';
import { missingPythonGrpc } from './python-grpc.ts';

const PAGE = new MarkedPage('guides/writing-an-agent.md');

function install(services: string, page: string, port: number): void {
  const commands = PAGE.block('generate')
    .replaceAll('/etc/koi', dirname(services))
    .replaceAll(/\/usr\/share\/(doc\/)?koi\//g, `${ROOT}/`);
  execFileSync('sh', ['-euc', commands]);
  // The file that add-service would write.
  const settings = PAGE.line('service')
    .replace('koi-setup add-service ', 'agent=')
    .replaceAll(' ', '\n')
    .replaceAll('=', ': ');
  const own = settings.replace('/var/www/index.html', page).replace('8080', `${port}`);
  // No regular status comes within a wait of this test.
  const text = `${own}\naddress: 127.0.0.1\nstatus: { every: 10m }\n`;
  writeExecutable(join(services, '50-website/koi-service.yaml'), text, 0o644);
}

const withPython = skipIfMissing(test.serial, missingPythonGrpc());

withPython('the example passes its trial', async (t) => {
  const { folder, config } = new TrialHost(t);
  const [port = 0] = await freePorts(1);
  // Any file that the user nobody can read will do.
  install(join(folder, 'services'), '/etc/os-release', port);
  const { exit, out, err } = await koiAdmin(['--config', config, 'try', 'website', '--only-here']);
  t.is(exit, 0, out + err);
});

withPython('the example goes through a switchover, lost leases and a failover', async (t) => {
  const pages = mkdtempSync(join(tmpdir(), 'koi-pages-'));
  t.teardown(() => rmSync(pages, { recursive: true }));
  // The agent reads them as nobody.
  chmodSync(pages, 0o755);
  const writePage = (host: string) => writeFileSync(join(pages, host), host);
  const [port = 0] = await freePorts(1);
  const cluster = await TestCluster.start({
    web: false,
    wires: true,
    addServices(host, services) {
      writePage(host);
      install(services, join(pages, host), port);
    },
  });
  t.teardown(() => cluster.close());
  const admin = (...words: readonly string[]) =>
    koiAdmin(['--config', join(cluster.servicesOf('a'), '../elector.yaml'), ...words]);
  const untilServed = async (old: string) => {
    const { master } = await cluster.until(`another host than ${old} serves`, (view) => {
      const services = view.runners.find(({ name }) => name === view.master)?.services ?? [];
      const website = services.find(({ name }) => name === 'website');
      return view.master !== old && website?.state === ServiceState.PROMOTED;
    });
    t.is(await whoAnswers(port), master);
    return master;
  };
  const untilCheck = (host: string, wanted: CheckResult) =>
    cluster.until(`the check of ${host} changes`, ({ runners }) => {
      const services = runners.find(({ name }) => name === host)?.services ?? [];
      return services.some(({ checks }) => checks.some(({ result }) => result === wanted));
    });

  await cluster.untilSettled();
  const first = await untilServed('');
  const [standby = ''] = cluster.others(first);

  t.log('the agent asks for a status when its page goes, and when it returns');
  rmSync(join(pages, standby));
  await untilCheck(standby, CheckResult.FAILED);
  t.regex((await admin('why')).out, /website: check page has failed .*: cannot read \S+: No such/);
  writePage(standby);
  await untilCheck(standby, CheckResult.PASSED);

  t.log('a switchover from a master whose agent is gone');
  const agents = join(cluster.servicesOf(first), '../agents');
  renameSync(agents, `${agents}.away`);
  await admin('reconfigure', first);
  await cluster.until(`${first} misses its agent`, ({ runners }) =>
    runners.some(({ services }) => services.some(({ failure }) => failure.includes('local/'))),
  );
  t.is(await whoAnswers(port), first);
  const { exit, err } = await admin('promote', standby, '--wait');
  t.is(exit, 0, err);
  t.is(await untilServed(first), standby);
  renameSync(`${agents}.away`, agents);
  await admin('reconfigure', first);

  t.log('an open connection gets no page from a host that was demoted');
  await cluster.untilSettled();
  const early = connect(port, '127.0.0.1');
  t.is(await whoAnswers(port), standby);
  t.is((await admin('promote', first, '--wait')).exit, 0);
  t.regex(await readAll(early.end('GET / HTTP/1.0\r\n\r\n')), /^HTTP\S+ 503 /);

  t.log('a lost lease');
  await cluster.untilSettled();
  cluster.cut(first);
  const third = await untilServed(first);
  cluster.mend(first);

  t.log('a lost lease without koi-runner');
  await cluster.untilSettled();
  cluster.host(third).signal('runner', 'SIGKILL');
  const fourth = await untilServed(third);
  cluster.host(third).startDaemon('runner');

  t.log('a failover');
  const { runners, warnings } = await cluster.untilSettled();
  t.notRegex(warnings.join(), /agent-files/);
  t.deepEqual(
    runners.flatMap(({ failures }) => failures.filter(({ service }) => service !== '')),
    [],
  );
  cluster.host(fourth).kill();
  await untilServed(fourth);
  t.deepEqual(cluster.faults(), []);
});
