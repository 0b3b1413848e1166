// Runs the trial of one service for `koi-admin try`: each script twice, a status after each step, and finally a
// kill as after a lost lease.

import { setTimeout as sleep } from 'node:timers/promises';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';
import type { CheckedRole, TakedownReason } from '@koi/lib/base/service-action';
import { type Duration, describeDuration } from '@koi/lib/base/time';
import { scriptTimeouts } from '@koi/lib/config/config';
import { checkTimesOf, timeoutOf } from '../core/facts/options.ts';
import type { Level } from '../core/facts/record.ts';
import type { Action } from '../core/facts/service-definition.ts';
import { describeEnd, type Outcome, outcomeOf } from '../core/service/script-outcome.ts';
import { runCheck } from '../io/script/check-runner.ts';
import {
  isExpectedStatus,
  judgeStatus,
  judgeTime,
  MEANING,
  REPLACED_AGENT,
  type TrialStep,
} from './findings.ts';
import { type Permission, TrialRefusal } from './trial-permission.ts';
import { openTrialScripts, type TrialSetting } from './trial-scripts.ts';

/** How long processes may take to end after a stop. */
const LINGER_MAX: Duration = 3_000;

/** The wait before a status is checked again that may still change. */
const ASK_AGAIN: Duration = 500;

const LEVELS: Readonly<Partial<Record<ServiceState | Outcome, Level>>> = {
  [ServiceState.STARTING]: 'started',
  [ServiceState.STARTED]: 'started',
  [ServiceState.DEMOTING]: 'promoted',
  [ServiceState.PROMOTING]: 'promoted',
  [ServiceState.PROMOTED]: 'promoted',
  'found-promoted': 'promoted',
  'found-standby': 'started',
  'found-live': 'started',
  'found-stopped': 'stopped',
};

/** Thrown when the trial has to end early. */
class Interruption extends Error {}

/**
 * Tests a service for `koi-admin try`: runs start, promote, demote and stop twice each as far as permitted, checks the
 * status after each step, tries a kill, and restores the earlier state. Returns the steps and findings in the form of
 * `--json`. `say` prints progress for the user.
 */
export async function runTrial(
  setting: TrialSetting,
  permission: Permission,
  say: (text: string) => void,
) {
  const { config, entry, onInterrupt } = setting;
  const { runner, objection, lost } = permission;
  const scripts = openTrialScripts(setting, runner);
  const steps: { readonly action: Action; readonly result: string; readonly ms: number }[] = [];
  const findings: string[] = [];
  const answers = new Map<TrialStep, Outcome>();
  /** A service without a start script counts as a standby whenever it is not promoted. */
  const needsNoStart = entry.missing?.includes('start') === true;
  /** Why promote and demote were not tried. Empty if they were. */
  let untried = '';
  /** Why the trial has ended early. Empty if it has not. */
  let over = '';
  /** The highest state in which the service may be. */
  let level: Level = 'stopped';
  /** Ends the running check. */
  let checkStop = new AbortController();

  /** Ends the trial and its running script early. The service is then taken down. */
  function interrupt(reason: string): void {
    over ||= reason;
    scripts.cutShort();
    checkStop.abort();
  }

  async function run(): Promise<void> {
    const before = await findLevel();
    level = before;
    if (before !== 'stopped') {
      say(
        `${entry.name} is ${before}: it will be taken down now, and ${before} again at the end\n`,
      );
      await takeDown();
    }
    try {
      await tryAll();
      // A check can take the place of a status script.
      if (!entry.status?.master || !entry.missing?.includes('status'))
        findings.push(...judgeStatus(answers));
    } catch (error) {
      if (!(error instanceof Interruption)) throw error;
      say(`\nthe trial was aborted: ${over}\n`);
    }
    await takeDown();
    if (before === 'stopped' || lost.aborted) return;
    scripts.handOver();
    let { said } = await begin('start');
    if (before === 'promoted' && !lost.aborted) ({ said } = await begin('promote'));
    // Takes down a service that was started just before the trial had to end.
    if (lost.aborted) await takeDown();
    else if (said !== 'succeeded') findings.push(`it could not be ${before} again: repair it now`);
  }

  /** Finds the state of the service before the trial. */
  async function findLevel(): Promise<Level> {
    const state = runner?.services.find(({ name }) => name === entry.name)?.state;
    const known = LEVELS[state ?? ServiceState.STOPPED] ?? 'stopped';
    const { end } = await scripts.run('status', known === 'promoted');
    const seen = LEVELS[outcomeOf('status', end)] ?? known;
    const found = seen === 'started' && needsNoStart ? 'stopped' : seen;
    if (runner === undefined && found !== 'stopped') {
      throw new TrialRefusal(
        `${entry.name} is ${found}, although koi-runner is not running\nstop it first`,
      );
    }
    if (found === 'promoted' && objection !== '') {
      throw new TrialRefusal(
        `${entry.name} is promoted, and could not be promoted again after the trial: ${objection}`,
      );
    }
    return found;
  }

  async function tryAll(): Promise<void> {
    if ((await twice('start')) === undefined) return;
    const isReady = await askStatus('start');
    await tryCheck('standby');
    untried = objection;
    if (!isReady) untried ||= 'its status does not say that it can be promoted';
    const isMaster = untried === '' && (await twice('promote')) !== undefined;
    if (isMaster && (await askStatus('promote'))) await tryCheck('master');
    if (level === 'promoted') {
      const took = await twice('demote', 'lost-lease');
      findings.push(...judgeTime('demote', took ?? 0, config));
      await askStatus('demote');
    }
    await twice('stop', 'planned');
    await askStatus('stop');
    await clear();
    if (isMaster) await tryKill();
  }

  /** Runs the check of a role, if there is one. That of the master is repeated for as long as a start may take. */
  async function tryCheck(role: CheckedRole): Promise<void> {
    const check = entry.status?.[role];
    if (check === undefined) return;
    const { timeout, start } = checkTimesOf(entry, scriptTimeouts(config));
    const begun = performance.now();
    const attempt = async () => {
      checkStop = new AbortController();
      const found =
        over || (await runCheck(check, scripts.checkPlace(), timeout, checkStop)).problem;
      if (over !== '') throw new Interruption();
      return found;
    };
    let problem = await attempt();
    if (role === 'master' && problem !== '')
      say(`  check    waiting up to ${describeDuration(start)} for status.master: ${problem}\n`);
    while (role === 'master' && problem !== '' && performance.now() - begun < start) {
      await sleep(ASK_AGAIN);
      problem = await attempt();
    }
    const took = performance.now() - begun;
    const result = `status.${role} ${problem === '' ? 'passes' : `fails: ${problem}`}`;
    say(`  check    ${result}, ${describeDuration(took)}\n`);
    steps.push({ action: 'status', result, ms: Math.round(took) });
    if (problem !== '') findings.push(result);
  }

  /** Promotes and kills the service, and checks what survives and what its status reports. */
  async function tryKill(): Promise<void> {
    if ((await succeed('start')) === undefined) return;
    if ((await succeed('promote')) === undefined) return;
    const hadProcesses = scripts.processes().length > 0;
    say('  kill, as after a lost lease\n');
    await scripts.kill();
    const left = scripts.processes();
    if (left.length > 0) {
      const why = scripts.hasGroupsOnly()
        ? 'They have left the process group of their script (setsid, a double fork), and this host has no cgroups: ' +
          'start them so that they stay in the group, or run koi-runner the way its systemd unit does'
        : 'They have left the cgroup of the service: name their own cgroup with koi_kill_cgroup';
      findings.push(`some processes survived a kill: ${list(left)}. ${why}`);
    }
    const { said } = await step('status');
    const { place } = entry;
    // An agent's status script knows what a kill leaves, such as an address.
    const isOwn = place.kind === 'executable' || !place.settings?.shared.includes('status');
    if (isOwn && hadProcesses && left.length === 0) noteStatus('kill', said);
    const { took } = await step('stop', 'lost-lease');
    // A kill alone does not take such a service down.
    if (said === 'found-promoted') findings.push(...judgeTime('stop', took, config));
  }

  /** Runs a script twice. Returns how long the first run took, or undefined if it failed. */
  async function twice(action: Action, reason?: TakedownReason): Promise<Duration | undefined> {
    const took = await succeed(action, reason);
    if (took !== undefined) await succeed(action, reason, true);
    return took;
  }

  /** Runs a script that has to succeed. Returns how long it took, or undefined if it failed. */
  async function succeed(action: Action, reason?: TakedownReason, isAgain = false) {
    const { said, how, took } = await step(action, reason);
    if (said === 'succeeded') return took;
    if (said === 'declined') untried = `it has declined to be promoted: ${how}`;
    else if (!isAgain) findings.push(how);
    else {
      const remedy = 'The script must complete any unfinished work, and succeed if there is none';
      findings.push(`when run a second time, ${how}. ${remedy}`);
    }
    return undefined;
  }

  /**
   * Runs the status script until its answer is right, for as long as koi would wait, and returns whether it was. After
   * start, the service also has to be promotable, if the trial may promote it.
   */
  async function askStatus(after: TrialStep): Promise<boolean> {
    const { fall = 1, every = config.timing.status } = entry.status ?? {};
    const begun = performance.now();
    for (;;) {
      const { said } = await step('status');
      const isBehind = after === 'start' && said === 'found-live' && objection === '';
      const longest = isBehind
        ? timeoutOf('start', entry, scriptTimeouts(config))
        : (fall - 1) * every;
      const isRight = isExpectedStatus(after, noteStatus(after, said)) && !isBehind;
      if (isRight || performance.now() - begun >= longest) return isRight;
      await sleep(ASK_AGAIN);
    }
  }

  /** Keeps the last status after a step, and returns it as a service with a start script would give it. */
  function noteStatus(after: TrialStep, said: Outcome): Outcome {
    const isDown = after === 'stop' || after === 'kill';
    const told = isDown && needsNoStart && said === 'found-standby' ? 'found-stopped' : said;
    answers.set(after, told);
    return told;
  }

  /** Runs a script, unless the trial has to end. */
  async function step(action: Action, reason?: TakedownReason) {
    if (over !== '') throw new Interruption();
    const result = await begin(action, reason);
    if (over !== '') throw new Interruption();
    return result;
  }

  /** Runs a script even if the trial has to end, and prints and records its result. */
  async function begin(action: Action, reason?: TakedownReason) {
    say(`  ${action.padEnd(8)} `);
    if (action === 'start') level = 'started';
    if (action === 'promote') level = 'promoted';
    const promoted = level === 'promoted' || action === 'demote';
    const { end, reported, took } = await scripts.run(action, promoted, reason);
    const said = outcomeOf(action, end, reported);
    if (said === 'declined' || (said === 'succeeded' && action === 'demote')) level = 'started';
    if (said === 'succeeded' && action === 'stop') level = 'stopped';
    const lines = scripts.lastLines();
    const last = lines.at(-1) ? `: ${lines.at(-1)}` : '';
    const how = escapeControlCharacters(reported.declined ?? `${describeEnd(action, end)}${last}`);
    const result = action === 'status' ? (MEANING[said] ?? how) : said === 'succeeded' ? said : how;
    say(`${result}, ${describeDuration(took)}\n`);
    const isReplaced = scripts.hasReplacedAgent();
    if (isReplaced && !findings.includes(REPLACED_AGENT)) findings.push(REPLACED_AGENT);
    // The result of a failed step has the last line already.
    const output = said === 'failed' ? lines.slice(0, -1) : isReplaced ? lines : [];
    for (const line of output) say(`    | ${escapeControlCharacters(line)}\n`);
    steps.push({ action, result, ms: Math.round(took) });
    return { said, how, took };
  }

  /** Takes the service down, in any case. */
  async function takeDown(): Promise<void> {
    const reason = lost.aborted ? 'lost-lease' : 'planned';
    if (level === 'promoted') await begin('demote', reason);
    if (level !== 'stopped') await begin('stop', reason);
    await clear();
  }

  /** Kills the processes that a stop script has left. */
  async function clear(): Promise<void> {
    const begun = performance.now();
    while (scripts.processes().length > 0 && performance.now() - begun < LINGER_MAX)
      await sleep(50);
    const left = scripts.processes();
    // If koi-runner acts again, it has its own processes there.
    if (left.length === 0 || lost.aborted) return;
    const finding = `some processes survived the stop script: ${list(left)}. It must wait for them to exit`;
    if (over === '') findings.push(finding);
    await scripts.kill();
    scripts.endEscaped();
  }

  lost.addEventListener('abort', () => interrupt(lost.reason));
  if (lost.aborted) interrupt(lost.reason);
  onInterrupt(() => interrupt('it was interrupted'));
  await run().finally(() => scripts.close());
  const passed = findings.length === 0 && over === '';
  return { service: entry.name, passed, findings, untried, interrupted: over, steps };
}

/** The first few processes. */
function list(processes: readonly string[]): string {
  return [...processes.slice(0, 5), ...(processes.length > 5 ? ['…'] : [])].join(', ');
}
