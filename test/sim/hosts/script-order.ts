// Types for running simulated scripts: the order to run one, and the events that follow.
import type { ScriptEnvironment } from '../../../services/runner/src/core/facts/effect.ts';
import type { Input, ScriptEnd } from '../../../services/runner/src/core/facts/input.ts';
import type { Action } from '../../../services/runner/src/core/facts/service-definition.ts';

/** The core's order to run a script. */
export interface ScriptOrder {
  readonly run: number;
  readonly service: string;
  readonly action: Action;
  readonly timeout: number;
  readonly environment: ScriptEnvironment;
  /** Called instead of the daemon if another process, such as the deadman, started the script. */
  readonly onEnd?: (end: ScriptEnd) => void;
}

/** Events for the rest of the simulation. */
export interface ScriptEvents {
  begins(order: ScriptOrder): void;
  ended(order: ScriptOrder, succeeded: boolean): void;
  /** The daemon has interrupted or killed something. The deadman's kills are not reported here. */
  disturbed(service: string, how: 'cut short' | 'killed'): void;
  promotionChanged(): void;
  /**
   * Passes an input to the daemon. Returns false if no daemon runs; the next one then finds the results of the scripts.
   */
  tell(input: Input): boolean;
}
