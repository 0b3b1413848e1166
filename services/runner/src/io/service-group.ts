// Runs one service group of this host: a core with its scripts, its record, its koi-deadman and its streams to
// the electors, independently of the other groups. All groups share the process, its clock and its certificate.

import { randomBytes } from 'node:crypto';
import { availableParallelism } from 'node:os';
import type { ByKind } from '@koi/lib/base/by-kind';
import { paceOf } from '@koi/lib/base/pace';
import type { Clock, Duration } from '@koi/lib/base/time';
import { type Config, scriptTimeouts } from '@koi/lib/config/config';
import { timesDigest } from '@koi/lib/config/config-digest';
import { canStart, SCRIPT_PATH } from '@koi/lib/config/script-check';
import { type DaemonContext, unlessConfigError } from '@koi/lib/daemon/daemon';
import { throttledLog } from '@koi/lib/log/log-throttle';
import { createLoop } from '@koi/lib/loop/loop';
import type { LagWatch } from '@koi/lib/loop/loop-lag';
import { readBootId, uptime } from '@koi/lib/loop/uptime';
import type { Report, ScriptTimes } from '@koi/lib/protocol/report';
import type { WatchdogState } from '@koi/lib/protocol/watchdog-state';
import { renewOnChange } from '@koi/lib/rpc/link-renewal';
import { reconnectPolicyOf } from '@koi/lib/rpc/reconnect-policy';
import type { SharedConnection } from '@koi/lib/rpc/shared-connection';
import { virtualAddressesOf } from '@koi/lib/services/client-addresses';
import { createFolderReader, type FolderContents } from '@koi/lib/services/services-folder';
import type { Effect } from '../core/facts/effect.ts';
import type { Input } from '../core/facts/input.ts';
import type { ChangeableOptions } from '../core/facts/options.ts';
import type { RunnerRecord } from '../core/facts/record.ts';
import { Runner } from '../core/runner.ts';
import type { HostDatabases } from '../core/service/host-databases.ts';
import type { HostServices } from '../core/service/host-services.ts';
import { ClientKeeper } from './clients/client-keeper.ts';
import { ClientWaker } from './clients/client-waker.ts';
import { createElectorLink, hostAddress } from './elector-link.ts';
import { FrozenVolumes } from './frozen-volumes.ts';
import type { GroupLoads } from './group-loads.ts';
import { servicesInHandBack } from './hand-back-notes.ts';
import { HostResources } from './host-resources.ts';
import { isHostShuttingDown } from './host-shutdown.ts';
import { InstallationWatch } from './installation/installation-watch.ts';
import { ManifestExchange } from './installation/manifest-exchange.ts';
import { stateDiskWarning } from './lost-lease/deadman.ts';
import { DeadmanLink } from './lost-lease/deadman-link.ts';
import { takedownFiles } from './lost-lease/takedown-files.ts';
import { identifyBoot } from './machine-identity.ts';
import { CgroupTrees } from './process/cgroup.ts';
import { describeFoundRecord, RecordStore } from './record-store.ts';
import { CheckRunner } from './script/check-runner.ts';
import { inBatches } from './script/event-batches.ts';
import { FolderLock } from './script/folder-lock.ts';
import { OutputSecrets } from './script/output-secrets.ts';
import { type KnownScript, ScriptRunner } from './script/script.ts';
import { groupDirectoriesOf } from './service-places.ts';
import { SourceAddresses } from './source-addresses.ts';
import { TrackRecordKeeper } from './track-record.ts';
import { TrialGate } from './trial-gate.ts';

/** How long an ending runner waits until its last report is sent. */
const LAST_REPORT_TIMEOUT: Duration = 300;

/** M17: compares the services of all groups, so there is only one in this process. */
const hostResources = new HostResources();

const ENDED: FolderContents = { kind: 'folder-failed', reason: 'the group has ended' };

export interface ServiceGroupOptions extends Omit<DaemonContext, 'notifier' | 'wait' | 'exit'> {
  /** Undefined for the services in no group. */
  readonly name: string | undefined;
  readonly clock: Clock;
  /** Shared by all groups, by elector. */
  readonly connections: ReadonlyMap<string, SharedConnection>;
  readonly loads: GroupLoads;
  readonly hostServices: HostServices;
  readonly hostDatabases: HostDatabases;
  readonly onLag?: LagWatch;
  /** Called when the services directory was read, because there may be new groups. */
  readonly onFolder?: () => void;
  /** P14: called whenever the leader refuses this host as removed or replaced. */
  readonly onExcluded?: (reason: string) => void;
  /** Why this daemon's listener for HTTP is not open, for the reports. */
  readonly httpProblem?: () => string | undefined;
  /** The state of the host's watchdog, for the reports. Undefined: `runner.watchdog` is not set. */
  readonly watchdog: () => WatchdogState | undefined;
  /** The faults of the host's links to the electors, for the reports. */
  readonly linkFaults?: () => Report['linkFaults'];
}

export type ServiceGroup = Awaited<ReturnType<typeof openServiceGroup>>;

/** The settings that a reload can change. */
function changeableOf(config: Config, name: string | undefined): ChangeableOptions {
  const { timing, recovery, runner } = config;
  const own = name === undefined ? undefined : runner.groups[name];
  const { mode = runner.mode, priority = runner.priority } = own ?? {};
  return {
    mode,
    priority,
    differs: runner.differs,
    suspendFor: timing.suspendFor,
    statusInterval: timing.status,
    recovery,
    ...scriptTimeouts(config),
  };
}

/**
 * Sets up the core, scripts, koi-deadman and elector links of one service group, and adopts what an earlier koi-runner
 * has left running. Returns the group, whose `start` begins its work.
 */
export async function openServiceGroup(options: ServiceGroupOptions) {
  const { name: group, config, log, clock, tls, reload, onFault } = options;
  const { cluster, name, electors, timing: times } = config;
  const { heartbeat, demoteGrace } = times;
  const pace = paceOf(times);
  const { fence } = config.runner;
  const { servicesDirectory, workingDirectory, stateDirectory } = groupDirectoriesOf(config, group);
  const alarms = throttledLog(log, clock);
  const linkLog = throttledLog(log, clock, ['info', 'warn']);
  // Short, because each assignment contains it.
  const session = randomBytes(8).toString('hex');
  const feed = (input: Input) => loop.feed(input);
  const boot = readBootId();
  const store = new RecordStore(stateDirectory, { now: () => clock.now(), uptime, boot });
  const found = store.read();
  const { record, places } = found;
  const account = describeFoundRecord(found, stateDirectory, clock.now());
  log[account.level](account.text);
  const objection = stateDiskWarning(stateDirectory);
  if (objection !== '') alarms.warn(objection);
  const secrets = new OutputSecrets();
  secrets.place(places);
  const batches = inBatches(feed);
  const scripts = new ScriptRunner({
    cluster,
    node: name,
    group,
    workingDirectory,
    stateDirectory,
    electors,
    tls: config.tls,
    log: secrets.inLog(alarms),
    ...batches,
    tell: (event) => batches.tell(secrets.inEvent(event)),
  });
  scripts.place(places);
  const checks = new CheckRunner((service) => scripts.plans.checkPlaceOf(service), feed);
  const hookEnvironment = { PATH: SCRIPT_PATH, KOI_CLUSTER: cluster, KOI_NODE: name };
  const deadmanLink = new DeadmanLink({
    stateDirectory,
    demoteGrace: record?.lease.demoteGrace ?? demoteGrace,
    // koi-deadman hears of each renewal, and should not have to wake up between two.
    heartbeat: pace.calm,
    fence: fence === undefined ? undefined : { file: fence, environment: hookEnvironment },
    hasWatchdog: config.runner.watchdog !== undefined,
    clock,
    log: alarms,
    store,
    scripts,
    feed,
  });
  const reconnect = reconnectPolicyOf(times);
  const self = { cluster, runner: name, digest: timesDigest(times), session, group };
  const trials = new TrialGate(stateDirectory, alarms);
  const tlsOf = (elector: string) => tls?.dial({ role: 'elector', name: elector });
  const links = electors.map((elector) => {
    const { name: peer } = elector;
    const told = (input: Input) => feed(trials.pass(input, core.maintenance));
    return createElectorLink({
      self,
      elector,
      clock,
      reconnect,
      hostAddress: () => hostAddress(name, electors),
      tls: tlsOf(peer),
      dial: options.connections.get(peer)?.dial,
      feed: told,
      onExcluded: options.onExcluded,
      log: linkLog,
    });
  });
  const sides = links.map((link) => ({ address: link.address, tls: tlsOf(link.peer), link }));
  const keepers = sides.map((side) => new ClientKeeper({ ...side, group }));
  const clients = new ClientWaker(keepers, clock, alarms);
  clients.place(places);
  const exchange = new ManifestExchange(sides, (text) => linkLog.info(text));
  const track = new TrackRecordKeeper(config, group, log);
  const installations = new InstallationWatch({
    host: name,
    pastDifferences: track.differences,
    neighbours: () => hostResources.all(),
    exchange,
    clock,
    feed,
    onFault,
  });
  let { differs } = config.runner;
  /** The failures from before the boot. They wait here until the core knows their services. */
  let recalled = record === undefined || record.lost ? track.failures : undefined;
  const lock = new FolderLock(servicesDirectory);
  const folder = createFolderReader(servicesDirectory, log, {
    lock,
    found: places,
    knownPaths: track.services.map(({ path }) => path),
  });
  let handingBack: readonly string[] = [];
  const canFence = () => fence !== undefined && canStart(fence);
  let fenceHook = canFence();
  let hasEnded = false;
  const { trees } = scripts.state;
  const resources = hostResources.join(
    {
      // Reading the directory after the group has ended would take its lock again.
      read: async () => (hasEnded ? ENDED : await folder.read()),
      wake: () => void (hasEnded || readFolder().catch(onFault)),
      hasProcesses: (service) =>
        record?.lost === true &&
        trees instanceof CgroupTrees &&
        trees.processesOf(service).length > 0,
      remembered: track.services,
      log,
    },
    record,
  );
  const applyFolder = (contents: FolderContents) => {
    fenceHook = canFence();
    if (contents.kind === 'folder') {
      for (const one of [secrets, scripts, clients]) one.place(contents.services);
      options.loads.set(feed, contents.services);
      options.memory.keep(stateDirectory, takedownFiles(contents.services, fence));
      installations.place(contents.services, differs);
    }
    feed(contents);
    installations.advance();
    if (contents.kind !== 'folder' || recalled === undefined) return;
    if (recalled.length > 0) feed({ kind: 'past-failures', failures: recalled });
    recalled = undefined;
  };
  const readFolder = async (): Promise<void> => {
    const contents = await resources.read(applyFolder);
    if (contents.kind === 'folder') await scripts.state.copies.refresh(contents.services);
    options.onFolder?.();
    if (group === undefined) handingBack = await servicesInHandBack(config, servicesDirectory);
  };
  const frozenVolumes = new FrozenVolumes(clock, alarms);
  const sources = new SourceAddresses(() => virtualAddressesOf(hostResources.all()));
  const ended = Promise.withResolvers<{ readonly detached: boolean }>();
  let lastReport: Report | undefined;
  let scriptTimes: readonly ScriptTimes[] = [];
  const world: ByKind<Effect> = {
    report: ({ report, except }) => {
      lastReport = report;
      scriptTimes = report.scriptTimes ?? scriptTimes;
      track.noteDifferences(installations.differences);
      const { bulletin, told } = core.ownLease;
      const whole = {
        ...report,
        sources: sources.toward(bulletin?.members ?? [], clock.now()),
        handingBack,
        httpProblem: options.httpProblem?.(),
        memoryProblem: options.memory.problem,
        watchdog: options.watchdog(),
        linkFaults: options.linkFaults?.(),
        fenceHook,
        trackRecord: track.note(report, recalled ?? core.lastingFailures),
      };
      for (const link of links) if (!except.includes(link.peer)) link.report(whole);
      clients.onReport(report);
      resources.noteBulletin(bulletin);
      installations.noteMaster(told?.master);
      options.hostDatabases.note(feed, core.databases);
    },
    run: (order) => scripts.run(order),
    'cut-short': ({ run }) => scripts.cutShort(run),
    alone: ({ services }) => scripts.keepAlone(services),
    check: (order) => void checks.run(order).catch(onFault),
    'cancel-check': ({ run }) => checks.cancel(run),
    kill: ({ service, reason }) => scripts.kill(service, reason),
    'read-folder': () => void readFolder().catch(onFault),
    reconfigure: () => {
      installations.hurry();
      void reload.reload('reload requested by the leader').catch(unlessConfigError(onFault));
    },
    recover: () => installations.forgetDifferences(),
    record: (effect) => {
      deadmanLink.keep(effect.record);
      options.hostServices.note(group, effect.record);
      resources.noteRecord(effect.record);
      track.noteRecord(effect.record);
      frozenVolumes.noteRecord(effect.record);
    },
    lease: (update) => deadmanLink.lease(update),
    'claim-demotion': ({ epoch, force }) => deadmanLink.claim(epoch, force),
    fence: ({ epoch, reason }) => deadmanLink.fence(epoch, reason),
    exit: ({ detached }) => void end(detached).catch(onFault),
    log: ({ level, text }) => alarms[level](text),
  };
  // These must be defined before the first input, because starting koi-deadman may report the result of an
  // earlier one.
  const processors = availableParallelism();
  const changeable = changeableOf(config, group);
  const hasFence = (fence ?? config.runner.watchdog) !== undefined;
  const own = { name, session, heartbeat, pace, demoteGrace, processors, hasFence, ...changeable };
  const core = new Runner(
    { ...own, boot: identifyBoot(boot), pastTimes: track.times },
    clock.now(),
    record,
  );
  const loop = createLoop<Input, Effect>({ core, clock, world, onFault, onLag: options.onLag });
  options.hostServices.join(group, feed, record);
  await deadmanLink.deadman.open();
  scripts.adopt(runsOf(record));

  /** M8: in maintenance the services stay as they are, unless the host is shutting down. */
  async function stop(): Promise<void> {
    const endsHost = core.maintenance && (await isHostShuttingDown());
    await trials.whenOver(() => feed({ kind: 'stop', endsHost }));
  }

  async function end(detached: boolean): Promise<void> {
    await Promise.all(links.map((link) => link.stop(LAST_REPORT_TIMEOUT)));
    loop.stop();
    hasEnded = true;
    options.loads.set(feed, []);
    options.hostDatabases.leave(feed);
    clients.close();
    installations.close();
    if (detached) {
      deadmanLink.deadman.detach();
      scripts.detach();
    } else {
      await deadmanLink.deadman.end();
      await scripts.close();
      options.hostServices.note(group, undefined);
    }
    // The next koi-runner has to renew the lease, and must not wait for a disk.
    if (!detached) await track.flush();
    await lock.release();
    ended.resolve({ detached });
  }

  return {
    name: group,
    core,
    links,
    lag: () => loop.lag(),
    /** The measurements that were last sent to the electors. */
    measured: () => ({ scriptTimes, standstill: lastReport?.standstill }),
    /** Resolves when everything has ended. */
    ended: ended.promise,
    start(): void {
      loop.start();
      for (const link of links) link.start();
      log.info(`session ${session} reports to ${links.length} electors of ${cluster}`);
      renewOnChange(tls, links);
    },
    /** Applies a configuration that was read again. */
    configure(changed: Config): void {
      differs = changed.runner.differs;
      feed({ kind: 'options', options: changeableOf(changed, group) });
    },
    /** Takes the services down, and ends. The second call kills them. */
    stop: () => void stop().catch(onFault),
    /** M17: frees the resources of its services, after the end of a group whose directory is gone. */
    leave: resources.leave,
    /** Leaves the services to the next koi-runner, and ends. */
    detach: () => feed({ kind: 'detach' }),
  };
}

/** The scripts that the core of the earlier process was waiting for. */
function runsOf(record: RunnerRecord | undefined): readonly KnownScript[] {
  return (record?.services ?? []).flatMap(({ definition, running }) =>
    running === undefined ? [] : [{ ...running, service: definition.name }],
  );
}
