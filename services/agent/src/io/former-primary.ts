// T5: lets a new primary go on comparing itself with its predecessor, until it has no difference left that turns
// clients away.
import type { Duration } from '@koi/lib/base/time';
import { type Difference, unintended } from '../core/rules/differences.ts';
import { type Inheritance, stillTurningAway } from '../core/rules/turned-roles.ts';
import { RepeatedProbe } from './repeated-probe.ts';

const COMPARE_EVERY: Duration = 5_000;

export interface Predecessor<Profile> {
  readonly host: string;
  /** Its last description as a primary, and how this host differed from that. */
  readonly profile: Profile;
  readonly differences: readonly Difference[];
  /** Asks that host for its present description. */
  read(last: Profile): Promise<Profile>;
  /** Returns how this host's server differs from a description. */
  compare(profile: Profile): Promise<readonly Difference[]>;
}

export class FormerPrimary<Profile> {
  readonly #host: string;
  readonly #probe: RepeatedProbe;
  #differences: readonly Difference[];

  constructor({ host, profile, differences, read, compare }: Predecessor<Profile>) {
    this.#host = host;
    this.#differences = differences.filter(({ turnsAway }) => turnsAway);
    let last = profile;
    this.#probe = new RepeatedProbe(async () => {
      // That host is often down, which other checks report. A repair of this one has to count meanwhile.
      last = await read(last).catch(() => last);
      this.#differences = stillTurningAway(this.#differences, await compare(last));
    });
  }

  /** The last known differences. They stay if a comparison fails. */
  get inheritance(): Inheritance {
    return { from: this.#host, differences: this.#differences };
  }

  /** Starts a comparison in the background if one is due. `differs`: the names of the intended differences. */
  refresh(differs: readonly string[]): void {
    if (unintended(this.#differences, differs).length > 0) void this.#probe.refresh(COMPARE_EVERY);
  }
}
