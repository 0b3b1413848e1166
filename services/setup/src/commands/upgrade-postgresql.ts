// `koi-setup upgrade-postgresql`: a major upgrade of all servers. docs/development/MAJOR-UPGRADE.md has the design.

import { messageOf } from '@koi/lib/base/caught-error';
import { commandOf, type Upgrade } from '@koi/lib/services/major-upgrade';
import { describeFailure, Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import {
  requireLeaderView,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import type { Requester } from '../hosts/host-request.ts';
import { interruptionOf } from '../hosts/interruption.ts';
import { printNotes, remark, takeSteps } from '../hosts/setup-steps.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import { adoptionSteps, afterAdoption } from '../upgrade/adoption-steps.ts';
import {
  backSteps,
  convertSteps,
  finishSteps,
  openSteps,
  tendSteps,
  watchStep,
} from '../upgrade/conversion-steps.ts';
import { groupWith } from '../upgrade/database-group.ts';
import { describeRemoval, requireReplaceable } from '../upgrade/removal-plan.ts';
import { type ChosenService, chooseService } from '../upgrade/service-choice.ts';
import {
  type Course,
  courseOf,
  furthestOf,
  hasEnded,
  hostsBefore,
  type RequestedAction,
} from '../upgrade/upgrade-course.ts';
import { onAll, UpgradeHosts } from '../upgrade/upgrade-hosts.ts';
import { UpgradeInterpreter } from '../upgrade/upgrade-interpreter.ts';
import {
  chooseWayBack,
  type Database,
  databaseIn,
  describeMoves,
  describePlan,
  moveOf,
  movesIn,
  requireReadyForUpgrade,
} from '../upgrade/upgrade-plan.ts';
import type { Step } from '../upgrade/upgrade-steps.ts';

export interface UpgradeOptions extends SurveyOptions {
  readonly service?: string;
  readonly programs?: string;
  readonly wayBack?: string;
  readonly finish?: boolean;
  readonly goBack?: boolean;
  readonly adopt?: string;
  readonly yes?: boolean;
}

/** One run of the command. */
interface Job extends ChosenService {
  readonly session: CommandRun;
  readonly options: UpgradeOptions;
  readonly executor: Requester;
  readonly seen: Survey;
  readonly hosts: UpgradeHosts;
  readonly interpreter: UpgradeInterpreter;
  readonly version: number;
}

/**
 * Runs `koi-setup upgrade-postgresql` over ssh: upgrades PostgreSQL on all hosts to the major version in the argument.
 */
export const run: Run<UpgradeOptions> = async (session, [written = ''], options) => {
  if (!/^\d{2,3}$/.test(written)) throw misused(`${written} is not a major version, such as 18`);
  if (!/^\/[\w/.+-]*$/.test(options.programs ?? '/'))
    throw misused(
      '--programs must be an absolute path that contains only letters, digits and /._+-',
    );
  return await upgradePostgresql(session, sshWith(options), Number(written), options);
};

/**
 * Starts, continues, finishes or reverts the upgrade of all hosts to a major version of PostgreSQL, depending on the
 * options and on the stage that the hosts have stored.
 */
export async function upgradePostgresql(
  session: CommandRun,
  executor: Requester,
  version: number,
  options: UpgradeOptions,
): Promise<undefined> {
  const seen = await survey(session, executor, options);
  const cluster = requireLeaderView(seen);
  const hosts = new UpgradeHosts(executor, seen);
  await hosts.refreshFacts();
  const chosen = chooseService(options.service, cluster, hosts);
  const interpreter = new UpgradeInterpreter(hosts, executor.clock, () => session.terminal.wall());
  const job = { ...chosen, session, options, executor, seen, hosts, interpreter, version };
  try {
    return await followCourse(job);
  } finally {
    hosts.endPulses();
  }
}

/** Decides from the hosts' stored upgrade state what the command does next. */
async function findCourse(
  { hosts, service, version }: Job,
  wish: RequestedAction,
): Promise<Course> {
  const upgrade = furthestOf(hosts.stored);
  if (upgrade !== undefined && upgrade.service !== service) {
    const isFree = wish === 'upgrade' && hasEnded(upgrade, hosts.stored);
    if (isFree) return { kind: 'begin', number: upgrade.number + 1 };
    const text = `the most recent upgrade was of ${upgrade.service}, not of ${service}`;
    return {
      kind: 'refuse',
      text,
      remedy: 'run `koi-setup status` to see whether an upgrade is unfinished',
    };
  }
  const cluster = upgrade?.stage === 'open' ? await hosts.cluster() : undefined;
  const group = upgrade && cluster && groupWith(upgrade.service, cluster);
  return courseOf(wish, version, hosts.stored, group?.isServed ? group.master : undefined);
}

async function followCourse(job: Job): Promise<undefined> {
  const { options, hosts, version } = job;
  const wish = options.finish ? 'finish' : options.goBack ? 'go-back' : 'upgrade';
  const course = await findCourse(job, wish);
  if (course.kind === 'refuse') throw refused(course.text, course.remedy);
  if (course.kind === 'nothing') return await take(job, [remark(course.text)]);
  if (course.kind === 'begin')
    return await (options.adopt === undefined
      ? begin(job, course.number)
      : adopt(job, options.adopt));
  const { upgrade } = course;
  if (options.adopt !== undefined)
    throw refused(
      `koi's own upgrade to ${version} has not finished`,
      `run \`${commandOf(upgrade)}\``,
    );
  if (course.kind === 'finish') return await finish(job, upgrade);
  if (course.kind === 'open') {
    const watch = upgrade.stage === 'open' ? [watchStep(upgrade)] : [];
    await take(job, [...watch, ...openSteps(hosts, upgrade)]);
    return await tend(job, upgrade);
  }
  await goBack(job, upgrade);
  if (wish === 'go-back' || options.dryRun) return undefined;
  throw refused(
    'the interrupted upgrade has been rolled back',
    `to start again, run \`${commandOf(upgrade)}\``,
  );
}

function take({ session, interpreter, options }: Job, steps: readonly Step[]): Promise<undefined> {
  return takeSteps(session, interpreter, steps, options);
}

/** Prints sentences, also in a dry run. */
async function announce(job: Job, title: string, notes: readonly string[]): Promise<void> {
  await takeSteps(job.session, job.interpreter, [remark(title)], {});
  printNotes(job.session, notes);
}

/** Prints sentences, and asks the user to type `word`, except with --yes or --dry-run. */
async function confirm(
  job: Job,
  word: string,
  title: string,
  notes: readonly string[],
): Promise<void> {
  const { session, options } = job;
  await announce(job, title, notes);
  if (options.yes || options.dryRun) return;
  await confirmByTyping(session, { word, needs: 'upgrade-postgresql', risks: [] });
}

async function checkHosts(
  job: Job,
  step: 'check' | 'check-converted',
  names: readonly string[],
  primary: string | undefined,
) {
  const { hosts, service, version, options } = job;
  await announce(job, `checks PostgreSQL ${version} on ${names.join(', ')}`, []);
  const programs = options.programs?.replace(/(.)\/+$/, '$1');
  return await onAll(names, (name) =>
    hosts.request(name, { step, service, version, programs, isPrimary: name === primary }),
  );
}

/** Checks all hosts, has the user confirm the plan, and runs a new upgrade. */
async function begin(job: Job, number: number): Promise<undefined> {
  const { session, options, hosts, service, isOneOfSeveral, version } = job;
  const cluster = requireLeaderView(job.seen);
  const database = databaseIn(cluster, hosts, service);
  requireReadyForUpgrade(cluster, database);
  const { names, group } = database;
  const { master: primary, inSync } = group;
  const wayBack = chooseWayBack(database, options.wayBack);
  const answers = await checkHosts(job, 'check', names, primary);
  const moves = movesIn(answers);
  if (Object.values(moves).every(({ old }) => old.version === version))
    return await take(job, [remark(`all hosts already have PostgreSQL ${version}`)]);
  const odd = names.find((name) => moves[name]?.old.version !== moves[primary]?.old.version);
  if (odd !== undefined)
    throw refused(
      `the service is configured for different PostgreSQL versions on ${primary} and ${odd}`,
      'configure both hosts for the version that is running',
    );
  const upgrade: Upgrade = {
    number,
    stage: 'begun',
    version,
    service,
    ...(isOneOfSeveral && { isOneOfSeveral }),
    primary,
    wayBack,
    inSync,
    moves,
  };
  await confirm(
    job,
    'upgrade',
    'all checks have passed. The plan:',
    describePlan(upgrade, answers, hosts),
  );
  if (options.dryRun) return undefined;
  const now = await hosts.group(service);
  if (
    now.epoch !== group.epoch ||
    now.manual ||
    `${now.inSync.toSorted()}` !== `${inSync.toSorted()}`
  )
    throw refused(
      'the primary or its standbys have changed since the checks',
      'run the command again',
    );

  // From here on, the end of this process would make the pause longer.
  const { conversion } = job.interpreter;
  job.executor.outlastTerminal();
  interruptionOf(session.terminal).cancel = () => {
    conversion.isCancelled = true;
  };
  try {
    await take(job, convertSteps(upgrade, group));
    await take(job, openSteps(hosts, conversion.withFindings(upgrade)));
  } catch (error) {
    await recover(job, error);
  }
  return await tend(job, conversion.withFindings(upgrade));
}

/** Runs the remaining steps after the upgraded primary has opened for clients. */
function tend(job: Job, upgrade: Upgrade): Promise<undefined> {
  job.hosts.endPulses();
  return take(job, tendSteps(job.hosts, upgrade));
}

/**
 * Prints the error, and does at once what a repeated command would do. Returns if the upgrade could continue. Otherwise
 * it reverts the upgrade if necessary, and throws.
 */
async function recover(job: Job, error: unknown): Promise<void> {
  const { session, hosts, version } = job;
  session.terminal.err(
    describeFailure(error instanceof Failure ? error : refused(messageOf(error)), 'koi-setup'),
  );
  await hosts.refreshFacts();
  const course = await findCourse(job, 'upgrade');
  if (course.kind === 'open') return await take(job, openSteps(hosts, course.upgrade));
  if (course.kind === 'go-back') await take(job, backSteps(hosts, course.upgrade));
  throw refused(
    `the upgrade to ${version} did not take place`,
    'fix the problem above, and run the command again',
  );
}

/** Returns the cluster to the old version. Asks first if writes to the new version would be lost. */
async function goBack(job: Job, upgrade: Upgrade): Promise<void> {
  const { service, stage, wayBack, openedAt, moves, end } = upgrade;
  const steps = backSteps(job.hosts, upgrade);
  if (stage === 'open' || stage === 'upgraded') {
    await job.hosts.request(wayBack, {
      step: 'check-way-back',
      service,
      move: moveOf(moves, wayBack),
      end,
    });
    await confirm(job, 'go-back', `${wayBack} becomes the primary, with the old data`, [
      `risk: all writes since ${openedAt} will be lost. Dump what you need first`,
      `risk: ${wayBack} will have no standby until the other hosts have copied its data`,
    ]);
  }
  job.executor.outlastTerminal();
  await take(job, steps);
}

/** Runs --finish: removes the old version's data. */
async function finish(job: Job, upgrade: Upgrade): Promise<undefined> {
  const steps = finishSteps(job.hosts, upgrade);
  const { service, moves, end, stage } = upgrade;
  const answers = await onAll(hostsBefore('finished', upgrade, job.hosts.stored), (name) =>
    job.hosts.request(name, { step: 'preview', service, move: moveOf(moves, name), end }),
  );
  const title = 'after this, you can return to the old version only by restoring a backup';
  await (stage === 'upgraded'
    ? confirm(job, 'finish', title, describeRemoval(answers))
    : announce(job, title, describeRemoval(answers)));
  return await take(job, steps);
}

/**
 * Runs --adopt: makes the host whose data the user has converted the primary. The other hosts get a copy, and commits
 * that these data lack are lost.
 */
async function adopt(job: Job, primary: string): Promise<undefined> {
  const { hosts, service, version } = job;
  const cluster = requireLeaderView(job.seen);
  const database = databaseIn(cluster, hosts, service);
  const { names, group } = database;
  if (!names.includes(primary)) throw refused(`${primary} has no service named ${service}`);
  if (group.isServed && !cluster.maintenance) return await endAdoption(job, database);
  const identity = await hosts.identity(primary, service);
  const answers = await checkHosts(job, 'check-converted', names, primary);
  const moves = movesIn(answers);
  requireReplaceable(answers, primary, moves);
  const others = names.filter((name) => name !== primary).join(', ');
  const stopping =
    group.group === ''
      ? 'the services that are not in a group'
      : `the services of group ${group.group}`;
  await confirm(
    job,
    'adopt',
    `${primary} becomes the primary, with the data that you have converted`,
    [
      ...describeMoves(moves),
      'risk: any commits that are missing from this data will be lost, ' +
        `and a copy of it replaces the contents of that directory on ${others}`,
      `${stopping} are stopped on these hosts and started again, and maintenance is turned off`,
    ],
  );
  const now = await hosts.group(service);
  if (now.isServed && (!cluster.maintenance || now.epoch !== group.epoch))
    throw refused(`${now.master} has become the primary since the checks`, 'run the command again');
  return await take(job, adoptionSteps(database, { primary, moves, version }, identity));
}

/** Completes an adoption that was interrupted at its end. Throws unless the hosts have the new version already. */
async function endAdoption(job: Job, { service, names, group }: Database): Promise<undefined> {
  const { version } = job;
  const moves = movesIn(await checkHosts(job, 'check-converted', names, undefined));
  if (group.needsRestart || names.some((name) => moves[name]?.old.version !== version)) {
    throw refused(
      `${group.master} is the primary, and may have taken writes since the conversion`,
      'if you accept losing those writes, run `koi-admin demote --wait` first',
    );
  }
  const done = `all hosts already have PostgreSQL ${version}, and ${group.master} is the primary`;
  return await take(job, [remark(done), ...afterAdoption(service, names)]);
}
