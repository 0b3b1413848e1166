// `koi-setup hand-back`: gives services to systemd, running. hand-back-plan.ts explains why the order is safe.
import { messageOf } from '@koi/lib/base/caught-error';
import { type Failure, refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import { type CommandRun, outlastTerminal, type Run } from '@koi/lib/terminal/terminal';
import { unfinishedChange } from '../hosts/change-note.ts';
import {
  isHeard,
  requireLeaderView,
  requireReach,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { asideRisks } from '../hosts/files-services.ts';
import type { Requester } from '../hosts/host-request.ts';
import { printNotes, remark, takeSteps } from '../hosts/setup-steps.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import { chooseDepartures, type DepartureChoice, releaseOf } from './departure-choice.ts';
import { describeGuardedJobs } from './guarded-jobs.ts';
import { HandBackInterpreter } from './hand-back-interpreter.ts';
import { departuresByHost, describeDeparture, describeStaying, stepsOf } from './hand-back-plan.ts';

export interface HandBackOptions extends SurveyOptions {
  readonly keepStandbys?: boolean;
  readonly yes?: boolean;
}

/** Runs `koi-setup hand-back` over ssh: gives services to systemd. It continues if the terminal is closed. */
export const run: Run<HandBackOptions> = (session, names, options) => {
  // The terminal's connection may go through an address that moves. Its end must not leave a server stopped.
  outlastTerminal();
  return handBack(session, sshWith(options), names, options);
};

/**
 * Hands the named services, or all, from koi back to systemd: checks the hosts, shows the plan, asks for confirmation,
 * and runs the steps.
 */
export async function handBack(
  session: CommandRun,
  executor: Requester,
  names: readonly string[],
  options: HandBackOptions,
): Promise<undefined> {
  const seen = await survey(session, executor, options);
  const interpreter = new HandBackInterpreter(executor, seen);
  const choice = await choose(seen, interpreter, names, options.keepStandbys === true);
  const { departures, finished, staying } = choice;
  const say = (...titles: readonly string[]) =>
    takeSteps(session, interpreter, titles.map(remark), {});
  await say(...finished.map((name) => `${name} has already been handed back`));
  if (departures.length === 0)
    return await say(
      ...(finished.length > 0 ? [] : ['there are no services that can be handed back to systemd']),
      ...staying.map(describeStaying),
    );
  const checks = departuresByHost(departures, ({ unreleased }) => unreleased).map((share) =>
    interpreter.ask(share.host, {
      step: 'check',
      handovers: share.departures.map(({ handover }) => handover),
    }),
  );
  const notes = (await Promise.all(checks)).flatMap((answer) => answer.notes);
  await say('all checks have passed. The plan:');
  printNotes(session, [
    ...departures.flatMap(describeDeparture),
    ...notes,
    ...departures.flatMap(({ handover }) => asideRisks(seen.cluster, handover.service)),
    'risk: after the hand-back, no other host will take over if one of these services fails',
    ...new Set(
      staying.length === 0 ? [] : departures.flatMap((one) => releaseOf(one).riskToOthers ?? []),
    ),
    ...staying.map(describeStaying),
  ]);
  if (!options.yes && !options.dryRun)
    await confirmByTyping(session, { word: 'hand-back', needs: 'hand-back', risks: [] });
  await takeSteps(session, interpreter, stepsOf(choice), options);
  const services = departures.map(({ handover }) => handover.service).join(', ');
  if (options.dryRun) return;
  await say(
    ...(staying.length > 0 ? [] : await guardedJobsWarning(seen, interpreter)),
    `if any jobs for ${services} call \`koi-admin is-master\`, ` +
      'remove that condition, and remove the jobs from the standbys',
    `the hand-back has finished: koi no longer manages ${services}`,
  );
}

/** Asks all hosts for the jobs that depend on koi. The hand-back is complete, so a failure only becomes a remark. */
async function guardedJobsWarning(seen: Survey, interpreter: HandBackInterpreter) {
  const files = new Map<string, readonly string[]>();
  const failures: string[] = [];
  for (const { name } of seen.members)
    await interpreter.ask(name, { step: 'jobs' }).then(
      ({ guardedJobs = [] }) => files.set(name, guardedJobs),
      (error) => failures.push(`koi could not check the jobs on ${name}: ${messageOf(error)}`),
    );
  return [...describeGuardedJobs(files), ...failures];
}

/** Lists each host's services, and decides which leave koi. Throws unless all hosts and their runners answer. */
async function choose(
  seen: Survey,
  interpreter: HandBackInterpreter,
  names: readonly string[],
  keepsStandbys: boolean,
): Promise<DepartureChoice> {
  const cluster = requireLeaderView(seen);
  requireReach(seen);
  unfinishedChange(seen, 'no host');
  const silent = cluster.runners.find(({ name }) => !isHeard(cluster, name, 'runner'))?.name;
  const [absent = silent] = seen.absent.keys();
  if (absent !== undefined) throw missed(absent, seen);
  const lists = await Promise.all(
    seen.members.map(
      async ({ name }) => [name, (await interpreter.ask(name, { step: 'list' })).services] as const,
    ),
  );
  // The cluster forgets a runner that has been stopped for long.
  const [forgotten] = lists.flatMap(([name, services]) =>
    services.some(({ isInstalled }) => isInstalled) && !isHeard(cluster, name, 'runner')
      ? name
      : [],
  );
  if (forgotten !== undefined) throw missed(forgotten, seen);
  return chooseDepartures({ cluster, hosts: new Map(lists), names, keepsStandbys });
}

/** Returns the error for a host that the hand-back needs and cannot reach. */
function missed(name: string, { absent }: Survey): Failure {
  return refused(
    absent.get(name) ?? `koi-runner on ${name} is not responding`,
    `this command needs ${name} and its daemons, because koi could otherwise start a second primary there later`,
    `if that host is gone for good, run \`koi-setup remove-host ${name}\` first`,
  );
}
