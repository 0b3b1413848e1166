// The part of Redis or Valkey in a hand-back.
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { ReleaseRequest } from '@koi/lib/services/server-release';
import { refused } from '@koi/lib/terminal/command-failure';
import { becomesTrue, now } from '../io/waiting.ts';
import { type ReleasedFiles, withLastLine } from '../release/released-files.ts';
import {
  ANSWER_MAX,
  linkResult,
  notYet,
  passwordOf,
  type ReleasedServer,
  type StepResult,
  WRITTEN_BY,
} from '../release/released-server.ts';
import { configurationIn, configuredAddresses, quoted } from './configuration.ts';
import { loginSettings, typedPasswordOf } from './core/decided-settings.ts';
import type { Info, ServerSettings } from './core/snapshot.ts';
import { whyOtherPassword } from './filed-users.ts';
import { serverSettingsIn } from './instance.ts';
import { connectionFor, type LocalConnection } from './local-session.ts';
import { socketDriverFor } from './session.ts';

/**
 * The longest time that the trial dump may take. By default the agent gives the final dump three minutes, and then
 * kills the server.
 */
const DUMP_MAX: Duration = 90_000;

/** How long koi waits for a dump or a new log of any size. */
const SAVING_MAX: Duration = 3_600_000;

async function untilSaved(isSo: () => Promise<boolean>): Promise<void> {
  const waiting = { limit: SAVING_MAX, signal: new AbortController().signal, every: 100 };
  if (!(await becomesTrue(isSo, waiting)))
    throw refused(
      'the server is still saving its data',
      'run the command again when it has finished',
    );
}

export class RedisRelease implements ReleasedServer {
  readonly #request: ReleaseRequest;
  readonly #files: ReleasedFiles;
  readonly #settings: ServerSettings;
  readonly #connection: LocalConnection;

  constructor(request: ReleaseRequest, files: ReleasedFiles, driverFor = socketDriverFor) {
    this.#request = request;
    this.#files = files;
    this.#settings = serverSettingsIn(request.service.settings, passwordOf(request));
    this.#connection = connectionFor(this.#settings, driverFor);
  }

  async inspect(): Promise<StepResult> {
    const { role } = this.#request;
    const { configuration: main, password, passwordFile } = this.#settings;
    this.#files.announce(main);
    // Distributions use one name for the user and the unit.
    const { username } = userInfo();
    const units = [`${username}-server.service`, `${username}.service`];
    const found = { units, namedFile: main, places: { main } };
    if (role === 'parked') return found;
    if (typedPasswordOf(this.#settings) !== password)
      throw refused(
        `${passwordFile} contains a byte-order mark or a Windows line ending, which clients may omit`,
        'remove those characters, and wait until koi is READY',
      );
    const config = await this.#config();
    if (role === 'primary' && config === undefined && !(await this.#info()).writesAof)
      throw refused(
        'without the CONFIG command, koi cannot make sure that the server saves its data when it stops',
        `add "appendonly yes" to ${main}, and run \`koi-admin restart\``,
      );
    const lockOut = whyOtherPassword(main, this.#settings);
    if (lockOut !== undefined) throw refused(lockOut);
    // koi may have added addresses. Root may write the list into its own files.
    const bind = /^[\w.:* -]+$/.exec(config?.get('bind') ?? '')?.[0];
    const isOwn =
      bind === undefined || bind === configuredAddresses(configurationIn(main)).join(' ');
    return { ...found, settings: isOwn ? {} : { bind } };
  }

  /**
   * Proves with a dump that the server can save its data, and turns saving on. The data have to outlast a restart, even
   * if the server usually saves nothing.
   */
  async prepare(): Promise<undefined> {
    const isIdle = () => this.#info().then((info) => !info.isSaving && !info.isRewritingAof);
    await untilSaved(isIdle);
    const config = await this.#config();
    // Without CONFIG the server has the log that its file names. Otherwise that log may be unused after the restart.
    if (config === undefined) return;
    await untilSaved(() => this.#beginDump());
    const began = now();
    await untilSaved(isIdle);
    const { hasSaveFailed, writesAof } = await this.#info();
    if (hasSaveFailed) throw refused('the server cannot save its data: see its log for the cause');
    if (now() - began > DUMP_MAX && !writesAof)
      throw refused(
        'saving a dump takes so long that stopping the server could interrupt the final one, and lose writes',
        'add "appendonly yes" to redis.conf: koi will turn on the append-only file within seconds',
      );
    // Only now: with this setting, a server whose dump has failed would refuse all writes.
    if (config.get('save') === '') await this.#connection.send('CONFIG', 'SET', 'save', '3600 1');
  }

  async configure(): Promise<StepResult> {
    const { role, address, findings } = this.#request;
    const { port, password } = this.#settings;
    const { main = '' } = findings.places;
    const file = join(dirname(main), 'after-koi.conf');
    const lines = [
      `${WRITTEN_BY} These settings override those above the line that includes this file.`,
      `port ${port}`,
      ...Object.entries(findings.settings).map(([name, value]) => `${name} ${value}`),
      `requirepass ${quoted(password)}`,
      ...[...loginSettings(this.#settings)].map(([name, value]) => `${name} ${quoted(value)}`),
      // A parked server has a master too, so that it takes no writes if somebody starts it.
      role === 'primary' ? 'replicaof no one' : `replicaof ${address} ${port}`,
      'replica-read-only yes',
      'min-replicas-to-write 0',
    ];
    await this.#files.write(file, `${lines.join('\n')}\n`, { isSecret: true });
    await this.#files.edit(main, (text) => withLastLine(text, `include ${quoted(file)}`));
    return {
      notes: [
        `clients still need the password: it is now set in ${file}, along with the server's role`,
      ],
    };
  }

  async finish(): Promise<StepResult> {
    if (this.#request.role === 'parked') return undefined;
    return await this.#info().then(
      ({ loading }) => loading && { missing: 'the server is still loading its data' },
      (error) => (hasCode(error, 'ECONNREFUSED') ? notYet(error) : Promise.reject(error)),
    );
  }

  follows(): Promise<StepResult> {
    return this.#info().then(({ isLinked }) => linkResult(isLinked), notYet);
  }

  /** Starts a background save. Returns false if the server has just begun a dump, a copy or a new log by itself. */
  async #beginDump(): Promise<boolean> {
    try {
      await this.#connection.use(ANSWER_MAX, (one) => one.send('BGSAVE'));
      return true;
    } catch (error) {
      if (/already in progress|Another child process/.test(messageOf(error))) return false;
      throw error;
    }
  }

  #info(): Promise<Info> {
    return this.#connection.use(ANSWER_MAX, (one) => one.ask());
  }

  #config(): Promise<ReadonlyMap<string, string> | undefined> {
    return this.#connection.use(ANSWER_MAX, (one) => one.config());
  }
}
