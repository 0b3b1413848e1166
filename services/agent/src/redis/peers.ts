// Asks servers over new connections: the peers', and for a probe this host's own.
import type { Duration } from '@koi/lib/base/time';
import type { Task } from '../io/database.ts';
import { becomesTrue, now, pause, unlessAborted, within } from '../io/waiting.ts';
import type { Peer, RedisFindings, RedisStep } from './core/step.ts';
import type { RedisInstance } from './instance.ts';
import { type Login, type RedisConnection, unansweredBy } from './session.ts';

const ANSWER_MAX: Duration = 2_000;
const ASK_EVERY: Duration = 10;

/** The timeout of `askPeers`. It is short, since an election waits for the answers. */
const COMPARISON_MAX: Duration = 1_000;

/** A pause outlasts the wait for the replicas by so much. The demotion ends it. */
const PAUSE_MARGIN: Duration = 10_000;

interface Target {
  readonly address: string;
  /** By default, with the password in the file. */
  readonly login?: Login;
  readonly limit?: Duration;
}

/** Logs in, does the work and closes the connection, all within the limit. */
export async function withConnection<Value>(
  instance: RedisInstance,
  { address, login = instance.settings, limit = ANSWER_MAX }: Target,
  work: (connection: RedisConnection) => Promise<Value>,
): Promise<Value> {
  using connection = instance.newConnection({ address, port: instance.settings.port });
  const all = async () => {
    await connection.connect();
    await connection.logIn(login);
    return await work(connection);
  };
  return await within(limit, all());
}

/**
 * Returns the state (INFO) of another host's server, or why it does not answer. While that server is still a replica,
 * it is asked again for up to `timeout`.
 */
export async function askPeer(
  instance: RedisInstance,
  { address, timeout }: Extract<RedisStep, { kind: 'ask-peer' }>,
  { signal }: Task,
): Promise<Peer> {
  const deadline = now() + timeout;
  const ask = async (connection: RedisConnection): Promise<Peer> => {
    for (;;) {
      const answer = await connection.ask();
      if (answer.source === undefined || now() >= deadline) return { kind: 'answering', ...answer };
      await pause(ASK_EVERY, signal);
    }
  };
  return await unlessAborted(
    withConnection(instance, { address }, ask).catch(unansweredBy),
    signal,
  );
}

/** Whether the server at `source` accepts a TCP connection within `limit`, by default 2 s. It does not log in. */
export async function isReachable(
  instance: RedisInstance,
  { source, limit = ANSWER_MAX }: Extract<RedisStep, { kind: 'reach-peer' }>,
  { signal }: Task,
): Promise<boolean> {
  using connection = instance.newConnection(source);
  const attempt = within(limit, connection.connect()).then(
    () => true,
    () => false,
  );
  return await unlessAborted(attempt, signal);
}

/**
 * Asks the members' servers in parallel, for up to a second. Returns by host name each server's state (INFO), or why it
 * does not answer. Members without a known address are left out.
 */
export async function askPeers(
  instance: RedisInstance,
  { members }: Extract<RedisStep, { kind: 'ask-peers' }>,
  { signal }: Task,
): Promise<ReadonlyMap<string, Peer>> {
  const ask = async (connection: RedisConnection): Promise<Peer> => ({
    kind: 'answering',
    ...(await connection.ask()),
  });
  const answers = members
    .filter(({ address }) => address !== '')
    .map(async ({ name, address }) => {
      const answer = withConnection(instance, { address, limit: COMPARISON_MAX }, ask);
      return [name, await answer.catch(unansweredBy)] as const;
    });
  return new Map(await unlessAborted(Promise.all(answers), signal));
}

/**
 * Waits up to `timeout` until the replicas have reached the local server's present offset. Returns that offset, and the
 * names of the replicas that are still behind. With `pausesWrites`, it first pauses clients' writes for `timeout` plus
 * 10 s, and leaves them paused.
 */
export async function waitForReplicas(
  instance: RedisInstance,
  { replicas, pausesWrites, timeout }: Extract<RedisStep, { kind: 'wait-for-replicas' }>,
  { signal }: Task,
): Promise<RedisFindings> {
  const pauseAndAsk = async (own: RedisConnection) => {
    if (pausesWrites) await own.send('CLIENT', 'PAUSE', `${timeout + PAUSE_MARGIN}`, 'WRITE');
    return await own.ask();
  };
  const { offset } = await unlessAborted(instance.connection.use(ANSWER_MAX, pauseAndAsk), signal);
  const deadline = now() + timeout;
  const waiting = () => ({ limit: deadline - now(), signal, every: ASK_EVERY });
  const catchUp = (replica: RedisConnection) =>
    becomesTrue(async () => (await replica.ask()).offset >= offset, waiting());
  // A replica that cannot be asked counts as behind, and the decision says so.
  const hasAll = (address: string) =>
    becomesTrue(
      () =>
        withConnection(instance, { address, limit: deadline - now() }, catchUp).catch(() => false),
      waiting(),
    );
  const results = await unlessAborted(
    Promise.all(replicas.map(({ address }) => hasAll(address))),
    signal,
  );
  return {
    awaited: {
      offset,
      behind: replicas.filter((_, place) => !results[place]).map(({ name }) => name),
    },
  };
}
