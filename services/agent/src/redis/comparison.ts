// Asks this host's server and the master what clients depend on, and compares the answers (T5).
import { resolve } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import type { Comparison, Difference } from '../core/rules/differences.ts';
import { readTlsFiles } from '../io/certificate-facts.ts';
import { FormerPrimary } from '../io/former-primary.ts';
import { findUnboundAddresses, movableAddresses } from '../io/listening-addresses.ts';
import { RepeatedComparison } from '../io/primary-comparison.ts';
import { addressesIn, type RedisProfile, redisDifferences } from './core/differences.ts';
import { disputedCategories, hasTooManyUsers } from './core/user-differences.ts';
import type { Categories } from './core/user-rights.ts';
import type { RedisInstance } from './instance.ts';
import { withConnection } from './peers.ts';
import { ignoreErrorReply, type RedisConnection, ServerError } from './session.ts';

const COMPARE_EVERY: Duration = 20_000;

/** The shorter interval while a difference would turn clients away, so that koi is ready soon after the remedy. */
const DIFFERING_EVERY: Duration = 4_000;

const ANSWER_MAX: Duration = 4_000;

const Texts = v.array(v.string());

/** The answer to MODULE LIST. Each entry starts with: name, NAME, ver, NUMBER. */
const Modules = v.array(v.looseTuple([v.string(), v.string(), v.string(), v.number()]));

/**
 * Turns a refused command into undefined, but rethrows BUSY and LOADING. They are temporary, and leaving the answer out
 * would hide a known difference.
 */
function ignoreLastingRefusal(error: unknown): undefined {
  if (error instanceof ServerError && ['BUSY', 'LOADING'].includes(error.code)) throw error;
  return ignoreErrorReply(error);
}

/** Sends a command, and returns its answer. Undefined if the server refuses it, or the answer does not match `form`. */
async function answerTo<Answer>(
  connection: RedisConnection,
  form: v.GenericSchema<unknown, Answer>,
  ...words: readonly string[]
): Promise<Answer | undefined> {
  const { success, output } = v.safeParse(
    form,
    await connection.send(...words).catch(ignoreLastingRefusal),
  );
  return success ? output : undefined;
}

/**
 * Returns the commands that the server offers, or undefined if it cannot list them. COMMAND LIST has a renamed command
 * under its old name, so COMMAND INFO has to confirm each name.
 */
async function commandsOf(connection: RedisConnection): Promise<ReadonlySet<string> | undefined> {
  const listed = await answerTo(connection, Texts, 'COMMAND', 'LIST');
  const names = listed?.filter((name) => !name.includes('|')).toSorted();
  const known =
    names && (await answerTo(connection, v.array(v.unknown()), 'COMMAND', 'INFO', ...names));
  return known && new Set(names?.filter((_, place) => known[place] !== null));
}

async function categoriesOf(
  connection: RedisConnection,
  names: readonly string[],
): Promise<Categories> {
  const categories = new Map<string, ReadonlySet<string>>();
  for (const name of names) {
    const commands = await answerTo(connection, Texts, 'ACL', 'CAT', name.slice(1));
    if (commands !== undefined) categories.set(name, new Set(commands));
  }
  return categories;
}

export interface IdentifiedProfile extends RedisProfile {
  /** Identifies the server's process and its modules. The set of commands changes only with them. */
  readonly start: string;
}

/**
 * Asks a server for its version, settings, users, modules and commands. Reuses the commands of `before` if they cannot
 * have changed.
 */
async function describe(
  connection: RedisConnection,
  host: string,
  before: IdentifiedProfile | undefined,
): Promise<IdentifiedProfile> {
  const [info, config, userNames, modules] = await Promise.all([
    connection.send('INFO', 'server'),
    connection.config(),
    answerTo(connection, Texts, 'ACL', 'USERS'),
    answerTo(connection, Modules, 'MODULE', 'LIST'),
  ]);
  const fields = (form: RegExp) => String(info).match(form)?.join() ?? '';
  const start = `${fields(/^run_id:\w+/gm)} ${modules?.join()}`;
  const version = fields(/^(redis|valkey)_version:\S+/gm);
  const isListed = !hasTooManyUsers({ version, userNames });
  return {
    host,
    start,
    version,
    config,
    userNames,
    users: isListed ? await answerTo(connection, Texts, 'ACL', 'LIST') : undefined,
    modules: modules && new Map(modules.map(([, name, , version]) => [name, version])),
    commands: start === before?.start ? before.commands : await commandsOf(connection),
  };
}

/** Returns the path of the server's TLS certificate if it is in use and has expired, otherwise undefined. */
async function expiredFileOf({ config }: RedisProfile): Promise<string | undefined> {
  const name = config?.get('tls-cert-file');
  if (!name || config?.get('tls-port') === '0') return undefined;
  const { certificate } = await readTlsFiles(resolve(config?.get('dir') ?? '/', name), undefined);
  return certificate?.isExpired ? certificate.file : undefined;
}

/** Like `describe`, for the server of another host. */
async function describePeer(
  instance: RedisInstance,
  host: string,
  address: string | undefined,
  before: IdentifiedProfile | undefined,
): Promise<IdentifiedProfile> {
  if (!address) throw new Error('no other host is master');
  const { login } = instance;
  return await withConnection(instance, { address, login, limit: ANSWER_MAX }, (peer) =>
    describe(peer, host, before),
  ).catch((error: unknown) => {
    throw new Error(`${host}: ${messageOf(error)}`);
  });
}

/** Describes this host's server, and returns that profile with its differences from the master's. */
async function compareWith(
  { invocation, settings, connection }: RedisInstance,
  master: IdentifiedProfile,
  before: IdentifiedProfile | undefined,
) {
  const here = await connection.use(ANSWER_MAX, (own) => describe(own, invocation.host, before));
  const addresses = addressesIn(here.config?.get('bind'));
  const differences = redisDifferences({
    here,
    master,
    user: settings.user || 'default',
    categories: await connection.use(ANSWER_MAX, (own) =>
      categoriesOf(own, disputedCategories(here, master)),
    ),
    expiredFile: await expiredFileOf(here),
    clientAddresses: invocation.clientAddresses,
    movable: movableAddresses(addresses, invocation.members),
    unbound: await findUnboundAddresses(addresses, settings.port, invocation.members),
  });
  return { here, differences };
}

/** The periodic comparison of this host's server with one master. */
export class RedisComparison {
  readonly master: string;
  readonly #instance: RedisInstance;
  readonly #comparison: RepeatedComparison;
  #last: { readonly here: IdentifiedProfile; readonly master: IdentifiedProfile } | undefined;

  constructor(instance: RedisInstance, master: string) {
    this.master = master;
    this.#instance = instance;
    this.#comparison = new RepeatedComparison(
      master,
      () => this.#findDifferences(),
      () => instance.agent.wake(),
    );
  }

  get result(): Comparison {
    const { result, lastAttempt } = this.#comparison;
    return { ...result, failure: lastAttempt?.failure?.why };
  }

  /** Starts a comparison if one is due. None starts before the replica follows: a takeover comes first. */
  refresh(isLinked: boolean): void {
    const { invocation, settings } = this.#instance;
    const { master, isSealing } = invocation;
    const hasPrimary = isLinked && master !== undefined && !isSealing;
    this.#comparison.countObservation(hasPrimary);
    if (!hasPrimary) return;
    const differs = this.result.differences.some(
      ({ name, turnsAway }) => turnsAway && !settings.differs.includes(name),
    );
    this.#comparison.refresh(differs ? DIFFERING_EVERY : COMPARE_EVERY, `${master.epoch}`);
  }

  /** Lets `former` continue the comparison after this host has taken over, if one has been made. */
  handOver(former: FormerPrimary<IdentifiedProfile>): void {
    if (this.#last !== undefined)
      former.takeOver(this.master, this.#last.master, this.result.differences);
  }

  async #findDifferences(): Promise<readonly Difference[]> {
    const instance = this.#instance;
    const { address } = instance.invocation.master ?? {};
    const master = await describePeer(instance, this.master, address, this.#last?.master);
    const { here, differences } = await compareWith(instance, master, this.#last?.here);
    this.#last = { here, master };
    return differences;
  }
}

/** Returns the comparison with the old master that continues after this host has taken over. */
export function formerMasterOf(instance: RedisInstance): FormerPrimary<IdentifiedProfile> {
  return new FormerPrimary(instance, {
    read: (host, last) => {
      const member = instance.invocation.members.find(({ name }) => name === host);
      return describePeer(instance, host, member?.address, last);
    },
    compare: async (_, profile) => (await compareWith(instance, profile, undefined)).differences,
  });
}
