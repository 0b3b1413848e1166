// Kills or pauses a deadman, and lets its runner notice that after a realistic time. The runner then replaces the
// deadman and finishes the demotion that it had started.
import { paceOf } from '@koi/lib/base/pace';
import type { Times } from '../../../services/elector/src/core/facts/options.ts';
import type { SimProcess } from '../simulation/sim-process.ts';
import type { SimDeadman } from './sim-deadman.ts';
import type { SimKit } from './sim-kit.ts';

/** A runner with its deadman. */
interface GuardedRunner {
  readonly name: string;
  readonly process: SimProcess | undefined;
  readonly deadman: SimDeadman;
  readonly times: Times;
  readonly kit: SimKit;
  replaceDeadman(): void;
}

/** How long a runner takes to notice a dead deadman and start another one, in milliseconds. */
const REARMED_LEAST = 2;
const REARMED_MOST = 20;

/** How long a runner waits for a silent deadman: this many renewals, but at least this many milliseconds. */
const MISSED_MAX = 3;
const SILENCE_MIN = 300;

/**
 * How long it waits if the deadman is demoting: this many turns, each a share of demoteGrace but at least some
 * milliseconds long.
 */
const AT_WORK_TURNS = 16;
const AT_WORK_TURN = 0.025;
const AT_WORK_TURN_MIN = 10;

/** Kills the deadman with SIGKILL. */
export function endDeadman(runner: GuardedRunner): void {
  const { deadman, kit } = runner;
  const { process } = deadman;
  deadman.end();
  const random = kit.draw(`rearmed ${runner.name} ${kit.sim.now}`);
  missDeadman(runner, process, random.between(REARMED_LEAST, REARMED_MOST));
}

/** Pauses the deadman with SIGSTOP. */
export function stopDeadman(runner: GuardedRunner, felt = () => {}): SimProcess | undefined {
  const { deadman } = runner;
  const { process, acting } = deadman;
  const { demoteGrace } = runner.times;
  const { calm } = paceOf(runner.times);
  process?.pause(felt);
  const atWork = AT_WORK_TURNS * Math.max(AT_WORK_TURN_MIN, AT_WORK_TURN * demoteGrace);
  const atRest = Math.max(MISSED_MAX * calm, SILENCE_MIN) + calm;
  missDeadman(runner, process, acting ? atWork : atRest);
  return process;
}

/** Lets the runner notice after `after` milliseconds that its deadman is gone or stuck. */
export function missDeadman(
  runner: GuardedRunner,
  missed: SimProcess | undefined,
  after: number,
): void {
  const { deadman, process, kit } = runner;
  kit.sim.after(after, () =>
    process?.deliver(() => {
      const abandoned = !deadman.acting && deadman.unfinished !== undefined;
      const stuck = deadman.process === missed && deadman.stuck;
      if (deadman.process !== undefined && !stuck && !abandoned) return;
      runner.replaceDeadman();
    }),
  );
}
