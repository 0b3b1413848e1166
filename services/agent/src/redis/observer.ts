// Takes the snapshot of a Redis server.
import { access, constants, stat, statfs } from 'node:fs/promises';
import { uptime } from 'node:os';
import { join } from 'node:path';
import type { Duration, Instant } from '@koi/lib/base/time';
import { ListeningWatch } from '../io/listening-watch.ts';
import { RepeatedProbe } from '../io/repeated-probe.ts';
import { RoomWatch, type Storage } from '../io/room-watch.ts';
import { NEW_RELEASE, runsReplacedProgram } from '../io/server-processes.ts';
import { awaitFirstResults } from '../io/takeover-probes.ts';
import { now } from '../io/waiting.ts';
import { configurationIn, wantsAof } from './configuration.ts';
import { addressesIn } from './core/differences.ts';
import { type DiskPoint, pointIn } from './core/disk-data.ts';
import type { Answering, RedisServer, RedisSnapshot } from './core/snapshot.ts';
import { timeoutDuringStall } from './core/stalled-server.ts';
import { promotionIn } from './core/value.ts';
import { fileSettingsIn, pointOf, setAsideIn } from './data-files.ts';
import type { RedisInstance } from './instance.ts';
import { RedisProbes } from './probes.ts';
import { unansweredBy } from './session.ts';

/**
 * How long one observation waits. The rules wait longer where that is right, and see meanwhile whether the server's
 * process runs.
 */
const ANSWER_MAX: Duration = 1_000;
const SAMPLE_EVERY: Duration = 100;

/** A dump may be so many bytes larger than the last one. */
const GROWTH = 65_536;

/** koi warns unless a dump would fit that is this many times as large as the last one. */
const DUMP_MARGIN = 1.25;

/** The states of a process that is stopped, or waits for a disk. */
const STALLED = ['D', 'T', 't'];

function unreachedMasterIn(text: string): RedisSnapshot['unreachedMaster'] {
  const [, epoch, at] = /^(\d+) (\d+)$/.exec(text) ?? [];
  if (epoch === undefined) return undefined;
  return { epoch: Number(epoch), age: uptime() * 1_000 - Number(at) };
}

export class RedisObserver {
  readonly #instance: RedisInstance;
  readonly #probes: RedisProbes;
  /** Whether the disk has room for a dump. It is a probe, since an observation must not wait for a disk that hangs. */
  readonly #room = new RepeatedProbe(() => this.#hasRoom());
  readonly #disk: RoomWatch;
  #lackedRoomAt: Instant | undefined;
  readonly #listening = new ListeningWatch('bind');
  #config: ReadonlyMap<string, string> | undefined;
  /** The first of the consecutive observations that have found the process stalled. */
  #stall: { readonly since: Instant; readonly why: string } | undefined;

  constructor(instance: RedisInstance) {
    this.#instance = instance;
    this.#probes = new RedisProbes(instance);
    this.#disk = new RoomWatch(
      () => this.#storage(),
      () => instance.agent.wake(),
    );
  }

  async observe(timeout: Duration, isThorough: boolean): Promise<RedisSnapshot> {
    const { settings, call, run, login, invocation } = this.#instance;
    const server = await this.#queryTrackingStall(Math.min(timeout, ANSWER_MAX));
    if (server.kind === 'stopped') this.#probes.forget();
    if (server.kind === 'answering' && isThorough) {
      void this.#room.refresh(ANSWER_MAX);
      await Promise.all([this.#probes.refresh(server), this.#measureDisk(server)]);
    }
    const [since, fromAof] = run.read('loaded').trim().split(' ');
    const given = run.has('old-password') ? 'both' : 'given';
    const hasEnded = server.kind === 'stopped' && server.hasEnded;
    const isNeeded = isThorough
      ? server.kind === 'answering' || hasEnded
      : invocation.action === 'start';
    const configuration = isNeeded ? configurationIn(settings.configuration) : undefined;
    const process = this.#instance.process?.id;
    if (server.kind === 'answering' && configuration !== undefined) {
      const configured = addressesIn(configuration.get('bind'));
      this.#listening.refresh({ process, port: settings.port, configured }, invocation);
    }
    const { pending, checks } = this.#listening.report;
    const isEmpty = server.kind === 'answering' && !server.hasKeys;
    const promotesEmpty = isEmpty && invocation.action === 'promote';
    const isReplaced = server.kind === 'answering' && runsReplacedProgram(process);
    return {
      settings,
      pending: [...pending, ...(isReplaced ? [NEW_RELEASE] : [])],
      room: this.#disk.room,
      lackedRoomAt: this.#lackedRoomAt,
      warnings: checks,
      needed: call.needed,
      successor: call.successor,
      server,
      loaded: run.has('loaded')
        ? {
            age: uptime() * 1_000 - Number(since),
            isFromAof: fromAof === 'yes',
            point: pointIn(run.read('start-point')),
          }
        : undefined,
      promotion: promotionIn(run.read('promotion')),
      unreachedMaster: unreachedMasterIn(run.read('unreached')),
      lastSource: run.read('source'),
      hasForeignData: run.has('foreign'),
      mayHaveOwnWrites: run.has('writable'),
      wantsAof: configuration !== undefined && wantsAof(configuration),
      nextFiles: configuration === undefined ? new Map() : fileSettingsIn(configuration),
      ...(promotesEmpty && { setAside: setAsideIn(configurationIn(settings.configuration)) }),
      password: login.password === settings.password ? given : 'new',
      probes: this.#probes.results,
    };
  }

  /**
   * Returns how recent the running server's data are. The paths of the files come from the server, unless it lacks the
   * command CONFIG.
   */
  async point(): Promise<DiskPoint> {
    const { connection, settings } = this.#instance;
    const { writesAof } = await connection.use(ANSWER_MAX, (own) => own.ask());
    const config = this.#config;
    const names = config && { directory: config.get('dir') ?? '', get: config.get.bind(config) };
    return pointOf(names ?? configurationIn(settings.configuration), writesAof);
  }

  /** Queries the server, with a shorter timeout if its process was already stalled, and tracks the stall. */
  async #queryTrackingStall(usual: Duration): Promise<RedisServer> {
    const { invocation } = this.#instance;
    const before = this.#stall;
    const server = await this.#queryServer(
      before ? timeoutDuringStall(invocation, now() - before.since, usual) : usual,
    );
    if (server.kind !== 'silent' || !server.isStalled) {
      this.#stall = undefined;
      return server;
    }
    this.#stall ??= { since: now(), why: server.why };
    // Keep the first message: the timeout of a shortened query would mislead.
    return { ...server, why: this.#stall.why };
  }

  /** Queries the server's state and settings, and samples meanwhile whether its process is stalled. */
  async #queryServer(timeout: Duration): Promise<RedisServer> {
    const instance = this.#instance;
    if (instance.process?.state === undefined)
      return { kind: 'stopped', hasEnded: instance.run.has('server') };
    let isStalled = true;
    const sample = () => {
      isStalled &&= STALLED.includes(instance.process?.state ?? '');
    };
    const sampler = setInterval(sample, SAMPLE_EVERY);
    try {
      const [answer, config] = await instance.connection.use(timeout, (own) =>
        Promise.all([own.ask(), own.config()]),
      );
      this.#config = config;
      return { kind: 'answering', ...answer, config, hasRoom: this.#knownRoom };
    } catch (error) {
      sample();
      if (instance.process?.state === undefined) return { kind: 'stopped', hasEnded: true };
      return { ...unansweredBy(error), isStalled };
    } finally {
      clearInterval(sampler);
    }
  }

  /**
   * Whether a dump would fit, or undefined if unknown. An error, as for a directory that is gone, counts as false: the
   * server then tries to save, and reports the cause itself.
   */
  get #knownRoom(): boolean | undefined {
    const failure = this.#room.result?.failure;
    if (failure === undefined) return this.#room.value;
    return failure.hasWaited ? undefined : false;
  }

  /** If the server refuses writes, the rules need to know at once whether a full disk is the cause. */
  async #measureDisk({ refusal }: Answering): Promise<void> {
    const measuring = refusal === undefined ? this.#disk.refresh() : this.#disk.repeat();
    await awaitFirstResults(measuring, this.#instance.invocation.isSealing, {
      usual: 300,
      inSeal: 0,
    });
    if ((this.#disk.room?.level ?? 'enough') !== 'enough') this.#lackedRoomAt = now();
  }

  /** The server writes each dump next to the last one. Without the command CONFIG, its file names the directory. */
  async #storage(): Promise<Storage> {
    const filed = () => configurationIn(this.#instance.settings.configuration);
    const directory = this.#config?.get('dir') ?? filed().directory;
    const name = (this.#config ?? filed()).get('dbfilename') ?? 'dump.rdb';
    // There may be no dump yet.
    const dump = await stat(join(directory, name)).catch(() => undefined);
    return { directories: [directory], neededBytes: (dump?.size ?? 0) * DUMP_MARGIN };
  }

  async #hasRoom(): Promise<boolean | undefined> {
    const [directory, name] = [this.#config?.get('dir'), this.#config?.get('dbfilename')];
    if (directory === undefined || name === undefined) return undefined;
    const { bavail, bsize } = await statfs(directory);
    const isWritable = await access(directory, constants.W_OK).then(
      () => true,
      () => false,
    );
    // There may be no dump yet.
    const dump = await stat(join(directory, name)).catch(() => undefined);
    return isWritable && bavail * bsize > (dump?.size ?? 0) + GROWTH;
  }
}
