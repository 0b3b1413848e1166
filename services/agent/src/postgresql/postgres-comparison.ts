// Compares this host's server with the primary (T5), as seldom as possible.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration, Instant } from '@koi/lib/base/time';
import { isReadReplica } from '../core/facts/read-replica.ts';
import type { Check } from '../core/facts/snapshot.ts';
import { needsUsage } from '../core/postgresql/installed-differences.ts';
import { profileDifferences } from '../core/postgresql/profile-differences.ts';
import type { Profile } from '../core/postgresql/server-profile.ts';
import { type Difference, differenceChecks, SAME_SETTINGS } from '../core/rules/differences.ts';
import { RepeatedProbe } from '../io/repeated-probe.ts';
import { now } from '../io/waiting.ts';
import { readUsages, type Usages } from './server/database-usage.ts';
import type { Instance } from './server/instance.ts';
import { OwnProfile } from './server/own-profile.ts';
import { PUBLISHED, publishedIn } from './server/profile-questions.ts';
import type { Session } from './server/session.ts';

const updateEvery: Duration = 5_000;

/** With very many databases the search takes long. The pause after it is then so many times as long. */
const searchEvery: Duration = 20_000;
const SEARCH_PAUSE_FACTOR = 20;

interface Heard {
  readonly host: string;
  readonly at: Instant;
  readonly text: string;
  readonly profile: Profile | undefined;
  readonly failure: string | undefined;
}

export class PostgresComparison {
  readonly #instance: Instance;
  readonly #own: OwnProfile;
  readonly #update: RepeatedProbe;
  readonly #search: RepeatedProbe<Usages>;
  #searchTime: Duration = 0;
  /** It outlasts the primary's death, since the leader then prefers a standby without a failed check. */
  #heard: Heard | undefined;
  /** What the differences were computed from. */
  #compared: readonly unknown[] | undefined;
  #differences: readonly Difference[] = [];
  #needsUsage = false;

  constructor(instance: Instance) {
    this.#instance = instance;
    this.#own = new OwnProfile(instance);
    const wake = () => instance.agent.wake();
    this.#update = new RepeatedProbe(() => this.#own.update(), wake);
    this.#search = new RepeatedProbe(() => this.#findUsages(), wake);
  }

  /** Changes with this host's profile. The primary's has often changed with it. */
  get revision(): number {
    return this.#own.revision;
  }

  get checks(): readonly Check[] {
    const { assignment, settings, look } = this.#instance;
    const heard = this.#heard;
    const { triedAt = now(), failure } = this.#update.result ?? {};
    if (failure !== undefined && !look?.isStandby) {
      const text = `koi cannot describe this server for the comparison with its standbys: ${failure.why}`;
      return [{ name: SAME_SETTINGS, result: 'warning', triedAt, text }];
    }
    const why = failure?.why ?? heard?.failure ?? this.#search.value?.failure;
    if (heard === undefined || (this.#compared === undefined && why === undefined)) return [];
    return differenceChecks(
      { differences: this.#differences, failure: why, triedAt: heard.at },
      { differs: settings.differs, isReadReplica: isReadReplica(assignment) },
    );
  }

  /** No status waits for what this begins. */
  refresh(): void {
    const { look, assignment } = this.#instance;
    const master = assignment.master?.name ?? this.#heard?.host;
    if (look?.isStandby === false || master !== this.#heard?.host) this.#heard = undefined;
    if (look === undefined) this.#update.forget();
    if (look === undefined || assignment.isSealing) return;
    void this.#update.refresh(updateEvery, look.loadedAt);
    this.#compare();
    const pause = Math.max(searchEvery, SEARCH_PAUSE_FACTOR * this.#searchTime);
    if (this.#needsUsage) void this.#search.refresh(pause, `${this.revision}`);
    else this.#search.forget();
  }

  /** Reads the master's profile. An error of that says nothing about the login (T6). */
  async hear(host: string, session: Session): Promise<void> {
    const before = this.#heard?.host === host ? this.#heard : undefined;
    try {
      const text = await session.ask(PUBLISHED);
      const profile =
        text === before?.text
          ? before.profile
          : publishedIn(Buffer.from(text, 'hex').toString())?.profile;
      this.#heard = { host, at: now(), text, profile, failure: undefined };
    } catch (error) {
      const failure = messageOf(error);
      this.#heard = { text: '', profile: undefined, at: now(), ...before, host, failure };
    }
  }

  #compare(): void {
    const instance = this.#instance;
    const [own, heard, found] = [this.#own.profile, this.#heard, this.#search.value];
    if (own === undefined || heard?.profile === undefined) {
      [this.#compared, this.#differences, this.#needsUsage] = [undefined, [], false];
      return;
    }
    const [here, primary] = [instance.assignment.host, heard.host];
    const pair = {
      here: { ...own, host: instance.memberOf(here) },
      primary: { ...heard.profile, host: instance.memberOf(primary) },
    };
    const inputs = [own, heard.profile, found, pair.here.host.address, pair.primary.host.address];
    if (inputs.every((input, place) => input === this.#compared?.[place])) return;
    this.#compared = inputs;
    this.#differences = profileDifferences(pair, found?.usages ?? []);
    this.#needsUsage = needsUsage(pair);
  }

  async #findUsages(): Promise<Usages> {
    const start = now();
    const own = this.#own.profile;
    const found = own && (await readUsages(this.#instance.address, own));
    this.#searchTime = now() - start;
    return found ?? { usages: [], failure: undefined };
  }
}
