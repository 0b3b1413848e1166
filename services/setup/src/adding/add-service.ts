// `koi-setup add-service`: adds a service to all hosts that run services, and waits until it is protected.

import { CheckResult } from '@koi/gen/koi/cluster/v1/service_pb';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { printAnswer } from '@koi/lib/terminal/answer';
import { refused } from '@koi/lib/terminal/command-failure';
import { confirmByTyping } from '@koi/lib/terminal/confirmation';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { checkNewStandby } from '../configuration/configuration-work.ts';
import type { SurveyOptions } from '../hosts/cluster-survey.ts';
import { outagesOfMaster } from '../hosts/service-outages.ts';
import { remark, takeSteps } from '../hosts/setup-steps.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import { acceptRisks } from './accepted-risks.ts';
import { addingInterpreter } from './adding-interpreter.ts';
import { type AddingPlan, planService, whyNoFailover } from './adding-plan.ts';
import { type AddingSurvey, canBeMaster, groupOf, surveyForService } from './adding-survey.ts';
import { differencesIn } from './adding-waits.ts';
import { type AddingExecutor, type AddingStep, checkPrimaryConfiguration } from './adding-work.ts';
import { Obstacles } from './obstacles.ts';
import type { ServiceArguments } from './service-draft.ts';
import { installSteps, namesOf, type Target } from './service-recipe.ts';
import { joinPlans, joinSurveys, type Several, splitByUnit } from './several-units.ts';
import { lateStorageRemarks } from './storage-remarks.ts';
import { leftoverAdvice } from './unit-leftovers.ts';

export interface AddingOptions
  extends SurveyOptions,
    Pick<ServiceArguments, 'name' | 'group' | 'priority' | 'described'> {
  readonly keepConfig?: boolean;
  readonly yes?: boolean;
}

/** Runs steps that change nothing. It records each failure in `obstacles`, and continues with the next step. */
type Trial = (steps: readonly AddingStep[], obstacles: Obstacles) => Promise<void>;

/** Whether the database server is installed on the host. Always true if the service is not a database. */
function hasServer({ database }: AddingPlan, { name }: { readonly name: string }): boolean {
  return !database?.serverless.some((host) => host.name === name);
}

/**
 * Checks that the first primary's server would restart with its present configuration files, and records mistakes as
 * obstacles. In maintenance nothing restarts, so the mistakes only become remarks of the returned plan.
 */
async function withPrimaryCheck(
  executor: AddingExecutor,
  plan: AddingPlan,
  { maintenance }: AddingSurvey,
  obstacles: Obstacles,
): Promise<AddingPlan> {
  const { restarted } = plan;
  if (restarted === undefined || !hasServer(plan, restarted.primary)) return plan;
  const note = (error: unknown) => obstacles.add(error, restarted.primary);
  const mistakes = (await checkPrimaryConfiguration(executor, restarted).catch(note)) ?? [];
  if (maintenance || mistakes.length === 0)
    return { ...plan, remarks: [...plan.remarks, ...mistakes] };
  const cause = [...mistakes, 'so its server would not work after the restart'].join('\n');
  note(refused(cause, 'fix that, and run the same command again'));
  return plan;
}

/**
 * Compares each new standby with the primary if both have a server. Returns the plan with additional steps that install
 * missing packages, such as extensions. Other missing things become obstacles.
 */
async function withComparison(
  executor: AddingExecutor,
  plan: AddingPlan,
  isDryRun: boolean,
  obstacles: Obstacles,
): Promise<AddingPlan> {
  const [remarks, preparation] = [[...plan.remarks], [...plan.preparation]];
  const lacks = new Map<Target, readonly string[]>();
  for (const one of plan.standbys) {
    const { primary, standby, keepsFiles } = one;
    if (!hasServer(plan, primary) || !hasServer(plan, standby)) continue;
    const verdict = await checkNewStandby(executor, one).catch((error) =>
      obstacles.add(error, standby),
    );
    if (verdict === undefined) continue;
    preparation.push(
      ...(obstacles.try(() => installSteps(standby, verdict.packages), standby) ?? []),
    );
    if (verdict.lacking.length > 0) lacks.set(standby, verdict.lacking);
    // In a real run, the step `configure-standby` prints these notes.
    if (isDryRun && !keepsFiles) remarks.push(...verdict.notes);
  }
  // If packages are installed first, the next round shows what is still missing.
  const installs = preparation.length > 0 && obstacles.areNone;
  for (const [standby, lacking] of lacks) {
    if (!installs)
      obstacles.add(refused(lacking.join('\n'), 'then run the same command again'), standby);
    else if (isDryRun) remarks.push(...lacking);
  }
  return { ...plan, remarks, preparation };
}

/** Plans one round. Throws all obstacles that can be seen without a change. */
async function planRound(
  executor: AddingExecutor,
  seen: AddingSurvey,
  keepsFiles: boolean,
  trial: Trial,
): Promise<AddingPlan> {
  const obstacles = new Obstacles();
  const planned = planService(seen, keepsFiles, obstacles);
  if (planned.preparation.length > 0 && obstacles.areNone) return planned;
  const tried = await withPrimaryCheck(executor, planned, seen, obstacles);
  const plan = await withComparison(executor, tried, seen.isDryRun, obstacles);
  if (plan.preparation.length > 0 && obstacles.areNone) return plan;
  if (!seen.isDryRun) await trial(plan.portTrial, obstacles);
  if (obstacles.areNone) return plan;
  if (plan.database === undefined) throw obstacles.failure();
  // A host's check would repeat its obstacle, or miss what koi installs.
  const isPrepared = planned.preparation.length === 0;
  const checks = plan.checks.filter(
    ({ host }) => isPrepared && host.hasAgent && !obstacles.areOn(host),
  );
  await trial(
    checks.map(({ step }) => step),
    obstacles,
  );
  throw obstacles.failure(
    ...(isPrepared ? [] : ['koi will then install what is missing, and run the remaining checks']),
  );
}

/** Does the same work for each service. Throws the refusals of all together. */
async function forAll<One, Result>(
  all: Several<One>,
  work: (one: One) => Promise<Result>,
): Promise<Several<Result>> {
  if (all.length === 1) return [await work(all[0])];
  const obstacles = new Obstacles();
  const results: Result[] = [];
  for (const one of all)
    await work(one).then(
      (result) => results.push(result),
      (error) => obstacles.add(error),
    );
  const [first, ...others] = results;
  if (first === undefined || !obstacles.areNone) throw obstacles.failure();
  return [first, ...others];
}

/** Prints where the new services run, whether koi is READY, and how clients connect. */
async function printResult(
  executor: AddingExecutor,
  session: CommandRun,
  all: Several<AddingSurvey>,
  { connection, advice = [], unfinished }: AddingPlan,
): Promise<void> {
  const [seen] = all;
  const names = all.map((one) => one.draft.name);
  const [is, run, it] = all.length === 1 ? ['is', 'runs', 'it'] : ['are', 'run', 'them'];
  const { draft, targets, via, maintenance } = seen;
  const cluster = (await executor.cluster(via)) ?? seen.cluster;
  const group = groupOf(cluster, draft.group);
  const { master = '', runners = [], blocked = [] } = group ?? {};
  const failures = differencesIn(group, CheckResult.FAILED);
  // Another standby may be ready.
  const [difference] = blocked.length > 0 ? failures : [];
  const warnings = [...failures, ...differencesIn(group, CheckResult.WARNING)].filter(
    (one) => one !== difference,
  );
  const [outage] = outagesOfMaster({ master, runners });
  const obstacle = maintenance
    ? 'maintenance is on'
    : (unfinished ??
      outage ??
      whyNoFailover(seen) ??
      difference ??
      (blocked.join('; ') || undefined));
  const standbys = targets.filter((host) => host.name !== master && canBeMaster(host, draft));
  const place = hasRole(draft.agent.name, 'pooler') ? namesOf(targets) : master;
  const successors = place === master ? `, and ${namesOf(standbys)} can take over` : '';
  const runs = maintenance
    ? `${names.join(', ')} ${is} installed, and koi will start ${it} when you run \`koi-admin maintenance off\``
    : `${names.join(', ')} ${run} on ${place}`;
  const leftBehind = leftoverAdvice(all);
  const answer = {
    service: draft.name,
    ...(names.length > 1 && { services: names }),
    ...(leftBehind.length > 0 && { leftBehind }),
    ...(failures.length + warnings.length > 0 && {
      differences: [...new Set([...failures, ...warnings])],
    }),
    master,
    hosts: targets.map(({ name }) => name),
    ready: obstacle === undefined,
    connection: connection ?? null,
  };
  const page = [
    obstacle === undefined ? `READY: ${runs}${successors}` : `${runs}. Not READY: ${obstacle}`,
    ...warnings.map((text) => `warning: ${text}`),
    ...advice,
    ...lateStorageRemarks(draft, runners),
    ...leftBehind,
    ...(connection === undefined ? [] : ['Clients connect to:', `  ${connection}`]),
  ];
  printAnswer(session, answer, page, 0);
}

/**
 * Returns a session that prints each text on standard error only once. Otherwise each round's survey would name the
 * cluster again.
 */
function withoutRepeatedNotices(session: CommandRun): CommandRun {
  const printed = new Set<string>();
  const err = (text: string) => {
    if (!printed.has(text)) session.terminal.err(text);
    printed.add(text);
  };
  return { ...session, terminal: { ...session.terminal, err } };
}

/**
 * Removes sizes and key counts from a remark, so that it is not repeated just because a database has grown between
 * rounds.
 */
function withoutSizes(text: string): string {
  return text.replaceAll(/[\d.]+ (\w?i?B|keys)\b/g, '');
}

/**
 * Returns the handler of `add-service` for an executor. It surveys the hosts and installs what is missing, in rounds,
 * and then configures, checks and starts the service.
 */
export function addServiceOn(executor: AddingExecutor): Run<AddingOptions> {
  return async (session, [agent = '', ...words], options) => {
    const { name, group, priority, described, keepConfig = false, dryRun } = options;
    // Every user of this machine can read a command line, and a check may contain a secret.
    if (words.some((word) => word.startsWith('status.'))) process.title = 'koi-setup add-service';
    let wishes = splitByUnit({ agent, words, name, group, priority, described });
    const interpreter = addingInterpreter(executor, options.timeout);
    const take = (steps: readonly AddingStep[]) => takeSteps(session, interpreter, steps, options);
    const trial: Trial = async (steps, obstacles) => {
      const real = { ...options, dryRun: false };
      for (const step of steps)
        await takeSteps(session, interpreter, [step], real).catch((error) => obstacles.add(error));
    };
    const check = async (checks: AddingPlan['checks']) => {
      const obstacles = new Obstacles();
      await trial(
        checks.map(({ step }) => step),
        obstacles,
      );
      obstacles.requireNone();
    };
    const surveying = withoutRepeatedNotices(session);
    const alreadyShown = new Set<string>();
    // A server that koi installs looks like one that was there before, so the first round's choice has to last.
    let chosen: Pick<AddingSurvey, 'firstHost'> = {};
    // Each round installs something, and reveals the next need: the server's package, its cluster, the extensions.
    for (;;) {
      const seen = joinSurveys(
        await forAll(wishes, (wish) => surveyForService(executor, surveying, wish, options)),
      );
      const plan = joinPlans(
        await forAll(seen, (one) => planRound(executor, { ...chosen, ...one }, keepConfig, trial)),
      );
      chosen = { firstHost: plan.first.name };
      if (plan.risks !== undefined && plan.risks.length > 0) {
        const accepted = await acceptRisks(session, plan.risks, !dryRun && !options.yes);
        wishes = splitByUnit({ agent, words: [...words, ...accepted], name, group, priority });
        continue;
      }
      const futile = plan.preparation.find(({ title }) => alreadyShown.has(title));
      if (futile !== undefined)
        throw refused(
          `this step did not have the expected effect: ${futile.title}`,
          'do it by hand, and run the command again',
        );
      const { remarks, losses = [], preparation } = plan;
      const risks = losses.filter((one) => !alreadyShown.has(one));
      await take(remarks.filter((one) => !alreadyShown.has(withoutSizes(one))).map(remark));
      if (dryRun || options.yes || described?.mayCreate) await take(risks.map(remark));
      else if (risks.length > 0)
        await confirmByTyping(session, { word: 'add', needs: 'add-service', risks });
      await take(preparation);
      const titles = preparation.map(({ title }) => title);
      for (const text of [...remarks.map(withoutSizes), ...losses, ...titles])
        alreadyShown.add(text);
      if (plan.preparation.length > 0) {
        if (!dryRun) continue;
        await take([
          remark('checks again, and installs anything else that is missing, such as extensions'),
        ]);
      }
      const { portTrial, configuration, checks, start } = plan;
      if (dryRun) {
        // The checks show what would happen to each host's data.
        if (preparation.length === 0) await check(checks.filter(({ host }) => host.hasAgent));
        return await take([
          ...portTrial,
          ...configuration,
          ...checks.map(({ step }) => step),
          ...start.flat(),
          ...leftoverAdvice(seen).map(remark),
        ]);
      }
      await take(configuration);
      await check(checks);
      await take(start.flat());
      return void (await printResult(executor, session, seen, plan));
    }
  };
}

/** Runs `koi-setup add-service` over ssh: adds a service to all hosts, and waits until it is protected. */
export const run: Run<AddingOptions> = (session, args, options) =>
  addServiceOn(sshWith(options))(session, args, options);
