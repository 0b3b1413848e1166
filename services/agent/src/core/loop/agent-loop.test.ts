// Tables of inputs to the agent's loop and the effects that must follow, with decisions that do what the snapshot says.
import type { Action } from '@koi/lib/base/service-action';
import { NEVER } from '@koi/lib/base/time';
import test from 'ava';
import type { Decisions } from '../decisions.ts';
import { type CallMemory, type Outcome, withOutcome } from '../facts/call-memory.ts';
import type { AnyStep, End, Move, Reports } from '../facts/move.ts';
import { ON_A } from '../synchronous/snapshots.fixture.ts';
import { AgentLoop, IDLE_MAX, UNWINDS_WITHIN } from './agent-loop.ts';
import type { AgentEffect, AgentInput, CallOrder, WorkResult } from './loop-events.ts';
import { DOZING, WATCHES_EVERY } from './watch-pace.ts';

interface Snapshot {
  /** Without a move, no rule decides. */
  readonly move?: Move<AnyStep>;
  readonly hasServer?: boolean;
  readonly hasJob?: boolean;
  readonly mayTakeWrites?: boolean;
}

interface Findings {
  readonly finding?: string;
}

type Memory = CallMemory<Outcome & Findings>;

interface NamedCall extends CallOrder {
  readonly name: string;
}

/** Drives a loop, and describes its effects in words. */
class LoopTrial {
  now = 0;
  /** The memory that each decision has got. */
  readonly memories: Memory[] = [];
  readonly #loop = new AgentLoop<NamedCall, Snapshot, AnyStep, Findings, Memory>(
    this.#decisions(),
    0,
  );
  readonly #calls = new Map<string, NamedCall>();
  /** The ticket of the last effect of each kind, and of the last one of all. */
  readonly #tickets = new Map<string, number>();

  #decisions(): Decisions<Snapshot, AnyStep, Findings, Memory> {
    return {
      tables: {},
      noMemory: { startedAt: 0, outcomes: [] },
      mayDoze: true,
      decide: ({ move }, _invocation, memory) => {
        if (move === undefined) throw new Error('no rule decides');
        this.memories.push(memory);
        const said = move.kind === 'end' ? move.say : memory.said;
        return { rule: 'a-rule', move, memory: { ...memory, said } };
      },
      withOutcome,
      hasServer: ({ hasServer = true }) => hasServer,
      mayTakeWrites: ({ mayTakeWrites = false }) => mayTakeWrites,
      hasJob: ({ hasJob = false }) => hasJob,
      isReported: ({ kind }) => kind === 'chore',
    };
  }

  get deadline(): number {
    return this.#loop.deadline;
  }

  feed(input: AgentInput<NamedCall, Snapshot, Findings> | { kind: 'time' | 'late' }): string[] {
    return this.#loop.step(input, this.now).map((effect) => {
      if ('ticket' in effect)
        this.#tickets.set(effect.kind, effect.ticket).set('last', effect.ticket);
      return describe(effect);
    });
  }

  call(action: Action, more: Partial<NamedCall> = {}): string[] {
    const order = { invocation: { ...ON_A, action }, isDryRun: false, isProgramReplaced: false };
    const call = { name: action, ...order, ...more };
    this.#calls.set(call.name, call);
    return this.feed({ kind: 'call', call });
  }

  interrupt(name: string): string[] {
    const call = this.#calls.get(name);
    return call === undefined ? [] : this.feed({ kind: 'interrupted', call });
  }

  /** Ends the last work, or the last of a kind. */
  end(result: WorkResult<Snapshot, Findings>, of = 'last'): string[] {
    return this.feed({ kind: 'result', ticket: this.#tickets.get(of) ?? 0, result });
  }

  see(snapshot: Snapshot): string[] {
    return this.end({ kind: 'observed', snapshot });
  }

  /** A call up to its first decision. Returns the effects of that decision. */
  decide(action: Action, snapshot: Snapshot): string[] {
    this.call(action);
    this.end(DONE);
    return this.see(snapshot);
  }

  /** Lets time pass. The loop gets an input only at its deadlines. */
  pass(duration: number): string[] {
    const until = this.now + duration;
    const effects: string[] = [];
    while (this.deadline <= until) {
      this.now = this.deadline;
      effects.push(...this.feed({ kind: 'time' }));
    }
    this.now = until;
    return effects.filter((effect) => effect !== 'check-dismissal');
  }
}

function describe(effect: AgentEffect<NamedCall, AnyStep>): string {
  switch (effect.kind) {
    case 'observe':
      return `observe ${effect.timeout}${effect.isThorough ? ' thoroughly' : ''}`;
    case 'perform':
      return `perform ${effect.step.kind}`;
    case 'take-root-step':
      return `root ${effect.request} in ${effect.call.name}`;
    case 'say':
      return `say ${effect.text}`;
    case 'need-time':
      return `need ${effect.time}`;
    case 'answer':
      return `answer ${effect.end.ending}${effect.isStopped ? ', stopped' : ''}`;
    case 'fail':
      return `fail ${effect.cause}${effect.isFatal ? ', fatal' : ''}`;
    default:
      return 'call' in effect ? `${effect.kind} ${effect.call.name}` : effect.kind;
  }
}

const DONE = { kind: 'done' } as const;
const PERFORMED = { kind: 'performed', findings: undefined } as const;
const FAILED = { kind: 'failed', cause: 'why' } as const;

const OK: End = { kind: 'end', ending: 'ok' };
const STEP = { kind: 'step', step: { kind: 'follow' } } as const;
const WAIT = { kind: 'wait', duration: 10 } as const;

const LOOK = 'observe 3000';
const THOROUGH_LOOK = 'observe 3000 thoroughly';

test('A5: a call observes, decides and acts until it ends, and waits only when a rule says so', (t) => {
  const trial = new LoopTrial();
  trial.now = 100;
  t.deepEqual(trial.call('promote'), ['assign promote']);
  t.deepEqual(trial.end(DONE), [LOOK]);
  const move = { ...STEP, say: 'follows', needsTime: 9 };
  t.deepEqual(trial.see({ move }), ['say follows', 'need 9', 'perform follow']);
  trial.pass(40);
  t.deepEqual(trial.end({ kind: 'performed', findings: { finding: 'early' } }), [LOOK]);
  t.deepEqual(trial.see({ move: WAIT }), []);
  t.deepEqual([trial.pass(9), trial.pass(1)], [[], [LOOK]]);
  t.deepEqual(trial.see({ move: { ...OK, say: 'done' } }), ['say done', 'answer ok']);
  const outcomes = [{ step: STEP.step, finding: 'early', duration: 40 }];
  t.like(trial.memories.at(-1), { startedAt: 100, outcomes });
  trial.decide('status', { move: OK });
  t.deepEqual(trial.memories.at(-1), { startedAt: 150, outcomes: [], said: 'done' });
});

const LOOKS: readonly (readonly [Action, string])[] = [
  ['start', LOOK],
  ['master-changed', LOOK],
  ['status', THOROUGH_LOOK],
  ['before-demote', THOROUGH_LOOK],
  ['demote', 'observe 200'],
  ['stop', 'observe 200'],
  ['failed', 'observe 200'],
];

for (const [action, look] of LOOKS) {
  test(`the loop's look for ${action}: ${look}`, (t) => {
    const trial = new LoopTrial();
    trial.call(action);
    t.deepEqual(trial.end(DONE), [look]);
  });
}

test('A11: a promotion whose server may take writes fails instead of declining', (t) => {
  const snapshot = {
    move: { ...OK, ending: 'declined', say: 'why' },
    mayTakeWrites: true,
  } as const;
  t.deepEqual(new LoopTrial().decide('promote', snapshot), [
    'say the promotion failed, but the server may already be accepting writes: why',
    'answer failed',
  ]);
  t.deepEqual(new LoopTrial().decide('before-demote', snapshot), ['answer declined']);
});

const ENDS: readonly (readonly [Action, End, readonly string[]])[] = [
  ['promote', { ...OK, ending: 'declined', say: 'why' }, ['answer declined']],
  ['stop', { ...OK, ending: 'failed', say: 'why' }, ['say why', 'answer failed']],
  ['stop', OK, ['answer ok, stopped', 'leave']],
  ['demote', OK, ['answer ok']],
];

for (const [action, move, effects] of ENDS) {
  test(`the loop ends ${action} with: ${effects.join('; ')}`, (t) => {
    t.deepEqual(new LoopTrial().decide(action, { move }), effects);
  });
}

const FAILED_STEPS: readonly (readonly [Action, string, boolean])[] = [
  ['status', 'follow', true],
  ['status', 'chore', false],
  ['master-changed', 'chore', true],
  ['promote', 'follow', false],
];

for (const [action, kind, isLogged] of FAILED_STEPS) {
  test(`the loop remembers a failed ${kind} in ${action}, and ${isLogged ? 'logs it' : 'logs nothing'}`, (t) => {
    const trial = new LoopTrial();
    trial.decide(action, { move: { kind: 'step', step: { kind } } });
    const said = trial.end({ ...FAILED, isHarmless: true }).slice(0, -1);
    t.deepEqual(said, isLogged ? [`say ${kind}: why`] : []);
    trial.see({ move: OK });
    const outcome = { step: { kind }, failure: 'why', isHarmless: true, duration: 0 };
    t.deepEqual(trial.memories.at(-1)?.outcomes, [outcome]);
  });
}

/** Each leaves a call `promote` at some work. */
type Prelude = (trial: LoopTrial) => unknown;

const CHANGING: Readonly<Record<string, readonly [Prelude, WorkResult<Snapshot, Findings>]>> = {
  'its invocation': [(trial) => trial.call('promote'), DONE],
  'a step that succeeds': [(trial) => trial.decide('promote', { move: STEP }), PERFORMED],
  'a step that fails': [(trial) => trial.decide('promote', { move: STEP }), FAILED],
};

for (const [work, [prelude, result]] of Object.entries(CHANGING)) {
  test(`A5: the next call waits for one that is interrupted in ${work}`, (t) => {
    const trial = new LoopTrial();
    prelude(trial);
    t.deepEqual(trial.call('demote'), ['close promote']);
    t.deepEqual(trial.pass(UNWINDS_WITHIN - 1), []);
    t.deepEqual(trial.end(result), ['assign demote']);
    t.deepEqual(trial.pass(UNWINDS_WITHIN), []);
  });

  test(`A5: a call that is interrupted in ${work} does nothing more`, (t) => {
    const trial = new LoopTrial();
    prelude(trial);
    t.deepEqual([trial.interrupt('promote'), trial.pass(5_000), trial.end(result)], [[], [], []]);
    t.deepEqual(trial.call('demote'), ['assign demote']);
  });
}

const READING: Readonly<Record<string, Prelude>> = {
  look: (trial) => [trial.call('promote'), trial.end(DONE)],
  wait: (trial) => trial.decide('promote', { move: WAIT }),
};

for (const [work, prelude] of Object.entries(READING)) {
  test(`the next call does not wait for an interrupted ${work}`, (t) => {
    const trial = new LoopTrial();
    prelude(trial);
    t.deepEqual(trial.call('demote'), ['close promote', 'assign demote']);
    t.deepEqual(trial.end({ kind: 'observed', snapshot: { move: STEP } }, 'observe'), []);
    t.deepEqual(trial.pass(100), []);
  });

  test(`A5: no step follows an interrupted ${work}`, (t) => {
    const trial = new LoopTrial();
    prelude(trial);
    trial.interrupt('promote');
    t.deepEqual([trial.see({ move: STEP }), trial.pass(100)], [[], []]);
  });
}

test('A5: the late interruption of an earlier call does not end a demotion', (t) => {
  const trial = new LoopTrial();
  trial.decide('promote', { move: WAIT });
  trial.call('demote');
  trial.end(DONE);
  trial.interrupt('promote');
  t.deepEqual(trial.see({ move: OK }), ['answer ok']);
});

test('A5: the process ends if an interrupted step does not, however many calls come', (t) => {
  const trial = new LoopTrial();
  trial.decide('promote', { move: STEP });
  trial.call('demote');
  trial.pass(UNWINDS_WITHIN - 1);
  t.deepEqual(trial.call('stop'), ['close demote']);
  t.deepEqual(trial.pass(1), ['exit']);
  t.deepEqual([trial.end(PERFORMED), trial.deadline], [[], NEVER]);
});

test('a process that was paused reads the end of an interrupted step before it gives up', (t) => {
  const trial = new LoopTrial();
  trial.decide('promote', { move: STEP });
  trial.call('demote');
  trial.now = 2 * UNWINDS_WITHIN;
  trial.feed({ kind: 'late' });
  t.false(trial.feed({ kind: 'time' }).includes('exit'));
  t.deepEqual(trial.end(FAILED), ['assign demote']);
});

const check = (result: 'passed' | 'failed', triedAt: number) =>
  [{ name: 'disk', result, triedAt, text: `tried at ${triedAt}` }] as const;

const TOLD: Reports = {
  durable: '1.5',
  checks: check('passed', 0),
  takeover: { backlog: 0, promotion: 100 },
};

const changed = (reports: Reports): Snapshot => ({
  move: { ...OK, reports: { ...TOLD, ...reports } },
});

const WATCHES: Readonly<Record<string, readonly [Snapshot, boolean]>> = {
  'the same': [changed({}), false],
  'a newer check with the same result': [changed({ checks: check('passed', 9) }), false],
  'other lags': [changed({ lags: [{ host: 'b', unflushed: 1n, unreplayed: 1n }] }), false],
  'a slightly longer takeover': [changed({ takeover: { backlog: 200, promotion: 100 } }), false],
  'a much longer takeover': [changed({ takeover: { backlog: 900, promotion: 100 } }), true],
  'a failed check': [changed({ checks: check('failed', 0) }), true],
  'a new position': [changed({ durable: '1.6' }), true],
  'a pending restart': [changed({ pending: ['port'] }), true],
  'another ending': [{ move: { ...OK, ending: 'live', reports: TOLD } }, true],
  'the need for a step': [{ move: STEP }, true],
  'the need to wait': [{ move: WAIT }, true],
  'something that no rule decides': [{}, true],
};

for (const [seen, [snapshot, asks]] of Object.entries(WATCHES)) {
  test(`A5: a watch that sees ${seen} ${asks ? 'asks for a status' : 'asks for nothing'}`, (t) => {
    const trial = new LoopTrial();
    trial.decide('status', changed({}));
    t.deepEqual(trial.pass(WATCHES_EVERY), [THOROUGH_LOOK]);
    t.deepEqual(trial.see(snapshot), asks ? ['ask-status'] : []);
  });
}

test('a watch asks for a status after any other action, and after a look that fails', (t) => {
  const trial = new LoopTrial();
  trial.decide('status', { move: OK });
  t.deepEqual([trial.feed({ kind: 'wake' }), trial.end(FAILED)], [[THOROUGH_LOOK], ['ask-status']]);
  trial.decide('promote', { move: OK });
  trial.feed({ kind: 'wake' });
  t.deepEqual(trial.see({ move: OK }), ['ask-status']);
});

test('what a watch would say is left for the next status', (t) => {
  const trial = new LoopTrial();
  trial.decide('status', { move: { ...OK, say: 'old' } });
  trial.feed({ kind: 'wake' });
  trial.see({ move: { ...OK, say: 'new' } });
  trial.decide('status', { move: OK });
  t.is(trial.memories.at(-1)?.said, 'old');
});

test('a watch runs beside no call and no other watch, and gives way to a call at once', (t) => {
  const trial = new LoopTrial();
  trial.decide('status', { move: STEP });
  t.deepEqual([trial.feed({ kind: 'wake' }), trial.pass(WATCHES_EVERY)], [[], []]);
  trial.end(PERFORMED);
  trial.see({ move: OK });
  t.deepEqual(trial.pass(3 * WATCHES_EVERY), [THOROUGH_LOOK]);
  t.deepEqual(trial.call('promote'), ['assign promote']);
  t.deepEqual(trial.end(FAILED, 'observe'), []);
});

test('an idle loop has one deadline a second, whatever wakes it between them', (t) => {
  const trial = new LoopTrial();
  trial.pass(300);
  trial.decide('status', { move: OK });
  trial.feed({ kind: 'wake' });
  trial.see({ move: OK });
  t.is(trial.deadline, WATCHES_EVERY);
  trial.now = WATCHES_EVERY;
  t.deepEqual(trial.feed({ kind: 'time' }), ['check-dismissal', THOROUGH_LOOK]);
  t.is(trial.deadline, 2 * WATCHES_EVERY);
});

const STEADY = { ...TOLD, rest: 5_000 };

/** Answers a status every five seconds, and each watch, with the same reports. Returns the number of watches. */
function watchesIn(trial: LoopTrial, seconds: number, reports: Reports): number {
  const snapshot = { move: { ...OK, reports } };
  let watches = 0;
  for (let second = 0; second < seconds; second += 1) {
    if (second % 5 === 0) trial.decide('status', snapshot);
    if (trial.pass(1_000).length === 0) continue;
    watches += 1;
    trial.see(snapshot);
  }
  return watches;
}

test('a steady server that has been idle for a while is watched only once between two statuses', (t) => {
  const trial = new LoopTrial();
  t.is(watchesIn(trial, DOZING.after / 1_000, STEADY), DOZING.after / WATCHES_EVERY);
  watchesIn(trial, 5, STEADY);
  t.is(watchesIn(trial, 60, STEADY), 12);
  t.is(watchesIn(trial, 10, { ...STEADY, durable: '1.6' }), 10, 'a status has seen a commit');
});

test('a watch that sees a commit ends the dozing', (t) => {
  const trial = new LoopTrial();
  watchesIn(trial, 60, STEADY);
  trial.decide('status', { move: { ...OK, reports: STEADY } });
  t.deepEqual(trial.pass(DOZING.every), [THOROUGH_LOOK]);
  t.deepEqual(trial.see(changed({ durable: '1.6' })), ['ask-status']);
  t.is(trial.deadline, trial.now + WATCHES_EVERY);
});

test('on a busy server a status replaces the watch, as long as koi-runner runs one', (t) => {
  const trial = new LoopTrial();
  const commit = (durable: string) => {
    trial.decide('status', { move: { ...OK, reports: { ...STEADY, durable } } });
    return trial.pass(WATCHES_EVERY);
  };
  t.deepEqual(['1.6', '1.7', '1.8', '1.9'].flatMap(commit), [
    THOROUGH_LOOK,
    THOROUGH_LOOK,
    'ask-status',
    'ask-status',
  ]);
  t.deepEqual(trial.pass(WATCHES_EVERY), [THOROUGH_LOOK], 'no status runs in maintenance');
  t.deepEqual(commit('1.9'), [THOROUGH_LOOK], 'the commits have ended');
});

test('a server that is not steady is watched each second, however long nothing changes', (t) => {
  t.is(watchesIn(new LoopTrial(), 90, TOLD), 90);
});

test("root's steps of jobs wait for a call, and an interrupted one for the next call", (t) => {
  const trial = new LoopTrial();
  t.deepEqual(trial.feed({ kind: 'root-needed', request: 1 }), ['ask-status']);
  trial.feed({ kind: 'root-needed', request: 2 });
  trial.call('status');
  t.deepEqual([trial.end(DONE), trial.end(DONE)], [['root 1 in status'], ['root 2 in status']]);
  trial.call('promote');
  t.deepEqual(trial.end(FAILED), ['assign promote']);
  t.deepEqual([trial.end(DONE), trial.end(DONE)], [['root 2 in promote'], [LOOK]]);
});

const FAULTS: Readonly<Record<string, readonly [WorkResult<Snapshot, Findings>, string, string]>> =
  {
    'a file that cannot be read': [{ ...FAILED, isSystemError: true }, 'fail why', 'assign stop'],
    'any other error of a look': [FAILED, 'fail why, fatal', 'close stop'],
    'a situation without a rule': [
      { kind: 'observed', snapshot: {} },
      'fail no rule decides, fatal',
      'close stop',
    ],
  };

for (const [fault, [result, answer, next]] of Object.entries(FAULTS)) {
  test(`A6: ${fault} is a fault of the agent`, (t) => {
    const trial = new LoopTrial();
    trial.call('status');
    trial.end(DONE);
    t.deepEqual([trial.end(result), trial.call('stop')], [[answer], [next]]);
  });
}

const IDLE: Readonly<Record<string, readonly [Snapshot, string]>> = {
  'neither a server nor a job': [{ hasServer: false }, 'leave'],
  'a server': [{}, THOROUGH_LOOK],
  'a job': [{ hasServer: false, hasJob: true }, THOROUGH_LOOK],
};

for (const [work, [snapshot, effect]] of Object.entries(IDLE)) {
  test(`without calls, a loop with ${work} comes to: ${effect}`, (t) => {
    const trial = new LoopTrial();
    trial.pass(IDLE_MAX);
    trial.decide('status', { ...snapshot, move: OK });
    const early = trial.pass(IDLE_MAX);
    t.false(early.includes('leave'));
    t.deepEqual([...early, ...trial.pass(WATCHES_EVERY)], [effect]);
  });
}

test('a replaced program leaves at the next call, but finishes its job first', (t) => {
  const trial = new LoopTrial();
  trial.decide('status', { move: OK, hasJob: true });
  t.deepEqual(trial.call('status', { isProgramReplaced: true }), ['assign status']);
  trial.end(DONE);
  trial.see({ move: OK });
  t.deepEqual(trial.call('status', { isProgramReplaced: true }), ['close status', 'leave']);
});

test('a dismissed process interrupts its call, and does nothing more', (t) => {
  const trial = new LoopTrial();
  trial.decide('promote', { move: STEP });
  t.deepEqual(trial.feed({ kind: 'dismissed' }), ['close promote', 'leave']);
  t.deepEqual([trial.end(PERFORMED), trial.deadline], [[], NEVER]);
});

const DRY_RUNS = [
  [DONE, ['answer ok', 'leave']],
  [FAILED, ['say refused: why', 'answer failed', 'leave']],
] as const;

for (const [result, effects] of DRY_RUNS) {
  test(`a dry run that has ${result.kind} takes no step, and ends the process`, (t) => {
    const trial = new LoopTrial();
    trial.call('status', { isDryRun: true });
    t.deepEqual(trial.end(DONE), ['dry-run status']);
    t.deepEqual(trial.end(result), [...effects]);
  });
}
