// Reads a story's first command, which describes its cluster: the hosts with their daemons, protocol times and
// clocks. Only details of a few milliseconds are random, such as the length of a script.

import { PRESET_NAMES, PRESETS } from '@koi/lib/config/timing-rules';
import type { CommitPolicy } from '@koi/lib/protocol/in-sync-set';
import type { HostPlan, Plan, RedisPlan, ServicePlan } from '../plan/plan.ts';
import { PROXY } from '../plan/plan.ts';
import { type Line, parseDuration, ScenarioRefusal } from './scenario-text.ts';

/** The largest error of a clock's rate (P10, drift). */
const CLOCK_ERROR_MAX = 0.01;

/** The most electors and the most runners in a story. */
const NODES_MAX = 7;

/** Latency between two hosts in one direction, in milliseconds. It is constant. */
const LATENCY = 0.2;

/** The longest write of a healthy disk, in milliseconds. */
const DISK_SLOW = 2;

/** The options of the command with their default values. */
const DEFAULTS = {
  electors: '3',
  runners: '3',
  times: 'default',
  grace: '',
  lease: '',
  jitter: '0s',
  priorities: '',
  'runner-priorities': '',
  passive: '',
  rates: '',
  services: 's1:10',
  group: '',
  restarts: '',
  'no-failover': '',
  checked: '',
  first: '1s',
  status: '10s',
  recovery: '2s',
  fall: '1',
  rise: '1',
  commits: '',
  redis: '',
  'read-replicas': '',
  delay: '0s',
  suspend: '',
  seed: '1',
} as const;

const FLAGS = [
  'apart',
  'preempt',
  'deaf',
  'unsent-arrives',
  'wire',
  'plain-status',
  'all-scripts',
  'mysql',
  'second-database',
  'pgbouncer',
  'mirror',
  'unasked',
  'later-group',
  'watchdogs',
] as const;

const COMMIT_POLICIES: readonly CommitPolicy[] = ['available', 'strict', 'off'];

const PERSISTENCES: readonly RedisPlan['persistence'][] = ['dumps', 'aof', 'none'];

type Option = keyof typeof DEFAULTS;
type Flag = (typeof FLAGS)[number];

/** Everything needed to play a story. */
export interface ScenarioPlan {
  readonly plan: Plan;
  /** Whether messages that a closed stream had not sent yet still arrive after the end of a cut. */
  readonly unsentArrives: boolean;
}

/** Reads the `cluster` command. Throws a `ScenarioRefusal` if it is invalid. */
export function parseCluster(line: Line): ScenarioPlan {
  const wish = new ClusterOptions(line);
  const { flags } = wish;
  const electors = wish.count('electors');
  const runners = wish.count('runners');
  const name = wish.oneOf('times', ...PRESET_NAMES);
  const preset = PRESETS[name];
  const masterLease = wish.value('lease') === '' ? preset.masterLease : wish.duration('lease');
  const demoteGrace = wish.value('grace') === '' ? preset.demoteGrace : wish.duration('grace');
  const recoveryDelay = wish.duration('recovery');
  const commits = wish.commits();
  const plan: Plan = {
    seed: wish.number('seed'),
    hosts: layOut(wish, electors, runners),
    times: { ...preset, masterLease, demoteGrace },
    fast: name === 'fast',
    gentle: false,
    lone: false,
    preempt: flags.has('preempt'),
    initialPromotion: wish.duration('first'),
    forgetAfter: 1_800_000,
    statusInterval: wish.duration('status'),
    recoveryDelay,
    weather: { least: LATENCY, jitter: wish.duration('jitter'), loss: 0, retransmission: LATENCY },
    diskSlow: DISK_SLOW,
    manners: {
      slow: 0,
      hangs: 0,
      fails: 0,
      ignoresTerm: flags.has('deaf') ? 1 : 0,
      tellsTruth: !flags.has('plain-status'),
      ...(commits && { talks: { declines: 0, fall: wish.number('fall') } }),
    },
    faultEvery: Number.POSITIVE_INFINITY,
    faultKinds: [],
    faultLasts: 0,
    orderEvery: 0,
    stormLasts: 0,
    overWire: flags.has('wire'),
    grouped: wish.list('group').length > 0 || flags.has('later-group'),
    commits,
    isMysql: flags.has('mysql'),
    hasSecondDatabase: flags.has('second-database'),
    hasWatchdogs: flags.has('watchdogs'),
    hasPoolers: flags.has('pgbouncer'),
    hasMirror: flags.has('mirror'),
    redis: wish.redis(),
    ...(wish.value('suspend') !== '' && { suspendFor: wish.duration('suspend') }),
    unasked: flags.has('unasked'),
    replicas: {
      hosts: wish.list('read-replicas'),
      delay: wish.duration('delay'),
      areChanged: false,
    },
  };
  return { plan, unsentArrives: flags.has('unsent-arrives') };
}

/** The options given in the command. An unknown one is refused by name. */
class ClusterOptions {
  readonly #line: Line;
  readonly #values = new Map<string, string>(Object.entries(DEFAULTS));
  readonly flags = new Set<Flag>();

  constructor(line: Line) {
    this.#line = line;
    for (const word of line.text.split(/\s+/).slice(1)) {
      const [key = '', value] = word.split('=', 2);
      const flag = FLAGS.find((known) => known === word);
      if (flag !== undefined) this.flags.add(flag);
      else if (value !== undefined && this.#values.has(key)) this.#values.set(key, value);
      else throw this.#refusal(`unknown: ${word}`);
    }
  }

  #refusal(text: string): ScenarioRefusal {
    const known = [...this.#values.keys()].map((key) => `${key}=`).concat(FLAGS);
    return new ScenarioRefusal(this.#line.number, `${text} (known: ${known.join(' ')})`);
  }

  value(option: Option): string {
    return this.#values.get(option) ?? '';
  }

  oneOf<Choice extends string>(option: Option, ...choices: readonly Choice[]): Choice {
    const value = choices.find((choice) => choice === this.value(option));
    if (value === undefined) throw this.#refusal(`${option} is ${choices.join(' or ')}`);
    return value;
  }

  /** Undefined: no service replicates its data. */
  commits(): CommitPolicy | undefined {
    const value = this.value('commits');
    const policy = COMMIT_POLICIES.find((one) => one === value);
    if (policy !== undefined || value === '') return policy;
    throw this.#refusal(`commits is ${COMMIT_POLICIES.join(' or ')}`);
  }

  /** Undefined: no service is Redis. */
  redis(): RedisPlan | undefined {
    const value = this.value('redis');
    const persistence = PERSISTENCES.find((one) => one === value);
    if (persistence === undefined && value !== '')
      throw this.#refusal(`redis is ${PERSISTENCES.join(' or ')}`);
    return persistence && { persistence, copyDelay: 0 };
  }

  number(option: Option): number {
    const value = Number(this.value(option));
    if (!Number.isSafeInteger(value) || value < 0) throw this.#refusal(`${option} is a number`);
    return value;
  }

  count(option: Option): number {
    const value = this.number(option);
    if (value > NODES_MAX) throw this.#refusal(`${option} are at most ${NODES_MAX}`);
    return value;
  }

  duration(option: Option): number {
    const value = parseDuration(this.value(option));
    if (value === undefined) throw this.#refusal(`${option} is a time, as in 500ms`);
    return value;
  }

  list(option: Option): readonly string[] {
    return this.value(option).split(',').filter(Boolean);
  }

  /** Reads a list of numbers; missing ones have the default value. */
  numbers(option: Option, otherwise: readonly number[]): readonly number[] {
    const list = this.list(option).map(Number);
    if (list.length === 0) return otherwise;
    if (list.length !== otherwise.length || list.some(Number.isNaN)) {
      throw this.#refusal(`${option} are ${otherwise.length} numbers`);
    }
    return list;
  }

  rates(hosts: number): readonly number[] {
    const rates = this.numbers('rates', Array<number>(hosts).fill(1));
    // The tolerance is for rounding: 1.01 - 1 is slightly more than 0.01.
    if (rates.some((rate) => Math.abs(rate - 1) > CLOCK_ERROR_MAX + 1e-9)) {
      throw this.#refusal(`rates are within ${CLOCK_ERROR_MAX} of 1`);
    }
    return rates;
  }

  services(option: 'services' | 'group'): readonly ServicePlan[] {
    const every = this.commits() && { every: this.duration('status') };
    const status = { ...every, fall: this.number('fall'), rise: this.number('rise') };
    const extra = this.flags.has('all-scripts')
      ? (['before-demote', 'master-changed'] as const)
      : [];
    return this.list(option).map((word) => {
      const [name = '', priority] = word.split(':');
      return {
        name,
        priority: priority === undefined ? undefined : Number(priority),
        status,
        extra: name === PROXY.name ? PROXY.extra : extra,
        onFailure: this.#policyOf(name),
        ...(this.list('checked').includes(name) && {
          status: { ...status, master: { url: 'http://localhost/' } },
          timeouts: { promote: 5_000 },
        }),
      };
    });
  }

  #policyOf(service: string): ServicePlan['onFailure'] {
    const word = this.list('restarts').find((one) => one.startsWith(`${service}:`));
    const failover = !this.list('no-failover').includes(service);
    if (word === undefined && failover) return undefined;
    return { restarts: Number(word?.split(':')[1] ?? 0), failover };
  }
}

/**
 * Creates hosts a, b, c and so on. Electors are placed from the first host on, and runners on the same hosts or, if
 * the story wants that, on hosts of their own. Electors rank from a downwards and runners upwards, so that leader and
 * master are on different hosts by default.
 */
function layOut(wish: ClusterOptions, electors: number, runners: number): readonly HostPlan[] {
  const apart = wish.flags.has('apart');
  const before = apart ? electors : 0;
  const count = Math.max(electors, before + runners);
  const indexes = (length: number) => Array.from({ length }, (_, index) => index);
  const rates = wish.rates(count);
  const ranks = wish.numbers(
    'priorities',
    indexes(electors).map((index) => electors - index),
  );
  const order = wish.numbers(
    'runner-priorities',
    indexes(runners).map((index) => index + 1),
  );
  const passive = wish.list('passive');
  return indexes(count).map((index) => {
    const letter = String.fromCharCode('a'.charCodeAt(0) + index);
    const priority = ranks[index];
    const runnerPriority = order[index - before];
    const runner = `r-${letter}`;
    return {
      name: `host-${letter}`,
      elector: priority === undefined ? undefined : { name: `e-${letter}`, priority },
      runner:
        runnerPriority === undefined
          ? undefined
          : {
              name: runner,
              priority: runnerPriority,
              mode: passive.includes(runner) ? 'passive' : 'active',
              services: wish.services('services'),
              groupServices: wish.services('group'),
            },
      rate: rates[index] ?? 1,
      zero: 1_000_000 * (index + 1),
    };
  });
}
