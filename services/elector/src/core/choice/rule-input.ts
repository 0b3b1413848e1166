// What the rules about the master decide by.
import type { Instant } from '@koi/lib/base/time';
import type { Charter } from '../facts/charter.ts';
import type { ElectorOptions } from '../facts/options.ts';
import type { Peers } from '../leadership/peers.ts';
import type { Roster } from './roster.ts';

export interface RuleInput {
  readonly charter: Charter;
  readonly roster: Roster;
  readonly options: ElectorOptions;
  readonly now: Instant;
  /** What the electors have told of their hosts. No election depends on it. */
  readonly peers?: Peers;
  /** M10: the hosts that rest after repeated declines, with their reasons. Only an election has them, and no order. */
  readonly resting?: ReadonlyMap<string, string> | undefined;
}
