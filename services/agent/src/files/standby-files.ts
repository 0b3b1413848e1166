// A standby's side: asks the master for its changes, and copies them, until it is told to end (R1).
import { FilesService, type ListChangesResponse } from '@koi/gen/koi/files/v1/files_service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { bytesOf, rawOf } from '@koi/lib/base/raw-path';
import { type Duration, type Instant, NEVER, type WallTime } from '@koi/lib/base/time';
import type { Connection, RpcClient } from '@koi/lib/rpc/client-connection';
import type { Master } from '../core/facts/invocation.ts';
import { now, pause, unlessAborted, within } from '../io/waiting.ts';
import { copyDirectory, NoRoom, type Pass } from './copy-pass.ts';
import { ForeignChanges } from './core/foreign-changes.ts';
import { ALL, sharedUntil } from './core/mark.ts';
import type { Following } from './core/snapshot.ts';
import { tokensIn, whyIncomplete } from './core/value.ts';
import type { HostFiles } from './host-files.ts';
import type { LocalDirectory } from './local-directory.ts';
import { unknownAmong } from './owners.ts';
import type { Chunks } from './rsync.ts';

const ANSWERS_WITHIN: Duration = 10_000;

/** During a long pass the standby shows that it lives, and hears whether the master still counts. */
const CALLS_EVERY: Duration = 2_000;

/** The pause after a failure doubles up to a limit. A failed pass has cost much more than a failed call. */
const PAUSE = { first: 100, afterCall: 1_000, afterPass: 4_000, withoutRoom: 15_000 };

/** A pass can fail because files move on the master. After so many in a row, the cause is a lasting one. */
const FAILED_PASSES_MAX = 4;

/** One connection to the master. */
interface Link {
  readonly client: RpcClient<typeof FilesService>;
  readonly epoch: bigint;
  readonly signal: AbortSignal;
}

export class StandbyFiles {
  readonly foreignChanges = new ForeignChanges();
  readonly #host: HostFiles;
  readonly #master: Master;
  readonly #value: string;
  /** The last answer whose changes are on the disk. */
  #copied = { log: '', number: 0n };
  #caughtUpAt: Instant;
  #trouble: string | undefined;
  #failedPasses = 0;
  #pause = PAUSE.first;
  #bytes = 0;

  constructor(host: HostFiles, master: Master, value: string) {
    this.#host = host;
    this.#master = master;
    this.#value = value;
    const { copiedAt } = host.marks.mark;
    this.#caughtUpAt = now() - (copiedAt === 0 ? 0 : Math.max(0, Date.now() - copiedAt));
  }

  get facts(): Following {
    return {
      kind: 'following',
      master: this.#master,
      value: this.#value,
      behind: now() - this.#caughtUpAt,
      trouble: this.#trouble,
      bytes: this.#bytes,
    };
  }

  /** Follows the master until the signal aborts, and then rejects. No error ends it (R6). */
  async follow(dial: () => Promise<Connection>, signal: AbortSignal): Promise<never> {
    for (;;) {
      let connection: Connection | undefined;
      try {
        connection = await dial();
        const link = {
          client: connection.client(FilesService),
          epoch: BigInt(this.#master.epoch),
          signal,
        };
        for (;;) await this.#take(await this.#ask(link, false), link);
      } catch (error) {
        signal.throwIfAborted();
        this.#trouble = messageOf(error);
        const longest = this.#failedPasses > 0 ? PAUSE.afterPass : PAUSE.afterCall;
        this.#pause =
          error instanceof NoRoom ? PAUSE.withoutRoom : Math.min(2 * this.#pause, longest);
      } finally {
        connection?.close();
      }
      await pause(this.#pause, signal);
    }
  }

  get #isComplete(): boolean {
    return (
      whyIncomplete(
        this.#host.directories.map(({ facts }) => facts),
        this.#value,
      ) === undefined
    );
  }

  #ask({ client, epoch, signal }: Link, busy: boolean): Promise<ListChangesResponse> {
    const trouble = this.#failedPasses >= FAILED_PASSES_MAX ? (this.#trouble ?? '') : '';
    const request = { ...this.#copied, epoch, busy, trouble, complete: this.#isComplete };
    return within(ANSWERS_WITHIN, client.listChanges(request, { signal }));
  }

  async #take(answer: ListChangesResponse, link: Link): Promise<void> {
    const { marks, agent } = this.#host;
    const [answeredAt, wasComplete] = [now(), this.#isComplete];
    const lost = new AbortController();
    using _ = setInterval(
      () => this.#ask(link, true).catch((error) => lost.abort(error)),
      CALLS_EVERY,
    );
    this.#failedPasses += 1;
    await this.#checkOwners(answer.owners);
    await this.#copyAll(answer, { ...link, signal: AbortSignal.any([link.signal, lost.signal]) });
    link.signal.throwIfAborted();
    const { log, number, completeUntil, exclude } = answer;
    const more = this.#host.exclude.find((pattern) => !exclude.includes(pattern));
    if (more !== undefined)
      throw new Error(`it excludes ${more}, and the master does not: type koi-setup copy-services`);
    await this.#forgetOtherDirectories();
    const origin = {
      epoch: this.#master.epoch,
      until: Number(completeUntil),
      inherited: undefined,
    };
    marks.mark = { ...marks.mark, ...origin, number: Number(number), copiedAt: Date.now() };
    if (number !== this.#copied.number) await marks.store();
    if (!wasComplete || this.#copied.log !== log) agent.askStatus();
    this.#copied = { log, number };
    this.#caughtUpAt = answeredAt;
    [this.#trouble, this.#failedPasses, this.#pause] = [undefined, 0, PAUSE.first];
  }

  /** R2: a directory that nobody copies any more is no complete copy when it is added again. */
  async #forgetOtherDirectories(): Promise<void> {
    const { marks, directories } = this.#host;
    for (const path of Object.keys(marks.mark.directories))
      if (!directories.some(({ raw }) => raw === path)) await marks.storeDirectory(path, undefined);
  }

  /** A failure of one directory does not hold up the others. */
  async #copyAll(answer: ListChangesResponse, link: Link): Promise<void> {
    const { foreignChanges } = this;
    const tokens = tokensIn(this.#value);
    const adopted = this.#host.directories.filter(({ key }) => tokens.has(key));
    for (const local of adopted) await unlessAborted(local.catchUp(), link.signal);
    const begunAt = Date.now();
    const isSuspect = foreignChanges.beginPass() || answer.log !== this.#copied.log;
    // The master's list may be what rsync fails on.
    const isStuck = this.#failedPasses > FAILED_PASSES_MAX;
    const comparesAll = isSuspect || isStuck || answer.everything;
    const shared = isSuspect ? this.#sharedUntil(answer) : ALL;
    const errors: unknown[] = [];
    for (const local of adopted) {
      const own = (paths: readonly Uint8Array[]) =>
        isStuck ? [] : paths.map(rawOf).filter(local.isCopied);
      const changes = {
        entries: own(answer.entries),
        trees: own(answer.trees),
        removed: own(answer.removed),
      };
      const token = tokens.get(local.key) ?? '';
      if (!comparesAll && local.facts.token === token && Object.values(changes).flat().length === 0)
        continue;
      const pass = { ...this.#meansFor(local, link), token, shared, changes, comparesAll, begunAt };
      await copyDirectory(pass).catch((error) => errors.push(error));
    }
    await this.#endPass(adopted.filter(({ isBeingWritten }) => isBeingWritten));
    if (errors.length === 0) return;
    foreignChanges.areSuspected ||= isSuspect;
    throw errors[0];
  }

  #sharedUntil({ log, inheritedEpoch, inheritedUntil, adoptedAt }: ListChangesResponse): WallTime {
    if (log === this.#copied.log) return this.#host.marks.mark.copiedAt;
    const inherited = { epoch: Number(inheritedEpoch), until: Number(inheritedUntil) };
    return sharedUntil(this.#host.marks.mark, this.#master.epoch, inherited, Number(adoptedAt));
  }

  /** R2: samples that koi itself has removed are no sign of an emptied directory. */
  async #endPass(written: readonly LocalDirectory[]): Promise<void> {
    try {
      for (const local of written) await local.catchUp();
      this.foreignChanges.endPass();
      const patience = this.foreignChanges.areSuspected ? NEVER : 0;
      for (const local of written) await local.renewSamples(patience);
    } finally {
      this.#bytes = 0;
      for (const local of written) local.isBeingWritten = false;
    }
    for (const local of written) await local.inspect();
  }

  #meansFor(
    local: LocalDirectory,
    link: Link,
  ): Omit<Pass, 'token' | 'shared' | 'changes' | 'comparesAll'> {
    const { client, epoch, signal } = link;
    return {
      local,
      signal,
      stateDirectory: this.#host.stateDirectory,
      log: (text) => this.#host.agent.log(text),
      onWritten: (path) => this.foreignChanges.onWritten(path),
      connect: (input, ended) => this.#connect(local, input, { ...link, signal: ended }),
      confirm: async (paths) => {
        const request = { epoch, paths: paths.map(bytesOf) };
        const { changed } = await client.confirmChanges(request, { signal });
        return paths.map(
          (path, index) => changed[index] === true && !this.foreignChanges.has(path),
        );
      },
    };
  }

  async *#connect({ raw }: LocalDirectory, input: Chunks, { client, epoch, signal }: Link): Chunks {
    async function* requests() {
      yield { epoch, directory: bytesOf(raw) };
      for await (const data of input) yield { data };
    }
    for await (const { data } of client.copy(requests(), { signal })) {
      this.#bytes += data.length;
      yield data;
    }
  }

  /** Once this host has an owner that it lacked, a comparison corrects the files. */
  async #checkOwners(owners: readonly string[]): Promise<void> {
    const { marks } = this.#host;
    const unknownOwners = await unknownAmong(owners);
    if (deepEqual(unknownOwners, marks.mark.unknownOwners)) return;
    this.foreignChanges.areSuspected = true;
    await marks.store({ unknownOwners });
  }
}
