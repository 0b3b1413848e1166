// `koi-setup watchdog`: sets or removes runner.watchdog on all hosts with services. The plan follows from each koi.yaml
// and each runner's report, so the command needs no note to continue.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import type { Duration } from '@koi/lib/base/time';
import { isWatchdogDevice, WATCHDOG_TIMEOUT_MIN } from '@koi/lib/config/watchdog-device';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { Run } from '@koi/lib/terminal/terminal';
import { unfinishedChange } from '../hosts/change-note.ts';
import {
  groupsIn,
  isHeard,
  type Member,
  requireLeaderView,
  requireReach,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { requireSameTimes, restart } from '../hosts/elector-list.ts';
import { runs } from '../hosts/host-facts.ts';
import { commandOn, type Prepare } from '../hosts/host-interpreter.ts';
import { outputFrom } from '../hosts/host-request.ts';
import {
  askChoice,
  describeNeed,
  longerTimesCommand,
  reportedWatchdog,
  slowServiceWarnings,
  whyOtherWatchdog,
  workingWatchdog,
} from '../hosts/host-watchdogs.ts';
import type { Executor, Step } from '../hosts/host-work.ts';
import { remark } from '../hosts/setup-steps.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import { describeChoice, nameToStore } from '../own-host/watchdog-choice.ts';

/** A runner reports within seconds of its start, and a watchdog that has failed does not recover by waiting. */
const REPORTS_WITHIN: Duration = 30_000;

const RISK = 'a host that loses its lease and cannot stop its services in time will be reset';

interface WatchdogOptions extends SurveyOptions {
  readonly device?: string;
  readonly off?: boolean;
  readonly yes?: boolean;
}

/** The watchdog that a host gets. */
interface Setting {
  readonly host: Member;
  /** Undefined: no watchdog. */
  readonly device: string | undefined;
  /** The decision and its reason, as a sentence. */
  readonly text: string;
}

/** Surveys the cluster, chooses each host's watchdog, and returns the steps. Throws if a host cannot have one. */
export const prepare: Prepare<WatchdogOptions> = async (executor, session, _args, options) => {
  const { device: named, off = false } = options;
  if (named !== undefined && !isWatchdogDevice(named))
    throw misused(
      `--device ${named}: must be softdog, or a path like /dev/watchdog0, or identity:NAME`,
    );
  const seen = await survey(session, executor, options);
  // This throws if any change is unfinished. Its hosts have files that a restart must not put in force.
  unfinishedChange(seen, '');
  const cluster = requireLeaderView(seen);
  requireReach(seen);
  requireSameTimes(seen);
  const hosts = hostsWithServices(seen, cluster);
  if (!off) await requireSupport(executor, seen);
  const settings = off
    ? hosts.map((host) => ({
        host,
        device: undefined,
        text: `${host.name} will run without a watchdog`,
      }))
    : await chooseAll(executor, hosts, cluster, named);
  for (const { host, device } of settings.filter(changesFile))
    outputFrom(host.name, await executor.act({ kind: 'check-watchdog', host, device }));
  const slow = off ? [] : slowServiceWarnings(cluster, seen.via.config.timing);
  const texts = [...settings.map(({ text }) => text), ...slow];
  const asks = !off && !options.yes && !options.dryRun && settings.some(changesFile);
  if (asks)
    await confirmByTyping(session, {
      word: 'watchdog',
      needs: 'watchdog',
      risks: [...texts, RISK],
    });
  return [
    ...(asks ? [] : texts.map(remark)),
    ...settings.flatMap((setting) => stepsOf(setting, seen.via, cluster)),
    ...warnings(seen, hosts, cluster),
  ];
};

/** Runs `koi-setup watchdog` over ssh: sets up or removes the watchdogs while the services continue. */
export const run: Run<WatchdogOptions> = (session, args, options) =>
  commandOn(sshWith(options), prepare)(session, args, options);

/** Returns the hosts with services, the masters last. Throws if a runner runs and is not heard. */
function hostsWithServices({ members }: Survey, cluster: Cluster): readonly Member[] {
  const masters = groupsIn(cluster).map(({ master }) => master);
  const rank = ({ name }: Member) => (masters.includes(name) ? 1 : 0);
  const silent = members.find(
    ({ name, facts }) => runs(facts, 'runner') && !isHeard(cluster, name, 'runner'),
  );
  if (silent !== undefined)
    throw refused(
      `koi-runner on ${silent.name} is not responding`,
      'check `systemctl status koi-runner` on that host. If it has only just started, try again',
    );
  return members
    .filter(
      ({ name, facts }) =>
        `${facts.units} ${facts.enabled}`.includes('runner') ||
        cluster.runners.some((one) => one.name === name),
    )
    .toSorted((one, other) => rank(one) - rank(other));
}

/** Throws if the times are too short for any watchdog, or a release lacks the key, even on a witness: it may lead. */
async function requireSupport(executor: Executor, { via, members }: Survey) {
  const { timing } = via.config;
  if (timing.demoteGrace < WATCHDOG_TIMEOUT_MIN)
    throw refused(
      `a watchdog ${describeNeed(timing, WATCHDOG_TIMEOUT_MIN)}`,
      `run \`${longerTimesCommand(timing, WATCHDOG_TIMEOUT_MIN)}\` first`,
    );
  for (const host of members)
    outputFrom(host.name, await executor.act({ kind: 'check-watchdog', host, device: undefined }));
}

/** Chooses the watchdog of each host. Throws with all hosts that have no usable one. */
async function chooseAll(
  executor: Executor,
  hosts: readonly Member[],
  cluster: Cluster,
  named: string | undefined,
): Promise<readonly Setting[]> {
  const remedies = new Set<string>();
  const choose = async (host: Member): Promise<Setting> => {
    const { name, config } = host;
    // A probe would find this device busy.
    const working = workingWatchdog(cluster, name);
    if (working !== undefined) {
      const device = nameToStore(working, reportedWatchdog(cluster, name)?.lastingName);
      const renaming =
        device === working
          ? ''
          : `. Its number can change at a reboot, so koi now refers to it as ${device}`;
      if ([working, device, undefined].includes(named))
        return { host, device, text: `${name} keeps ${working}, which works${renaming}` };
    }
    const choice = await askChoice(executor, host, named);
    for (const { device, shortest } of choice.chosen ? [] : choice.rejected)
      if (shortest)
        remedies.add(`for ${device}, run \`${longerTimesCommand(config.timing, shortest)}\` first`);
    const text = `${name} ${describeChoice(choice)}`;
    return { host, device: choice.chosen?.device, text };
  };
  const settings = await Promise.all(hosts.map(choose));
  const lacking = settings.filter(({ device }) => device === undefined);
  if (lacking.length === 0) return settings;
  throw refused(
    lacking.map(({ text }) => text).join('\n'),
    ...remedies,
    named === undefined
      ? 'a host that cannot have a watchdog, such as a container, needs a fence hook: see runner.fence in koi.yaml(5)'
      : 'leave out --device, so that koi chooses a working device for each host',
  );
}

function changesFile({ host, device }: Setting): boolean {
  return host.config.runner.watchdog !== device;
}

/** Returns the steps for one host. The next host follows only when this one is seen to work. */
function stepsOf(setting: Setting, via: Member, cluster: Cluster): readonly Step[] {
  const { host, device } = setting;
  const { name } = host;
  const write: Step = {
    kind: 'write-watchdog',
    host,
    device,
    title: device
      ? `sets runner.watchdog to ${device} on ${name}`
      : `removes runner.watchdog on ${name}`,
  };
  const writing = changesFile(setting) ? [write] : [];
  if (!runs(host.facts, 'runner')) return writing;
  const isInForce = whyOtherWatchdog(cluster, name, device) === undefined;
  return [
    ...writing,
    ...(isInForce ? [] : [restart(host, 'runner')]),
    {
      kind: 'await-watchdog',
      host: via,
      name,
      device,
      limit: REPORTS_WITHIN,
      title: `waits until ${name} reports ${device ? 'that its watchdog is armed or idle' : 'no watchdog'}`,
      leaves: `the hosts after ${name} are unchanged. To remove all watchdogs, run \`koi-setup watchdog --off\``,
    },
  ];
}

/** Returns a warning for each host with services on which the result cannot be seen. */
function warnings(
  { absent }: Survey,
  hosts: readonly Member[],
  { runners }: Cluster,
): readonly Step[] {
  return [
    ...hosts
      .filter(({ facts }) => !runs(facts, 'runner'))
      .map(
        ({ name }) =>
          `koi-runner is not running on ${name}: once it has started, ` +
          `check its watchdog with \`koi-admin why ${name}\``,
      ),
    ...[...absent]
      .filter(([name]) => runners.some((one) => one.name === name))
      .map(
        ([name, why]) =>
          `${name} was skipped. When it is back, run the same command again (${why})`,
      ),
  ].map((text) => remark(`warning: ${text}`));
}
