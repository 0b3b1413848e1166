// T5: lets a new primary keep comparing itself with its predecessor, until no difference remains that causes clients to
// be rejected.
import type { Duration } from '@koi/lib/base/time';
import { type Difference, unintended } from '../core/rules/differences.ts';
import { type Inheritance, stillRejectingClients } from '../core/rules/turned-roles.ts';
import { RepeatedProbe } from './repeated-probe.ts';

const COMPARE_EVERY: Duration = 5_000;

export interface Predecessor<Profile> {
  readonly host: string;
  /** The predecessor's last profile as a primary. `differences` says how this host differed from it. */
  readonly profile: Profile;
  readonly differences: readonly Difference[];
  /** Asks the predecessor for its present profile. */
  read(last: Profile): Promise<Profile>;
  /** Returns how this host's server differs from a profile. */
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
      // The predecessor is often down, which other checks report. Its last profile is then used, so that a fix on this
      // host is still noticed.
      last = await read(last).catch(() => last);
      this.#differences = stillRejectingClients(this.#differences, await compare(last));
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
