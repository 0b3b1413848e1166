// Asks this host's server and the master what clients depend on, and compares the answers (T5).
import { resolve } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import type { Master } from '../core/facts/agent-assignment.ts';
import { type RedisProfile, redisDifferences } from '../core/redis/redis-differences.ts';
import type { Comparison } from '../core/rules/differences.ts';
import { readTlsFiles } from '../io/certificate-facts.ts';
import { RepeatedProbe } from '../io/repeated-probe.ts';
import { now } from '../io/waiting.ts';
import { type RedisConnection, unlessRefused } from './redis-connection.ts';
import type { RedisInstance } from './redis-instance.ts';
import { visit } from './redis-peers.ts';

const compareEvery: Duration = 20_000;

/** So that koi is ready soon after the remedy. */
const differingEvery: Duration = 4_000;

const answerMax: Duration = 4_000;

const Texts = v.array(v.string());

/** Each starts with: name, NAME, ver, NUMBER. */
const Modules = v.array(v.looseTuple([v.string(), v.string(), v.string(), v.number()]));

async function answerTo<Answer>(
  connection: RedisConnection,
  form: v.GenericSchema<unknown, Answer>,
  ...words: readonly string[]
): Promise<Answer | undefined> {
  const { success, output } = v.safeParse(
    form,
    await connection.send(...words).catch(unlessRefused),
  );
  return success ? output : undefined;
}

/** The list has a renamed command under its old name, but the server knows nothing about that name. */
async function commandsOf(connection: RedisConnection): Promise<ReadonlySet<string> | undefined> {
  const listed = await answerTo(connection, Texts, 'COMMAND', 'LIST');
  const names = listed?.filter((name) => !name.includes('|')).toSorted();
  const known =
    names && (await answerTo(connection, v.array(v.unknown()), 'COMMAND', 'INFO', ...names));
  return known && new Set(names?.filter((_, place) => known[place] !== null));
}

interface Described extends RedisProfile {
  /** The commands change only with this. */
  readonly start: string;
}

async function describe(
  connection: RedisConnection,
  host: string,
  before: Described | undefined,
): Promise<Described> {
  const [info, config, users, modules] = await Promise.all([
    connection.send('INFO', 'server'),
    connection.config(),
    answerTo(connection, Texts, 'ACL', 'LIST'),
    answerTo(connection, Modules, 'MODULE', 'LIST'),
  ]);
  const fields = (form: RegExp) => String(info).match(form)?.join() ?? '';
  const start = `${fields(/^run_id:\w+/gm)} ${modules?.join()}`;
  return {
    host,
    start,
    version: fields(/^(redis|valkey)_version:\S+/gm),
    config,
    users,
    modules: modules && new Map(modules.map(([, name, , version]) => [name, version])),
    commands: start === before?.start ? before.commands : await commandsOf(connection),
  };
}

async function expiredFileOf({ config }: RedisProfile): Promise<string | undefined> {
  const name = config?.get('tls-cert-file');
  if (!name || config?.get('tls-port') === '0') return undefined;
  const { certificate } = await readTlsFiles(resolve(config?.get('dir') ?? '/', name), undefined);
  return certificate?.isExpired ? certificate.file : undefined;
}

export class RedisComparison {
  readonly #instance: RedisInstance;
  /** Other checks report a server that does not answer, or refuses the login. */
  readonly #probe: RepeatedProbe;
  /** It outlasts the master's death, since the leader then prefers a replica without a failed check. */
  #last:
    | { readonly here: Described; readonly master: Described; readonly result: Comparison }
    | undefined;

  constructor(instance: RedisInstance) {
    this.#instance = instance;
    this.#probe = new RepeatedProbe(
      () => this.#compare(instance.assignment.master),
      () => instance.agent.wake(),
    );
  }

  get result(): Comparison | undefined {
    const { master, isPromoted } = this.#instance.assignment;
    const compared = this.#last?.master.host;
    return isPromoted || (master?.name ?? compared) !== compared ? undefined : this.#last?.result;
  }

  /** No status waits for it, and it does not start before the replica follows: a takeover comes first. */
  refresh(isLinked: boolean): void {
    const { assignment, settings } = this.#instance;
    if (!isLinked || assignment.master === undefined || assignment.isSealing) return;
    const differs = this.result?.differences.some(
      ({ name, turnsAway }) => turnsAway && !settings.differs.includes(name),
    );
    void this.#probe.refresh(differs ? differingEvery : compareEvery, `${assignment.master.epoch}`);
  }

  forget(): void {
    this.#probe.forget();
    this.#last = undefined;
  }

  async #compare(member: Master | undefined): Promise<void> {
    if (member === undefined) return;
    const { assignment, settings, connection, login } = this.#instance;
    const triedAt = now();
    const master = await visit(
      { address: member.address, port: settings.port },
      login,
      (peer) => describe(peer, member.name, this.#last?.master),
      answerMax,
    );
    const here = await connection.use(answerMax, (own) =>
      describe(own, assignment.host, this.#last?.here),
    );
    const user = settings.user || 'default';
    const differences = redisDifferences({
      here,
      master,
      user,
      expiredFile: await expiredFileOf(here),
    });
    this.#last = { here, master, result: { differences, triedAt } };
  }
}
