// Interrupts a command of koi-setup at every moment, on hosts in memory. A moment is the gap before or after an effect
// that cannot be divided, so a step with several effects is also interrupted in its middle.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { Failure } from '@koi/lib/terminal/command-failure';
import type { CommandRun, Terminal } from '@koi/lib/terminal/terminal';
import type { Clock } from '../../../../services/setup/src/hosts/setup-steps.ts';

/** The process of the command is gone. Code that catches this gets it again at its next effect or sleep. */
class Killed extends Error {}

/** The time of hosts in memory. It passes only in sleeps, and every effect on a host goes through `effect`. */
export class Moments implements Clock {
  /** The effects so far. */
  readonly trace: string[] = [];
  /** Runs after each effect and each sleep. */
  onChange: () => void = () => {};
  /** Runs before and after each effect. */
  onMoment: (moment: string) => void = () => {};
  isKilled = false;
  #time = 0;

  now(): Duration {
    return this.#time;
  }

  async sleep(time: Duration): Promise<void> {
    this.requireAlive();
    this.pass(time);
  }

  /** Lets time pass without a command. */
  pass(time: Duration): void {
    this.#time += time;
    this.onChange();
  }

  /** `change` must look itself whether its host still has power: a fault may strike just before it. */
  effect<Result>(what: string, change: () => Result): Result {
    this.requireAlive();
    this.onMoment(`before ${what}`);
    this.requireAlive();
    this.trace.push(what);
    const result = change();
    this.onChange();
    this.onMoment(`after ${what}`);
    this.requireAlive();
    return result;
  }

  /** Ends the command: for a signal, or for the loss of the machine on which it was typed. */
  kill(): void {
    this.isKilled = true;
  }

  requireAlive(): void {
    if (this.isKilled) throw new Killed('the command was killed');
  }
}

export interface Fault<World> {
  readonly name: string;
  strike(world: World): void;
  /** What happens between the end of the interrupted command and the next one, such as a boot. */
  mend?(world: World): void | Promise<void>;
}

export const KILL: Fault<{ readonly moments: Moments }> = {
  name: 'the command is killed',
  strike: ({ moments }) => moments.kill(),
};

export interface Story<World> {
  /** The hosts before the command. */
  build(moments: Moments): World;
  /** Runs the command. */
  type(world: World, session: CommandRun): Promise<unknown>;
  /** What people do after an interruption, if that is more than `type`. */
  retype?(world: World, session: CommandRun): Promise<unknown>;
  readonly faults: readonly Fault<World>[];
  /** Saves runs if each login takes time: two effects without time between them then have one moment in common. */
  readonly sharesMoments?: boolean;
  /** Throws if an invariant is broken. It runs after each effect, sleep and fault. */
  always(world: World): void;
  /** Throws unless the hosts are as the command should leave them. */
  atEnd(world: World): void;
}

export interface Verdict {
  readonly runs: number;
  /** For each run that went wrong: the fault, its moment, and the error. */
  readonly findings: readonly string[];
}

/** Runs the command once undisturbed, and then once for each fault at each moment. */
export async function interruptEverywhere<World>(story: Story<World>): Promise<Verdict> {
  const calm = await runOnce(story, undefined);
  if (calm.error !== undefined) return { runs: 1, findings: [`undisturbed: ${calm.error}`] };
  const findings: string[] = [];
  for (const [at, moment] of calm.passed.entries()) {
    for (const fault of story.faults) {
      const { error } = await runOnce(story, { fault, at });
      if (error !== undefined) findings.push(`${fault.name} ${moment} (moment ${at}): ${error}`);
    }
  }
  return { runs: 1 + calm.passed.length * story.faults.length, findings };
}

/** A session without a person. `lines` receives the standard output. */
export function quietSession(lines: string[] = []): CommandRun {
  const terminal: Terminal = {
    out: (text) => void lines.push(String(text).trimEnd()),
    err() {},
    env: {},
    colour: false,
    outIsTerminal: false,
    watched: false,
    screen: undefined,
    ask: undefined,
    redraw() {},
    onInterrupt() {},
    wall: () => 0,
  };
  return { terminal, options: { output: 'text' } };
}

async function runOnce<World>(
  story: Story<World>,
  blow: { readonly fault: Fault<World>; readonly at: number } | undefined,
) {
  const moments = new Moments();
  const world = story.build(moments);
  const passed: string[] = [];
  // The command must not be able to catch a broken invariant.
  let broken: string | undefined;
  const ownChange = moments.onChange;
  moments.onChange = () => {
    ownChange();
    try {
      story.always(world);
    } catch (error) {
      broken ??= `after ${moments.trace.at(-1)}: ${messageOf(error)}`;
    }
  };
  let lastAt: Duration | undefined;
  moments.onMoment = (moment) => {
    if (story.sharesMoments && moment.startsWith('before') && lastAt === moments.now()) return;
    lastAt = moments.now();
    if (passed.push(moment) - 1 !== blow?.at) return;
    blow.fault.strike(world);
    moments.onChange();
  };
  try {
    const isComplete = await story.type(world, quietSession()).then(
      () => true,
      (error) => {
        if (blow !== undefined && (error instanceof Failure || moments.isKilled)) return false;
        throw error;
      },
    );
    moments.onMoment = () => {};
    moments.isKilled = false;
    await blow?.fault.mend?.(world);
    if (!isComplete) await (story.retype ?? story.type)(world, quietSession());
    story.atEnd(world);
    return { passed, error: broken };
  } catch (error) {
    return { passed, error: broken ?? messageOf(error) };
  }
}
