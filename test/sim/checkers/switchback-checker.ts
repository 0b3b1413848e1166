// Checks that a leader sends the role back only after an administrator's switchover without force, only to the host
// that was master before it, and at most once (M19).
import { charterOf, MAIN } from '../../../services/elector/src/core/choice/group-charter.ts';
import type { Decision } from '../../../services/elector/src/core/facts/charter.ts';
import type { ElectorRecord } from '../../../services/elector/src/core/facts/effect.ts';
import { isChoice } from '../../../services/elector/src/core/timeline/failovers.ts';
import type { Observer } from '../cluster/observer.ts';
import type { SimElector } from '../hosts/sim-elector.ts';
import type { Simulation } from '../simulation/simulation.ts';

export class SwitchbackChecker implements Observer {
  readonly #sim: Simulation;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  electorPersists(_elector: SimElector, { charter }: ElectorRecord): void {
    const event = charter?.decisions.at(-1);
    if (charter === undefined || event?.rule !== 'switchback') return;
    const { decisions, forced } = charterOf(charter, event.group ?? MAIN);
    const fault = faultOf(event, decisions.slice(0, -1));
    if (fault === undefined && !forced) return;
    this.#sim.violate(
      'only a switchover is undone, and only once',
      fault ?? 'it goes back by force',
    );
  }
}

function faultOf({ subject }: Decision, earlier: readonly Decision[]): string | undefined {
  const cause = earlier.findLast(({ rule }) => rule === 'promote' || rule === 'switchback');
  if (cause?.rule === 'switchback') return `the role goes back again, to ${subject}`;
  const choices = earlier.filter(isChoice);
  // A master may be elected again during its trial.
  const index = choices.findLastIndex((choice) => choice.subject !== choices.at(-1)?.subject);
  const [before, first] = choices.slice(index);
  if (before === undefined || first === undefined) return undefined;
  if (first.rule !== 'target') return `${first.subject} became master by a failover`;
  return before.subject === subject ? undefined : `${subject} was not master before`;
}
