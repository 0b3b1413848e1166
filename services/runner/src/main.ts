#!/usr/bin/env node
// koi-runner supervises the services of this host, reports to every elector, and carries out the leader's
// assignments. Start reading here: this file connects the core with the scripts, the links to electors and the
// socket, and ends them in order.
import '@koi/lib/daemon/uncaught-error';
import { LocalService } from '@koi/gen/koi/local/v1/local_service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { createChangeSignal } from '@koi/lib/base/change-signal';
import { hasVote } from '@koi/lib/config/config';
import { type DaemonContext, runDaemon, StartRefusal } from '@koi/lib/daemon/daemon';
import { DirectoryInUse, lockDirectory } from '@koi/lib/daemon/directory-lock';
import { openLocalSocket, SOCKET_CHECK_INTERVAL } from '@koi/lib/daemon/local-socket';
import { raisePriority } from '@koi/lib/daemon/scheduling';
import { EXIT_CONFIGURATION, EXIT_STOPPED } from '@koi/lib/daemon/signals';
import { throttledLog } from '@koi/lib/log/log-throttle';
import { createClock } from '@koi/lib/loop/clock';
import { createLagWatch, type LagWatch } from '@koi/lib/loop/loop-lag';
import { echoesTo, LinkTrials } from '@koi/lib/protocol/link-trials';
import { reconnectPolicyOf } from '@koi/lib/rpc/reconnect-policy';
import { RefusalLog } from '@koi/lib/server/refusal-log';
import { createServer } from '@koi/lib/server/server';
import { addStandardServices } from '@koi/lib/server/standard-services';
import { HostDatabases } from './core/service/host-databases.ts';
import { HostServices } from './core/service/host-services.ts';
import { connectToElectors } from './io/elector-connections.ts';
import { GroupLoads } from './io/group-loads.ts';
import { startWatchdog, type Watchdog } from './io/lost-lease/watchdog.ts';
import type { MetricsListener } from './io/metrics-listener.ts';
import { openRoleSocket } from './io/role-socket.ts';
import { createRunnerLocalService, describeRunner } from './io/runner-local-service.ts';
import { openServiceGroup, type ServiceGroup } from './io/service-group.ts';
import { manageServiceGroups } from './io/service-groups.ts';
import { standInPatience, startStandIn, takeStandInMark } from './io/stand-in.ts';

/** Starts the daemon, and returns the function that begins its shutdown. */
async function start(context: DaemonContext): Promise<() => void> {
  const { config, log, tls, reload, notifier, wait, exit, onFault } = context;
  const { heartbeat, masterLease } = config.timing;
  const standsIn = takeStandInMark();
  let started = false;
  let detaching = false;
  let replaced = false;
  let isExcluded = false;
  const detach = () => {
    detaching = true;
    if (started) endGroups((group) => group.detach());
    else wait.end();
  };
  // Installed at once, because an unhandled SIGUSR2 during the start would kill the process.
  process.on('SIGUSR2', () => {
    log.info('SIGUSR2: detaching');
    notifier?.stopping();
    if (replaced) return;
    replaced = true;
    if (standsIn || !started || all().every(({ core }) => core.leaseLeft === undefined)) {
      detach();
      return;
    }
    lock.giveUp(detach);
    renewLock();
    void startStandIn(log).then(detach);
  });
  const connections = await connectToElectors(context);
  // From the handover on, nobody else renews the lease. Helpers and urgent scripts inherit this priority.
  raisePriority('runner', log);
  const lock = await wait.until(() =>
    lockDirectory(config.runner.stateDirectory, standsIn ? detach : undefined).catch(
      (error: Error) => {
        if (standsIn && error instanceof DirectoryInUse) {
          log.info('the next koi-runner is already running: no stand-in is needed');
          process.exit(EXIT_STOPPED);
        }
        throw new StartRefusal(`cannot use runner.stateDirectory: ${error.message}`, {
          cause: error,
        });
      },
    ),
  );
  const clock = createClock();
  const lockLog = throttledLog(log, clock);
  const renewLock = () =>
    void lock.renew().catch((error) => {
      lockLog.error(`the lock of runner.stateDirectory is missing: ${messageOf(error)}`);
    });
  setInterval(renewLock, SOCKET_CHECK_INTERVAL).unref();
  const watchLag = createLagWatch({
    lease: { key: 'masterLease', duration: masterLease },
    heartbeat,
    log: throttledLog(log, clock),
  });
  const onLag: LagWatch = (lag, now) => {
    watchLag(lag, now);
    notifier?.status(all().map(describeGroup).join('; '));
    notifier?.alive(now);
  };
  let watchdog: Watchdog | undefined;
  let linkTrials: LinkTrials | undefined;
  const shared = {
    ...context,
    clock,
    connections,
    watchdog: () => watchdog?.state,
    linkFaults: () => linkTrials?.faults,
    loads: new GroupLoads(),
    hostServices: new HostServices(),
    hostDatabases: new HostDatabases(config.timing),
  };
  const groups = manageServiceGroups(shared);
  const review = () => void groups.review().catch(onFault);
  let metrics: Promise<MetricsListener> | undefined;
  let httpProblem: string | undefined;
  const main = await openServiceGroup({
    ...shared,
    name: undefined,
    onLag,
    onFolder: review,
    onExcluded: leave,
    httpProblem: () => httpProblem,
  });
  watchdog = await startWatchdog(config, throttledLog(log, clock));
  const all = () => [main, ...groups.all()];
  const refusals = new RefusalLog(clock, log);
  const { core, links, lag } = main;
  const own = { name: config.name, reload, clock, links, core, lag, tls, refusals };
  const local = createRunnerLocalService({ ...own, groups: groups.all });
  const server = createServer({ clock, refusals });
  server.add(LocalService, local);
  // A running koi-runner serves requests, with or without a leader.
  const health = { serves: () => true, changes: createChangeSignal() };
  addStandardServices(server, health);
  const listener = await openLocalSocket(server, config.runner.socket, { clock, log });
  await groups.review();
  const roles = await openRoleSocket({ ...config.runner, groups: all, clock, log });
  main.start();
  const tlsOf = (elector: string) => tls?.dial({ role: 'elector', name: elector });
  const echoTo = echoesTo(config.electors, reconnectPolicyOf(config.timing), tlsOf);
  linkTrials = new LinkTrials({ host: config.name, streams: links, clock, echoTo, onFault });
  linkTrials.start();
  reload.onChange((changed) => {
    for (const group of all()) group.configure(changed);
  });
  // A stand-in leaves the port to the next koi-runner.
  if (config.http !== undefined && !hasVote(config) && !standsIn) {
    metrics = openMetrics(config.http);
    metrics.catch(onFault);
  }
  void finish().catch(onFault);

  /**
   * Opens the HTTP listener for metrics. Its module is loaded only here, because on most hosts the elector serves the
   * metrics. The services do not wait for the listener.
   */
  async function openMetrics(address: string): Promise<MetricsListener> {
    const { listenForMetrics } = await import('./io/metrics-listener.ts');
    const onProblem = (problem: string | undefined) => {
      httpProblem = problem;
    };
    return listenForMetrics({ ...shared, address, refusals, groups: all, onProblem });
  }

  /** Waits until all groups and the ungrouped services have ended, then closes the listeners and exits. */
  async function finish(): Promise<void> {
    const { detached } = await main.ended;
    await groups.ended();
    linkTrials?.stop();
    watchdog?.leave();
    await listener.stop(0);
    await roles?.stop(0);
    await (await metrics)?.stop(0);
    await lock.release();
    log.info(detached ? 'stopped: the next koi-runner will take over the services' : 'stopped');
    exit(isExcluded ? EXIT_CONFIGURATION : EXIT_STOPPED);
  }

  /** P14: stops the services of a removed host, since a standby that is still running would go on copying data. */
  function leave(reason: string): void {
    if (isExcluded || replaced) return;
    isExcluded = true;
    log.error(
      `the leader has refused this host, so koi-runner stops its services and exits: ${reason}`,
    );
    endGroups((group) => group.stop());
  }

  function endGroups(end: (group: ServiceGroup) => void): void {
    end(main);
    groups.endAll(end);
  }

  started = true;
  if (detaching) detach();
  if (standsIn) {
    setTimeout(() => {
      log.warn(
        'no koi-runner has taken over: promoted services will be taken down when their lease expires',
      );
      detach();
    }, standInPatience(masterLease));
  }
  return () => {
    // systemd sends SIGTERM because the restart takes too long. The services must not stop for that.
    if (replaced) detach();
    else endGroups((group) => group.stop());
  };
}

function describeGroup({ name, core }: ServiceGroup): string {
  return name === undefined ? describeRunner(core) : `group ${name}: ${describeRunner(core)}`;
}

// Loaded only for `koi-admin try`, because the daemon does not need it.
if (process.argv[2] === 'try') {
  await (await import('./trial/try-service.ts')).tryService(process.argv.slice(3));
}

await runDaemon({
  program: 'koi-runner',
  purpose:
    'Supervises the services of this host, and promotes them while it holds a lease from the leader.',
  signals: [
    'SIGTERM, SIGINT  demotes and stops its services, then exits 0; a second signal kills them',
    'SIGUSR2          detaches: exits 0 and leaves everything running for the next koi-runner;',
    '                 on a master, a second process keeps the lease meanwhile, for 30 s or more',
    'SIGHUP           reloads the configuration, and logs any changes that need a restart',
    'No matter how it exits, promoted services stay up until the lease expires. Then koi-deadman takes them down.',
  ],
  daemon: 'runner',
  start,
});
