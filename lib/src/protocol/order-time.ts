// How long an administrator's command may wait for its commit.
import type { Duration } from '../base/time.ts';

/** With syncs of 2 s a write takes 4 s. A command may wait for a first commit, another write, and its own. */
export const ORDER_MAX: Duration = 20_000;
