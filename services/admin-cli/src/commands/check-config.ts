// `koi-admin check-config`: checks a configuration as the daemons do, and shows the resulting failover times.

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { hasCode } from '@koi/lib/base/caught-error';
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';
import { otherForms } from '@koi/lib/base/host-names';
import { clockProblem } from '@koi/lib/config/clock-limits';
import type { Config } from '@koi/lib/config/config';
import { formatDuration } from '@koi/lib/config/config-duration';
import {
  ConfigError,
  type ConfigProblem,
  describeProblem,
  problemWith,
} from '@koi/lib/config/config-error';
import { loadConfig, readConfigText } from '@koi/lib/config/config-file';
import { configWarnings, unsafeFileProblems } from '@koi/lib/config/config-safety';
import { ConfigSource } from '@koi/lib/config/config-source';
import { lostLeaseTimes } from '@koi/lib/config/lost-lease-times';
import {
  failover,
  majorityOf,
  percent,
  timesWarnings,
  tolerated,
} from '@koi/lib/config/timing-rules';
import { findOwnAddress } from '@koi/lib/daemon/own-address';
import { localAgentsOf, shippedAgents } from '@koi/lib/settings/agent-folders';
import { printAnswer } from '@koi/lib/terminal/answer';
import { Failure, refused } from '@koi/lib/terminal/command-failure';
import { configFile } from '@koi/lib/terminal/config-choice';
import type { Page } from '@koi/lib/terminal/page';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { readTlsMaterial, TlsFileError } from '@koi/lib/tls/tls-files';
import { clusterOrFailure, hostsFor } from '../electors/cluster-hosts.ts';
import { printNotice } from '../render/print.ts';
import { checkServices } from './check-services.ts';

interface CheckOptions {
  readonly services?: string;
  readonly agents?: string;
}

/**
 * Checks the named configuration file, or else the one that the other commands use, and its services. Prints the
 * failover times and warnings, and fails if there are errors.
 */
export const run: Run<CheckOptions> = async (session, [named], options) => {
  const file = named ?? configFile(session);
  const warnings: string[] = [];
  const config = await loadChecked(file, warnings).catch((error) => {
    if (!(error instanceof ConfigError)) throw error;
    const { problems } = error;
    printAnswer(session, { file, problems }, []);
    const count = problems.length === 1 ? 'an error' : `${problems.length} errors`;
    refuse(session, problems, `${file} has ${count}`);
  });
  const directory = resolve(options.services ?? config.runner.servicesDirectory);
  if (options.services !== undefined && !existsSync(directory))
    throw refused(`--services ${directory} does not exist`);
  const local = resolve(options.agents ?? localAgentsOf(directory));
  if (options.agents !== undefined && !existsSync(local))
    throw refused(`--agents ${local} does not exist`);
  const { services, problems, unusable, advice } = await checkServices(
    directory,
    { shipped: shippedAgents(), local },
    {
      config,
      isStaged: options.services !== undefined,
      hostsFor: hostFinder(session, file, warnings),
    },
    warnings,
  );
  const facts = configFacts(config);
  const names = services.map(({ name, agent, disabled }) => {
    const notes = [agent, disabled && 'disabled'].filter(Boolean);
    return notes.length === 0 ? name : `${name} (${notes.join(', ')})`;
  });
  const page = [
    ...factsPage(config, facts),
    names.length > 0 && `services: ${names.join(', ')}`,
    ...advice.map((text) => `advice: ${text}`),
  ];
  printAnswer(session, { file, problems, warnings, advice, services, ...facts }, page);
  for (const warning of warnings) printNotice(session, `warning: ${warning}`);
  if (problems.length > 0) {
    const isAgent = problems.every((problem) => problem.file.startsWith(`${local}/`));
    const wrong = isAgent ? 'an agent' : 'a koi-service.yaml';
    refuse(session, problems, `${file} is valid, but ${wrong} has errors`);
  }
  if (options.services !== undefined && unusable.length > 0)
    throw refused(`koi would not run ${unusable.join(', ')}`);
};

/**
 * Returns a function that looks up the cluster's hosts for a service. It asks the cluster of the checked file at most
 * once, and adds a warning if that fails.
 */
function hostFinder({ terminal, options }: CommandRun, config: string, warnings: string[]) {
  let asked: ReturnType<typeof clusterOrFailure> | undefined;
  return async (service: string) => {
    asked ??= clusterOrFailure({ terminal, options: { ...options, config } });
    const cluster = await asked;
    if (!(cluster instanceof Failure)) return hostsFor(service, cluster);
    warnings.push(
      `the hosts in ${service} were checked only against ${config}: ${cluster.message}`,
    );
    return undefined;
  };
}

/**
 * Returns a problem if this host's name differs from an elector's only by its domain. The host is then meant to be that
 * elector, which would not start.
 */
async function misnamedHost({ file, name, electors }: Config): Promise<readonly ConfigProblem[]> {
  const names = electors.map((elector) => elector.name);
  const meant = otherForms(name, names);
  if (names.includes(name) || meant.length === 0) return [];
  const source = new ConfigSource(await readConfigText(file, { regularFileOnly: true }), file);
  const cause = `this host is ${name}, and the electors are ${names.join(', ')}`;
  return [source.atValue(['name'], `${cause}: did you mean name: ${meant.join(' or ')}?`)];
}

/** Prints errors to standard error, unless JSON output contains them already, and ends the command. */
function refuse(session: CommandRun, problems: readonly ConfigProblem[], summary: string): never {
  const lines = problems.map((one) => `${escapeControlCharacters(describeProblem(one))}\n`);
  if (session.options.output !== 'json') session.terminal.err(lines.join(''));
  throw refused(summary);
}

/** Loads a configuration with all checks of the daemons. Throws a `ConfigError` if they would refuse it. */
async function loadChecked(file: string, warnings: string[]): Promise<Config> {
  const config = await loadConfig(file);
  const { cluster, elector, tls } = config;
  const problems = [...(await unsafeFileProblems(config)), ...(await misnamedHost(config))];
  try {
    if (typeof tls !== 'string') readTlsMaterial(tls, cluster);
  } catch (error) {
    if (!(error instanceof TlsFileError)) throw error;
    // Another user than the daemon's may be unable to read the key.
    if (hasCode(error.cause, 'EACCES')) warnings.push(`tls: ${error.message}`);
    else problems.push(problemWith(file, error.message, 'tls'));
  }
  if (problems.length > 0) throw new ConfigError(problems);
  warnings.push(...configWarnings(config), ...timesWarnings(config.timing));
  const clockWarning = await clockProblem();
  if (clockWarning !== undefined) warnings.push(clockWarning);
  // Whether this host's name resolves to a misleading address. A name that does not resolve is ignored.
  const own =
    elector.listen && (await findOwnAddress(config, elector.listen).catch(() => undefined));
  if (own && own.remark !== '') warnings.push(own.remark);
  return config;
}

type Facts = ReturnType<typeof configFacts>;

/** The facts that follow from a configuration, for the JSON output. Durations are in milliseconds. */
function configFacts({ cluster, name, electors, timing: times, runner }: Config) {
  const { masterDies, leaderDiesToo, margin, killMargin } = failover(times, electors.length);
  const steps = lostLeaseTimes(times);
  return {
    cluster,
    name,
    electors: electors.map((elector) => elector.name),
    majority: majorityOf(electors.length),
    masterDiesMs: roundUp(masterDies),
    leaderDiesTooMs: leaderDiesToo === undefined ? null : roundUp(leaderDiesToo),
    marginMs: roundDown(margin),
    killMarginMs: roundDown(killMargin),
    lostLease: {
      deadmanMs: roundUp(steps.deadman),
      demoteMs: roundUp(steps.demote),
      killMs: roundUp(steps.kill),
      takeoverMs: roundUp(steps.takeover),
      fenceMs: roundUp(steps.fence),
      fence: runner.fence ?? null,
      watchdog: runner.watchdog ?? null,
      promotionMs: roundDown(steps.promotion),
      promotionAtDriftMs: roundDown(steps.promotionAtDrift),
    },
  };
}

/** Rounds an upper bound up to whole milliseconds. */
function roundUp(duration: number): number {
  return Math.ceil(duration - 1e-6);
}

/** Rounds a safety margin down to whole milliseconds. */
function roundDown(duration: number): number {
  return Math.floor(duration + 1e-6);
}

/** How many electors may fail, how long a failover takes, and what happens on a master that has lost its lease. */
function factsPage(config: Config, facts: Facts): Page {
  const { electors, timing: times } = config;
  const { heartbeat, leaderLease, masterLease, demoteGrace } = times;
  const { majority, leaderDiesTooMs, lostLease } = facts;
  const count = electors.length;
  const drift = percent(times.drift);
  const own = facts.electors.includes(config.name)
    ? `its elector listens on ${config.elector.listen}`
    : 'not in the elector list, so it can run only koi-runner';
  const alone = count === 1 ? 'there is only one' : `each of the ${count} needs the other`;
  const election = formatDuration(roundUp(failover(times, count).election));
  const set = Object.entries({ heartbeat, leaderLease, masterLease, demoteGrace });
  return [
    `${config.file} is valid`,
    `cluster: ${config.cluster}`,
    `this host: ${config.name}, ${own}`,
    `electors: ${facts.electors.join(', ')} (highest rank first)`,
    `majority: ${majority} of ${count}, so ${tolerated(count)} may fail`,
    `timeouts: ${set.map(([key, time]) => `${key} ${formatDuration(time)}`).join(', ')}, drift ${drift}`,
    `worst-case failover: ${formatDuration(facts.masterDiesMs)} without a master if its host dies`,
    leaderDiesTooMs === null
      ? `failover: impossible if an elector fails, because ${alone}: use three or five electors`
      : `worst-case failover: ${formatDuration(leaderDiesTooMs)} if the leading elector dies too, ` +
        `including ${election} for an election`,
    'failover: these times do not include scripts, disk writes and network delays',
    `safety margin: the old master is down ${formatDuration(facts.marginMs)} before a new one starts, ` +
      `or 0 ms before if their clocks differ by ${drift}`,
    'safety margin: any remaining processes on the old master get SIGKILL ' +
      `${formatDuration(facts.killMarginMs)} before the new one starts`,
    "when a master loses its lease, each step happens within the time shown, by that host's clock:",
    ...lostLeaseLines(lostLease, drift),
  ];
}

/** M4: the steps after a lost lease, one per line. */
function lostLeaseLines(lost: Facts['lostLease'], drift: string): readonly string[] {
  const hook = lost.fence ?? 'none: runner.fence is not set';
  const reset = `if a service is still promoted, the watchdog resets the host (${lost.watchdog})`;
  const late = formatDuration(lost.promotionAtDriftMs);
  const steps: readonly (readonly [moment: number, text: string])[] = [
    [0, 'the lease expires; koi-runner starts the demote scripts, highest priority first'],
    [lost.deadmanMs, 'if koi-runner has not started them, koi-deadman does'],
    [lost.demoteMs, 'the first demote scripts are running, even on a busy host'],
    [lost.killMs, 'services that are still promoted are killed, then their stop scripts run'],
    [lost.takeoverMs, 'if koi-runner hangs in the meantime, koi-deadman kills it and continues'],
    [lost.fenceMs, `if a service is still promoted, the fence hook runs (${hook})`],
    ...(lost.watchdog === null ? [] : [[lost.fenceMs, reset] as const]),
    [
      lost.promotionMs,
      `the earliest time at which another host is promoted (${late} if clocks differ by ${drift})`,
    ],
  ];
  const moments = steps.map(([moment]) => formatDuration(moment));
  const width = Math.max(...moments.map(({ length }) => length));
  return steps.map(([, text], at) => `  +${moments[at]?.padStart(width)}  ${text}`);
}
