// Compares this host's server with the primary (T5), as seldom as possible. A primary checks its own installation.

import { messageOf } from '@koi/lib/base/caught-error';
import { type Duration, type Instant, NEVER } from '@koi/lib/base/time';
import type { Check } from '../core/facts/check.ts';
import {
  type Comparison,
  type Difference,
  differenceChecks,
  isOverdue,
} from '../core/rules/differences.ts';
import { isReadReplica } from '../core/rules/read-replica.ts';
import { inheritanceChecks } from '../core/rules/turned-roles.ts';
import { FormerPrimary } from '../io/former-primary.ts';
import { PrimaryComparison } from '../io/primary-comparison.ts';
import { RepeatedProbe } from '../io/repeated-probe.ts';
import { now, within } from '../io/waiting.ts';
import { profileDifferences } from './core/differences.ts';
import { COLLATION_VERSIONS, needsUsage } from './core/installed-differences.ts';
import { installationChecks, installationOf, type Usages } from './core/primary-installation.ts';
import type { Profile, ProfilePair } from './core/server-profile.ts';
import { raisedLimits } from './core/setting-differences.ts';
import { readUsages } from './server/database-usage.ts';
import type { Instance } from './server/instance.ts';
import { OwnProfile } from './server/own-profile.ts';
import { PROFILE_BYTES_MAX, PUBLISHED, parsePublishedProfile } from './server/profile-questions.ts';
import type { ServerStatus } from './server/questions.ts';
import type { Session } from './server/session.ts';

const UPDATE_EVERY: Duration = 5_000;

/** The shortest pause between two searches of the databases for the extensions, libraries and locales that they use. */
const SEARCH_EVERY: Duration = 20_000;
/** The pause after a search is at least this multiple of its duration. With very many databases it takes long. */
const SEARCH_PAUSE_FACTOR = 20;

/** The smaller factor after a search that has failed in a database, since READY ends without a complete search. */
const RETRY_PAUSE_FACTOR = 2;

/** The primary's last profile, and the outcome of the last attempt to read it. */
interface FetchedProfile {
  readonly at?: Instant;
  readonly text?: string;
  readonly profile?: Profile;
  readonly isMissing: boolean;
  readonly failure: string | undefined;
}

const NOTHING_FOUND: Usages = { usages: [], failure: undefined };

const NOTHING_FETCHED: FetchedProfile = { isMissing: false, failure: undefined };

/**
 * The timeout for reading the primary's profile. It is shorter than that of the login probe, which must not fail
 * because of a long profile on a slow link.
 */
const READ_MAX: Duration = 4_000;

/** Reads the primary's profile file, and returns its bytes in hexadecimal. Rejects if the file is too long. */
async function readProfile(session: Session): Promise<string> {
  const text = await within(READ_MAX, session.ask(PUBLISHED));
  if (text.length < 2 * PROFILE_BYTES_MAX) return text;
  throw new Error('it is too long. Combine lines in pg_hba.conf, or compare the hosts yourself');
}

function profileIn(hexadecimal: string): Profile | undefined {
  return parsePublishedProfile(Buffer.from(hexadecimal, 'hex').toString())?.profile;
}

/** Keeps this server's profile up to date, compares it with the primary's, and reports the differences as checks. */
export class PostgresComparison {
  readonly #instance: Instance;
  readonly #own: OwnProfile;
  readonly #update: RepeatedProbe;
  readonly #search: RepeatedProbe<Usages>;
  #searchTime: Duration = 0;
  #loadedAt = '';
  /** The comparison with the latest primary, which may be this host. */
  #present = new PrimaryComparison('');
  #fetched: FetchedProfile | undefined;
  readonly #former: FormerPrimary<Profile>;
  /** What the differences were computed from. */
  #compared: readonly unknown[] | undefined;
  #needsUsage = false;
  #raised: readonly string[] = [];

  constructor(instance: Instance) {
    this.#instance = instance;
    this.#own = new OwnProfile(instance);
    const wake = () => instance.agent.wake();
    this.#update = new RepeatedProbe(() => {
      // No file shows that somebody has refreshed a collation version.
      const hasFault = this.#installationChecks.some(({ result }) => result === 'failed');
      return this.#own.update(this.#loadedAt, hasFault ? UPDATE_EVERY : undefined);
    }, wake);
    this.#search = new RepeatedProbe(() => this.#findUsages(), wake);
    this.#former = new FormerPrimary(instance, {
      read: async (host) => profileIn(await instance.withPeer(host, READ_MAX, readProfile)),
      compare: async (host, profile) => this.#differencesFromFormer(host, profile),
    });
  }

  /** A counter of the changes of this host's profile. The primary's profile has often changed at the same time. */
  get revision(): number {
    return this.#own.revision;
  }

  /** The value of listen_addresses in this host's own files. Undefined until the server has been described. */
  get filedAddresses(): string | undefined {
    return this.#own.profile?.settings.find(({ name }) => name === 'listen_addresses')?.filed;
  }

  /** The settings that this standby keeps as high as the primary has them, whatever its own files say. */
  get raised(): readonly string[] {
    return this.#raised;
  }

  get checks(): readonly Check[] {
    const { invocation, settings } = this.#instance;
    const intentions = { differs: settings.differs, isReadReplica: isReadReplica(invocation) };
    const checks = differenceChecks(this.#comparison, intentions, now());
    if (!this.#isPrimary) return checks;
    return [
      ...this.#installationChecks,
      ...inheritanceChecks(this.#former.inheritance, settings.differs, now()),
      // The only part of the comparison that a primary reports is that its standbys cannot get its profile.
      ...checks.filter(({ result }) => result !== 'passed'),
    ];
  }

  get #isPrimary(): boolean {
    return this.#present.primary === this.#instance.invocation.host;
  }

  get #installationChecks(): readonly Check[] {
    const own = this.#own.profile;
    if (own === undefined || !this.#isPrimary) return [];
    const found = this.#search.value ?? NOTHING_FOUND;
    return installationChecks(own, found, this.#instance.settings.differs, now());
  }

  /** Whether the next answer of the master may soon end a fault, or prevent one. */
  get awaitsMaster(): boolean {
    const isUnheard = this.#fetched?.isMissing || this.#fetched?.failure !== undefined;
    if (isUnheard && !isOverdue(this.#comparison)) return true;
    return this.checks.some(({ result }) => result === 'failed');
  }

  /**
   * Updates the profile in the background if that is due, and compares the known profiles. No status call waits for the
   * background work. `isMasterUp`: the master has answered the last login as a primary.
   */
  refresh(serverStatus: ServerStatus | undefined, isMasterUp: boolean): void {
    const { invocation } = this.#instance;
    const isPrimary = serverStatus?.isStandby === false;
    const primary = isPrimary ? invocation.host : invocation.master?.name;
    if (primary !== undefined && primary !== this.#present.primary) this.#startWith(primary);
    if (serverStatus === undefined) this.#update.forget();
    const isActive = serverStatus !== undefined && !invocation.isSealing;
    if (isActive) {
      this.#loadedAt = serverStatus.loadedAt;
      void this.#update.refresh(UPDATE_EVERY, serverStatus.loadedAt);
      this.#compare();
      this.#searchUsages();
      if (isPrimary) this.#former.refresh(this.#instance.settings.differs);
      if (isPrimary)
        this.#present.note({ madeAt: this.#describedAt ?? this.#present.result.madeAt });
      else if (this.#isComplete) this.#present.note({ madeAt: this.#fetched?.at });
    }
    this.#present.countObservation(isActive && (isPrimary || isMasterUp));
  }

  /** Reads and remembers the master's profile. A failed read is recorded, and does not fail the login probe (T6). */
  async fetchProfile(host: string, session: Session): Promise<void> {
    const answer = await readProfile(session).then(
      (text) => ({ text }),
      (error: unknown) => ({
        failure: `cannot read the configuration summary of ${host}: ${messageOf(error)}`,
      }),
    );
    if (host !== this.#present.primary) return;
    const before = this.#fetched ?? NOTHING_FETCHED;
    if ('failure' in answer) {
      this.#fetched = { ...before, isMissing: false, failure: answer.failure };
      return;
    }
    const { text } = answer;
    const profile = text === before.text ? before.profile : profileIn(text);
    this.#fetched =
      profile === undefined
        ? { ...before, isMissing: true, failure: undefined }
        : { at: now(), text, profile, isMissing: false, failure: undefined };
  }

  get #comparison(): Comparison {
    const own = this.#update.result?.failure;
    const { value, result } = this.#search;
    const search = value ?? {
      failure: result?.failure && `scanning the databases failed: ${result.failure.why}`,
    };
    return {
      ...this.#present.result,
      failure:
        (own && `cannot summarize this server's configuration: ${own.why}`) ??
        this.#fetched?.failure ??
        (this.#isPrimary ? undefined : search.failure),
      excuse: this.#excuse,
    };
  }

  /**
   * Why no comparison is possible, if so: the primary publishes no profile, or runs another major version. A primary
   * that cannot describe itself warns about that in a check of its own.
   */
  get #excuse(): string | undefined {
    const [own, heard, host] = [this.#own.profile, this.#fetched, this.#present.primary];
    if (heard?.isMissing)
      return (
        `${host} does not publish a summary of its configuration. ` +
        "Upgrade koi there, or look at that host's checks"
      );
    const version = heard?.profile?.version;
    return own === undefined || version === undefined || version === own.version
      ? undefined
      : `${host} runs PostgreSQL ${version}. Finish the major upgrade`;
  }

  get #describedAt(): Instant | undefined {
    const { result } = this.#update;
    return result?.failure === undefined ? result?.triedAt : undefined;
  }

  get #isComplete(): boolean {
    const { failure, excuse } = this.#comparison;
    const isSearched = !this.#needsUsage || this.#search.value !== undefined;
    const hasBoth = this.#compared !== undefined && this.#describedAt !== undefined;
    return hasBoth && isSearched && (failure ?? excuse) === undefined;
  }

  #startWith(primary: string): void {
    if (primary === this.#instance.invocation.host) this.#noteTakeover();
    else this.#former.forget();
    this.#present = new PrimaryComparison(primary);
    this.#fetched = undefined;
  }

  /** Continues the comparison with the old primary, if this host has made one. */
  #noteTakeover(): void {
    const { primary, result } = this.#present;
    const profile = this.#fetched?.profile;
    // The check `sorts-correctly` reports this difference, with a different remedy.
    const differences = result.differences.filter(({ name }) => name !== COLLATION_VERSIONS);
    if (profile !== undefined) this.#former.takeOver(primary, profile, differences);
  }

  #differencesFromFormer(host: string, profile: Profile): readonly Difference[] {
    const [own, found] = [this.#own.profile, this.#search.value];
    if (own === undefined || found === undefined)
      throw new Error('this server is not described yet');
    return profileDifferences(this.#pairOf(own, host, profile), found.usages);
  }

  #pairOf(own: Profile, primary: string, profile: Profile): ProfilePair {
    const instance = this.#instance;
    return {
      here: { ...own, host: instance.memberOf(instance.invocation.host) },
      primary: { ...profile, host: instance.memberOf(primary) },
    };
  }

  #searchUsages(): void {
    const factor =
      this.#search.value?.failure === undefined ? SEARCH_PAUSE_FACTOR : RETRY_PAUSE_FACTOR;
    const pause = Math.max(SEARCH_EVERY, factor * this.#searchTime);
    const own = this.#own.profile;
    if (this.#isPrimary && own !== undefined) {
      // The databases of a healthy primary are searched once, and again only when its installation changes.
      const isSound = this.#installationChecks.length === 0;
      void this.#search.refresh(isSound ? NEVER : pause, installationOf(own));
    } else if (this.#needsUsage) void this.#search.refresh(pause, `${this.revision}`);
    else this.#search.forget();
  }

  /** Computes the differences again if a profile, an address or the databases' usage has changed. */
  #compare(): void {
    const [own, heard, found] = [this.#own.profile, this.#fetched, this.#search.value];
    if (own === undefined || heard?.profile === undefined) {
      this.#compared = undefined;
      this.#raised = [];
      this.#needsUsage = false;
      this.#present.note({ differences: [] });
      return;
    }
    const { clientAddresses } = this.#instance.invocation;
    const pair = { ...this.#pairOf(own, this.#present.primary, heard.profile), clientAddresses };
    const addresses = [pair.here.host.address, pair.primary.host.address, clientAddresses.join()];
    const inputs = [own, heard.profile, found, ...addresses];
    if (inputs.every((input, place) => input === this.#compared?.[place])) return;
    this.#compared = inputs;
    this.#present.note({ differences: profileDifferences(pair, found?.usages ?? []) });
    this.#needsUsage = needsUsage(pair);
    this.#raised = raisedLimits(pair);
  }

  async #findUsages(): Promise<Usages> {
    const start = now();
    const own = this.#own.profile;
    const found =
      own && (await readUsages(this.#instance.address, own, this.#search.value?.usages ?? []));
    this.#searchTime = now() - start;
    return found ?? NOTHING_FOUND;
  }
}
