// The state of one group of services, from which the rules choose a master.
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
  /** What the electors have reported about their hosts. No election depends on it. */
  readonly peers?: Peers;
  /** M10: the hosts that rest after repeated declines, with their reasons. Set for elections, but not for orders. */
  readonly resting?: ReadonlyMap<string, string> | undefined;
}
