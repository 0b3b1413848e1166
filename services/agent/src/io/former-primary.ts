// T5: lets a new primary keep comparing itself with its predecessor, until no difference remains that causes clients to
// be rejected. A file has these differences, so that they outlast the agent's process (A6).
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import type { Invocation } from '../core/facts/invocation.ts';
import { type Difference, unintended } from '../core/rules/differences.ts';
import { type Inheritance, stillRejectingClients } from '../core/rules/turned-roles.ts';
import type { BootFiles } from './boot-files.ts';
import type { Agent } from './database.ts';
import { RepeatedProbe } from './repeated-probe.ts';

const COMPARE_EVERY: Duration = 5_000;

const InheritanceFile = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    from: v.string(),
    differences: v.array(
      v.object({ name: v.string(), turnsAway: v.boolean(), text: v.string(), remedy: v.string() }),
    ),
  }),
);

interface Instance {
  readonly run: Pick<BootFiles<'inheritance'>, 'read' | 'write' | 'remove'>;
  readonly agent: Pick<Agent, 'log'>;
  readonly invocation: Pick<Invocation, 'members'>;
}

interface Comparer<Profile> {
  /** Asks the predecessor for its present profile. `last` is undefined after a restart of the agent. */
  read(host: string, last: Profile | undefined): Promise<Profile | undefined>;
  /** Returns how this host's server differs from the predecessor's profile. */
  compare(host: string, profile: Profile): Promise<readonly Difference[]>;
}

export class FormerPrimary<Profile> {
  readonly #instance: Instance;
  readonly #comparer: Comparer<Profile>;
  readonly #probe = new RepeatedProbe(() => this.#compare());
  #inheritance: Inheritance | undefined;
  /** The predecessor's last profile. It may have secrets, so it is not in the file. */
  #profile: Profile | undefined;

  constructor(instance: Instance, comparer: Comparer<Profile>) {
    this.#instance = instance;
    this.#comparer = comparer;
    const { success, output } = v.safeParse(InheritanceFile, instance.run.read('inheritance'));
    this.#inheritance = success ? output : undefined;
  }

  /** The last known differences. They stay if a comparison fails. */
  get inheritance(): Inheritance | undefined {
    return this.#inheritance;
  }

  /** Records that this host has taken over, with the predecessor's last profile as a primary. */
  takeOver(from: string, profile: Profile, differences: readonly Difference[]): void {
    this.#profile = profile;
    this.#probe.forget();
    this.#store({ from, differences: differences.filter(({ turnsAway }) => turnsAway) });
  }

  /** Discards the differences. Called when this host follows another primary, and is compared with that one. */
  forget(): void {
    this.#profile = undefined;
    if (this.#inheritance !== undefined) this.#store(undefined);
  }

  /** Starts a comparison in the background if one is due. `differs`: the names of the intended differences. */
  refresh(differs: readonly string[]): void {
    if (unintended(this.#inheritance?.differences ?? [], differs).length > 0)
      void this.#probe.refresh(COMPARE_EVERY);
  }

  async #compare(): Promise<void> {
    const before = this.#inheritance;
    if (before === undefined) return;
    const { from, differences } = before;
    // The predecessor is often down, which other checks report. Its last profile is then used, so that a fix on this
    // host is still noticed.
    const last = this.#profile;
    const profile = (await this.#comparer.read(from, last).catch(() => last)) ?? last;
    const present = profile && (await this.#comparer.compare(from, profile));
    if (this.#inheritance !== before) return;
    this.#profile = profile;
    if (present) this.#store({ from, differences: stillRejectingClients(differences, present) });
    // Nothing could ever end the differences from a host that has been removed.
    else if (!this.#instance.invocation.members.some(({ name }) => name === from)) this.forget();
  }

  /** T2: no takeover depends on the file, so a failure to write it is only logged. */
  #store(inheritance: Inheritance | undefined): void {
    const { run, agent } = this.#instance;
    this.#inheritance = inheritance;
    try {
      if (inheritance?.differences.length) run.write('inheritance', JSON.stringify(inheritance));
      else run.remove('inheritance');
    } catch (error) {
      agent.log(
        `cannot record how this server differs from the former primary: ${messageOf(error)}`,
      );
    }
  }
}
