// Tries again and again what a takeover needs of Redis (A4).
import type { Duration } from '@koi/lib/base/time';
import { peersOf } from '../core/rules/check-table.ts';
import type { FormerPrimary } from '../io/former-primary.ts';
import { Refusal, RepeatedProbe, ServerFull } from '../io/repeated-probe.ts';
import { awaitFirstResults, type FirstResultMax, TakeoverProbes } from '../io/takeover-probes.ts';
import { formerMasterOf, type IdentifiedProfile, RedisComparison } from './comparison.ts';
import type { Answer, Answering, RedisSnapshot } from './core/snapshot.ts';
import type { RedisInstance } from './instance.ts';
import { withConnection } from './peers.ts';
import { ServerError, unansweredBy } from './session.ts';

const PROBE_EVERY: Duration = 5_000;

const FIRST_RESULT_MAX: FirstResultMax = { usual: 300, inSeal: 0 };

/** The commands that koi and the replicas send, and for which koi's user needs the rights. */
const COMMANDS = [
  ['REPLICAOF', 'NO', 'ONE'],
  ['CLIENT', 'PAUSE', '1', 'WRITE'],
  ['CLIENT', 'UNPAUSE'],
  ['CLIENT', 'KILL', 'TYPE', 'normal'],
  ['PSYNC', '?', '-1'],
  ['REPLCONF'],
] as const;

/** Redis checks the right to a command before its arguments. These are invalid, so the commands do nothing. */
const VOID_COMMANDS = [
  ['REPLICAOF', '127.0.0.1', 'no-port'],
  ['CLIENT', 'PAUSE', 'no-time'],
  ['CLIENT', 'KILL', 'TYPE', 'no-type'],
] as const;

export class RedisProbes {
  readonly #instance: RedisInstance;
  readonly #probes: TakeoverProbes<Answer>;
  readonly #rights: RepeatedProbe<boolean>;
  #comparison: RedisComparison | undefined;
  readonly #former: FormerPrimary<IdentifiedProfile>;
  #passwords = '';

  constructor(instance: RedisInstance) {
    this.#instance = instance;
    this.#former = formerMasterOf(instance);
    const remedy = () =>
      `Allow koi's user to log in with the password in ${instance.settings.passwordFile}, ` +
      'or write the new password to that file';
    const wake = () => instance.agent.wake();
    this.#probes = new TakeoverProbes(
      {
        client: () => this.#logIn(instance.endpoint.address, remedy()),
        logIn: (host) => this.#logInAt(host),
      },
      wake,
    );
    this.#rights = new RepeatedProbe(() => this.#tryRights(), wake);
  }

  get results(): RedisSnapshot['probes'] {
    const { client, logins } = this.#probes.results;
    const rights = this.#rights.value === false ? undefined : this.#rights.result;
    const master = this.#probes.peer(this.#instance.invocation.master?.name);
    const [comparison, inheritance] = [this.#comparison?.result, this.#former.inheritance];
    return { client, rights, logins, master, comparison, inheritance };
  }

  /**
   * Starts the probes and the comparison that are due, and waits briefly for first results. A change of the server's
   * passwords invalidates the last results.
   */
  async refresh({ config, isLinked }: Answering): Promise<void> {
    const { invocation, login } = this.#instance;
    this.#compare(isLinked);
    const peers = peersOf(invocation);
    const passwords = JSON.stringify([
      login,
      config?.get('requirepass'),
      config?.get('masterauth'),
    ]);
    if (passwords !== this.#passwords) this.#probes.forgetClient();
    this.#passwords = passwords;
    const schedule = { every: PROBE_EVERY, circumstances: passwords };
    const refreshing = Promise.all([
      this.#probes.refresh(peers, { client: schedule, login: () => schedule }),
      this.#rights.refresh(PROBE_EVERY, passwords),
    ]);
    await awaitFirstResults(refreshing, invocation.isSealing, FIRST_RESULT_MAX);
  }

  forget(): void {
    this.#probes.forgetClient();
    this.#rights.forget();
    this.#comparison = undefined;
  }

  #compare(isLinked: boolean): void {
    const { master, isPromoted } = this.#instance.invocation;
    if (isPromoted) {
      this.#comparison?.handOver(this.#former);
      this.#comparison = undefined;
      this.#former.refresh(this.#instance.settings.differs);
    } else if (master !== undefined && master.name !== this.#comparison?.master) {
      this.#former.forget();
      this.#comparison = new RedisComparison(this.#instance, master.name);
    }
    this.#comparison?.refresh(isLinked);
  }

  async #logInAt(host: string): Promise<Answer> {
    const { invocation, settings } = this.#instance;
    const address = invocation.members.find(({ name }) => name === host)?.address;
    if (!address) throw new Error('its address is not known');
    const remedy = `${settings.passwordFile} must be the same on all hosts`;
    return await this.#logIn(address, remedy);
  }

  async #logIn(address: string, remedy: string): Promise<Answer> {
    const { login } = this.#instance;
    try {
      return await withConnection(this.#instance, { address, login }, (own) => own.ask());
    } catch (error) {
      const { silence, why } = unansweredBy(error);
      if (silence === 'denied') throw new Refusal(`${why.replace(/\.$/, '')}. ${remedy}`);
      if (silence === 'error') throw new Refusal(why);
      throw silence === 'full' ? new ServerFull(`${why}. Raise maxclients`) : error;
    }
  }

  /**
   * Checks that koi's user may run the commands of a takeover, and throws a `Refusal` if not. Resolves with false if
   * the server cannot check that.
   */
  async #tryRights(): Promise<boolean> {
    const user = this.#instance.login.user || 'default';
    // Redis 6.2 cannot try a command without running it, and ACL may be renamed.
    const isUnknown = /^ERR unknown (sub)?command/i;
    for (const words of COMMANDS) {
      const answer = await this.#replyTo(['ACL', 'DRYRUN', user, ...words]);
      if (answer.startsWith('NOPERM')) return await this.#tryWithoutAcl();
      if (isUnknown.test(answer)) return false;
      if (answer !== 'OK') throw new Refusal(answer);
    }
    return true;
  }

  /**
   * Checks the rights by sending invalid commands, if the user may not run ACL. No takeover needs ACL, but the rule
   * that forbids it, such as -@admin, may forbid more.
   */
  async #tryWithoutAcl(): Promise<boolean> {
    for (const words of VOID_COMMANDS) {
      const answer = await this.#replyTo(words);
      if (/^(NOPERM|ERR unknown command)/.test(answer)) throw new Refusal(answer);
    }
    return true;
  }

  /** Sends a command, and returns the server's reply or error as text. */
  #replyTo(words: readonly string[]): Promise<string> {
    return this.#instance.connection.send(...words).then(String, (error: unknown) => {
      if (!(error instanceof ServerError)) throw error;
      return error.message;
    });
  }
}
