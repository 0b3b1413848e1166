// A standby's side: asks the master for its changes, and copies them, until it is told to end (R1).
import { setTimeout as sleep } from 'node:timers/promises';
import { FilesService, type ListChangesResponse } from '@koi/gen/koi/files/v1/files_service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { bytesOf, rawOf } from '@koi/lib/base/raw-path';
import type { Duration, Instant } from '@koi/lib/base/time';
import type { Connection, RpcClient } from '@koi/lib/rpc/client-connection';
import type { Master } from '../core/facts/invocation.ts';
import { now, pause, unlessAborted, within } from '../io/waiting.ts';
import { copyDirectories, fetchEntries, NoRoom, type Pass } from './copy-pass.ts';
import { ALL_SHARED, NOTHING_SHARED, type Shared, sharedWith } from './core/fate.ts';
import { ForeignChanges } from './core/foreign-changes.ts';
import type { Ancestor } from './core/mark.ts';
import type { Following } from './core/snapshot.ts';
import { tokensIn, whyIncomplete } from './core/value.ts';
import { WRITTEN_BACK_WITHIN } from './file-sync.ts';
import type { HostFiles } from './host-files.ts';
import type { LocalDirectory } from './local-directory.ts';
import { unknownAmong } from './owners.ts';
import type { Chunks } from './rsync.ts';

const ANSWERS_WITHIN: Duration = 10_000;

/** During a long pass the standby shows that it lives, and hears whether the master still counts. */
const CALLS_EVERY: Duration = 2_000;

/** How often the standby asks for new files while it is removing others. */
const FETCHES_EVERY: Duration = 500;

/** The pause after a failure doubles up to a limit. A failed pass has cost much more than a failed call. */
const PAUSE = { first: 100, afterCall: 1_000, afterPass: 4_000, withoutRoom: 15_000 };

/** A pass can fail because files move on the master. After so many in a row, the cause is a lasting one. */
const FAILED_PASSES_MAX = 4;

type Lists = Pick<ListChangesResponse, 'entries' | 'trees' | 'removed'>;

const NO_LISTS: Lists = { entries: [], trees: [], removed: [] };

/** One connection to the master. */
interface Link {
  readonly client: RpcClient<typeof FilesService>;
  readonly epoch: bigint;
  readonly signal: AbortSignal;
}

function lineageIn({ lineage }: ListChangesResponse): readonly Ancestor[] {
  return lineage.map(({ epoch, until, proven, handedOver }) => ({
    epoch: Number(epoch),
    until: Number(until),
    isProven: proven,
    isHandedOver: handedOver,
  }));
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
        // The first pass on a full disk may have made room.
        const isStillFull = error instanceof NoRoom && this.#failedPasses > 1;
        this.#pause = isStillFull ? PAUSE.withoutRoom : Math.min(2 * this.#pause, longest);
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

  #ask({ client, epoch, signal }: Link, busy: boolean, fetched = 0n): Promise<ListChangesResponse> {
    const trouble = this.#failedPasses >= FAILED_PASSES_MAX ? (this.#trouble ?? '') : '';
    const request = { ...this.#copied, epoch, busy, fetched, trouble, complete: this.#isComplete };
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
      throw new Error(`it excludes ${more}, but the master does not: run koi-setup copy-services`);
    await this.#forgetOtherDirectories();
    const origin = {
      epoch: this.#master.epoch,
      until: Number(completeUntil),
      inherited: undefined,
      isServing: false,
      lineage: lineageIn(answer),
    };
    // R5: what this pass has not compared with the master's files must count as later than it.
    const leavesDoubt = this.foreignChanges.areSuspected || answer.withheld.length > 0;
    const compared = !leavesDoubt && { copiedAt: Date.now(), excluded: exclude };
    marks.mark = { ...marks.mark, ...origin, ...compared, number: Number(number) };
    if (number !== this.#copied.number) await marks.store();
    if (!wasComplete || this.#copied.log !== log) agent.askStatus();
    this.#copied = { log, number };
    this.#caughtUpAt = Math.max(this.#caughtUpAt, answeredAt);
    [this.#trouble, this.#failedPasses, this.#pause] = [undefined, 0, PAUSE.first];
  }

  /** R2: a directory that nobody copies any more is no complete copy when it is added again. */
  async #forgetOtherDirectories(): Promise<void> {
    const { marks, directories } = this.#host;
    for (const path of Object.keys(marks.mark.directories))
      if (!directories.some(({ raw }) => raw === path)) await marks.storeDirectory(path, undefined);
  }

  async #copyAll(answer: ListChangesResponse, link: Link): Promise<void> {
    const { foreignChanges } = this;
    const tokens = tokensIn(this.#value);
    const adopted = this.#host.directories.filter(
      ({ key, raw }) => tokens.has(key) && !answer.withheld.map(rawOf).includes(raw),
    );
    for (const local of adopted) await unlessAborted(local.catchUp(), link.signal);
    const begunAt = Date.now();
    const isSuspect = foreignChanges.beginPass(begunAt) || answer.log !== this.#copied.log;
    // After repeated failures the pass ignores the master's list and compares all files, since the list may be the
    // cause.
    const isStuck = this.#failedPasses > FAILED_PASSES_MAX;
    const passesFor = (lists: Lists, comparesAll: boolean) =>
      adopted.flatMap((local): Pass | [] => {
        const own = (paths: readonly Uint8Array[]) => paths.map(rawOf).filter(local.isCopied);
        const changes = {
          entries: own(lists.entries),
          trees: own(lists.trees),
          removed: own(lists.removed),
        };
        const token = tokens.get(local.key) ?? '';
        const isComplete = local.facts.token === token;
        if (!comparesAll && isComplete && Object.values(changes).flat().length === 0) return [];
        const isBlind = comparesAll && local.facts.unwatched !== undefined;
        const shared =
          isComplete && !isSuspect && !isBlind
            ? ALL_SHARED
            : this.#sharedOf(local, isComplete, answer);
        const doubts = comparesAll && isComplete && this.#contentCheckFor(shared);
        return {
          ...this.#meansFor(local, link),
          ...doubts,
          token,
          shared,
          changes,
          comparesAll,
          begunAt,
        };
      });
    const errors = await copyDirectories(
      passesFor(isStuck ? NO_LISTS : answer, isSuspect || isStuck || answer.everything),
      (ended) =>
        this.#fetchDuringRemovals(answer, link, ended, (entries) =>
          passesFor({ ...NO_LISTS, entries }, false),
        ),
    );
    await this.#endPass(adopted.filter(({ isBeingWritten }) => isBeingWritten));
    if (errors.length === 0) return;
    foreignChanges.areSuspected ||= isSuspect;
    throw errors.find((error) => error instanceof NoRoom) ?? errors[0];
  }

  /** Keeps fetching new files, so that a large cleanup causes no lag. It ends when the master cannot list them. */
  async #fetchDuringRemovals(
    { log, number }: ListChangesResponse,
    link: Link,
    ended: AbortSignal,
    passesFor: (entries: Uint8Array[]) => readonly Pass[],
  ): Promise<void> {
    let fetched = number;
    while (await sleep(FETCHES_EVERY, true, { signal: ended }).catch(() => false)) {
      const askedAt = now();
      const news = await this.#ask(link, true, fetched);
      if (news.log !== log || news.everything || news.trees.length > 0) return;
      await fetchEntries(passesFor(news.entries));
      [fetched, this.#caughtUpAt] = [news.number, askedAt];
    }
  }

  /**
   * R4: returns the time after which changed files have to be compared by content. If a master loses power, a recently
   * changed file can be left with its new date and its old content.
   */
  #contentCheckFor({ source, until }: Shared): Pick<Pass, 'doubtsSince'> {
    if (source === 'same-master') return {};
    const { copiedAt } = this.#host.marks.mark;
    return {
      doubtsSince: source === 'this-host' ? until : Math.max(until, copiedAt - WRITTEN_BACK_WITHIN),
    };
  }

  /** R5: returns what this host's copy of a directory is known to have in common with the master's. */
  #sharedOf(local: LocalDirectory, isComplete: boolean, answer: ListChangesResponse): Shared {
    const { mark } = this.#host.marks;
    if (local.mark === undefined) return NOTHING_SHARED;
    const shared = sharedWith(mark, this.#master.epoch, lineageIn(answer));
    if (!isComplete && shared.source === 'last-master') return NOTHING_SHARED;
    if (!isComplete) return { ...NOTHING_SHARED, source: shared.source };
    const includesMore = mark.excluded.some((pattern) => !this.#host.exclude.includes(pattern));
    return {
      ...shared,
      isProven: shared.isProven && !includesMore && local.facts.unwatched === undefined,
    };
  }

  /**
   * R2: ends the pass, and counts the files again, so that koi's own removals are not mistaken for an emptied
   * directory.
   */
  async #endPass(written: readonly LocalDirectory[]): Promise<void> {
    try {
      for (const local of written) await local.catchUp();
      this.foreignChanges.endPass();
      if (!this.foreignChanges.areSuspected) for (const local of written) await local.settle();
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
      seesAllSince: this.foreignChanges.seesAllSince,
      isForeign: (path) => this.foreignChanges.has(path) || !local.isCopied(path),
      onWritten: (path) => this.foreignChanges.onWritten(path),
      connect: (input, ended) => this.#connect(local, input, { ...link, signal: ended }),
      confirm: async (paths) => {
        const request = { epoch, paths: paths.map(bytesOf) };
        return (await client.confirmChanges(request, { signal })).changed;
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
