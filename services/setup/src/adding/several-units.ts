// Lets one `add-service` take several systemd units. Each becomes a service, and all start on the same host.
import { misused, refused } from '@koi/lib/terminal/command-failure';
import type { AddingPlan } from './adding-plan.ts';
import type { AddingSurvey } from './adding-survey.ts';
import type { Draft, ServiceArguments } from './service-draft.ts';
import { namesOf } from './service-recipe.ts';
import { requireOwnJob } from './timer-recipe.ts';

export type Several<One> = readonly [One, ...One[]];

const UNIT = 'unit=';

/** The units stay below an address, which usually follows ten numbers later. */
const RISE_MAX = 9;
const PRIORITY_MAX = 99;

const keyOf = (word: string) => word.split('=')[0];

const TIMER_AGENT = 'systemd-timer';

const isTimer = ({ draft }: AddingSurvey) => draft.agent.name === TIMER_AGENT;

/** Whether a setting is for any agent, and neither for a unit nor a check of an application. */
const suitsTimer = (word: string) => !/^(base-unit|triggers?|status\.(master|standby))=/.test(word);

/**
 * Splits a command line into one for each unit. A unit has the settings that follow it, and those before the first
 * unit. `unit=[a, b]` gives two units the same settings. Timers get their own agent, and come last. They do not share
 * the settings that only suit a service.
 */
export function splitByUnit(wish: ServiceArguments): Several<ServiceArguments> {
  if (wish.agent !== 'systemd-unit' && wish.agent !== TIMER_AGENT) return [wish];
  const starts = wish.words.flatMap((word, index) => (word.startsWith(UNIT) ? index : []));
  const shared = wish.words.slice(0, starts[0]);
  const all = starts.flatMap((start, index) => {
    const [word = '', ...own] = wish.words.slice(start, starts[index + 1]);
    const inherited = shared.filter(
      (one) => starts.length === 1 || !own.map(keyOf).includes(keyOf(one)),
    );
    const units = word.slice(UNIT.length).match(/[^\s,"'[\]]+/g) ?? [''];
    return units.map((unit) => {
      if (wish.agent === TIMER_AGENT || !unit.endsWith('.timer'))
        return { ...wish, words: [UNIT + unit, ...inherited, ...own] };
      const unsuitable = own.find((one) => units.length === 1 && !suitsTimer(one));
      if (unsuitable !== undefined)
        throw misused(
          `${keyOf(unsuitable)} does not apply to the timer ${unit}`,
          'put it directly after the unit= that it applies to',
        );
      const words = [UNIT + unit, ...[...inherited, ...own].filter(suitsTimer)];
      return { ...wish, agent: TIMER_AGENT, words };
    });
  });
  const rankOf = ({ agent }: ServiceArguments) => Number(agent === TIMER_AGENT);
  const [first = wish, ...others] = all.toSorted((one, other) => rankOf(one) - rankOf(other));
  if (others.length > 0 && wish.name !== undefined)
    throw misused(
      '--name cannot be used with several units, because each unit becomes a separate service',
      'leave out --name',
    );
  return [first, ...others.map((one) => ({ ...one, priority: undefined }))];
}

function requireCompatible(drafts: readonly Draft[]): void {
  const twin = drafts.find((one) =>
    drafts.some((other) => other !== one && other.name === one.name),
  );
  if (twin !== undefined)
    throw misused(
      `two units would both become the service ${twin.name}`,
      'list each unit only once, or add one of them separately with --name',
    );
  if (new Set(drafts.map(({ group }) => group)).size > 1)
    throw refused(
      `${namesOf(drafts)} would be in different groups`,
      'add --group, or leave out the units that koi already manages',
    );
}

/** The host on which koi runs one of the units, or else the one with most active units. The master wins a tie. */
function firstHostOf(all: Several<AddingSurvey>): string {
  const [{ home, targets }] = all;
  const active = all
    .flatMap((one) => one.targets)
    .filter(({ inventory }) => inventory.unit?.isActive);
  const countOn = (host: string) => active.filter(({ name }) => name === host).length;
  const busiest = targets.reduce(
    (best, one) => (countOn(one.name) > countOn(best.name) ? one : best),
    active.length === 0 ? all[0].usual : home,
  );
  return (all.find(({ promoted }) => promoted)?.promoted ?? busiest).name;
}

/**
 * Gives the units one first host, and rising priorities. A unit with `status.master` shares its priority with the
 * following ones: its promotion waits for that check, which may need them.
 */
export function joinSurveys(all: Several<AddingSurvey>): Several<AddingSurvey> {
  const [first, ...others] = all;
  if (others.length === 0) return all;
  requireCompatible(all.map(({ draft }) => draft));
  const units = all.map(({ draft }) => draft.settings);
  for (const timer of all.filter(isTimer)) requireOwnJob(timer, units);
  const firstHost = firstHostOf(all);
  const joined: [AddingSurvey, ...AddingSurvey[]] = [{ ...first, firstHost }];
  for (const seen of others) {
    const { existing, priority: usual = 0 } = seen.draft;
    const earlier = joined.flatMap(({ draft }) => draft.priority ?? []);
    const isChecked = joined.some(({ draft }) => 'master' in Object(draft.settings['status']));
    const rise = isChecked || joined.length > RISE_MAX ? 0 : 1;
    const priority =
      earlier.length === 0 || isTimer(seen)
        ? usual
        : Math.min(PRIORITY_MAX, Math.max(...earlier) + rise);
    joined.push({ ...seen, firstHost, draft: existing ? seen.draft : { ...seen.draft, priority } });
  }
  return joined;
}

/** Joins the plans of units, which have no preparation. Each stage ends for all units before the next one starts. */
export function joinPlans(all: Several<AddingPlan>): AddingPlan {
  const [first] = all;
  if (all.length === 1) return first;
  const start = first.start.map((_, stage) => {
    const steps = all.flatMap((plan) => plan.start[stage] ?? []);
    const [promote] = steps.filter(({ kind }) => kind === 'promote');
    if (promote !== undefined) return [promote];
    // The last of these steps does the work of all equal ones.
    return steps.filter(
      (step) =>
        !['reconfigure', 'await-ready'].includes(step.kind) ||
        step === steps.findLast(({ title }) => title === step.title),
    );
  });
  return {
    ...first,
    remarks: [...new Set(all.flatMap(({ remarks }) => remarks))],
    configuration: all.flatMap(({ configuration }) => configuration),
    checks: all.flatMap(({ checks }) => checks),
    start,
  };
}
