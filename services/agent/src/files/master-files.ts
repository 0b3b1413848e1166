// The master's side: collects the changes, and answers the standbys (R1).
import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import type { ListChangesRequest } from '@koi/gen/koi/files/v1/files_service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { bytesOf } from '@koi/lib/base/raw-path';
import type { Duration, Instant, WallTime } from '@koi/lib/base/time';
import { isWithin } from '@koi/lib/services/file-directories';
import { ServerError, Status } from 'nice-grpc';
import { now } from '../io/waiting.ts';
import { type Change, ChangeLog } from './core/change-log.ts';
import { ALL, type Mark, syncedUntil } from './core/mark.ts';
import type { RawPath } from './core/paths.ts';
import type { Serving, Standby } from './core/snapshot.ts';
import { tokensIn, whyNotOffered } from './core/value.ts';
import { syncChanges, syncPaths } from './file-sync.ts';
import type { HostFiles } from './host-files.ts';
import { shown } from './open-directory.ts';
import { ownersNotedIn } from './owners.ts';
import { type Chunks, sendFiles } from './rsync.ts';
import type { WatchListener } from './tree-watch.ts';

/** How long a standby waits for changes before it has to ask again. */
const LISTENS_FOR: Duration = 3_000;

/** Changes are gathered, so that a standby starts rsync at most this often. */
const RELEASES_EVERY: Duration = 250;

interface Caller {
  readonly request: ListChangesRequest;
  readonly calledAt: Instant;
  /** It has all writes up to then. */
  readonly caughtUpAt: Instant;
  /** The same for the last answer, once it has copied that. */
  offer?: { readonly number: number; readonly until: Instant } | undefined;
}

export function refusal(text: string): ServerError {
  return new ServerError(Status.FAILED_PRECONDITION, text);
}

/**
 * Creates a change log. Its numbers start at the current time, so that those of the next process are higher. The
 * changes up to `synced` are on disk.
 */
function newLog() {
  return { id: randomUUID(), changes: new ChangeLog(Date.now() * 1_000, now()), synced: 0 };
}

export class MasterFiles implements WatchListener {
  /** Undefined after a demotion. The changes are still collected, since this host may be elected again. */
  epoch: number | undefined;
  /** The directories that an administrator has accepted as correct, although they were emptied or replaced. */
  readonly accepted = new Set<RawPath>();
  readonly #host: HostFiles;
  readonly #syncedUntil: WallTime;
  readonly #callers = new Map<string, Caller>();
  readonly #news = new EventEmitter();
  #log = newLog();
  #servesSince: Instant = now();
  /** The list has the writes up to then. */
  #seenUntil: Instant = 0;
  #flushed: number | undefined;
  #withheld: readonly RawPath[] = [];
  #refreshing: Promise<void> | undefined;
  #syncing: Promise<unknown> = Promise.resolve();

  /** `before` is the mark that this host had until its promotion. */
  constructor(host: HostFiles, before: Mark) {
    this.#host = host;
    this.#syncedUntil = syncedUntil(before, Date.now());
  }

  serve(epoch: number): void {
    this.epoch = epoch;
    this.#servesSince = now();
    this.#callers.clear();
  }

  factsOf(epoch: number): Serving {
    const { members, host } = this.#host.invocation;
    const standbys = members
      .filter(({ name }) => name !== host)
      .map(({ name }) => this.#standby(name));
    return { kind: 'serving', epoch, flushed: this.#flushed, standbys };
  }

  onChange(change: Change): void {
    const { changes } = this.#log;
    if (!changes.hasPending) this.#news.emit('news');
    changes.note(change, now());
  }

  onUnseen(doubt: 'slight' | 'certain'): void {
    this.#log.changes.noteUnseen(doubt, now());
  }

  /** Brings the list of changes up to date. */
  refresh(): Promise<void> {
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  /** R3: offers all changes so far. While it reads a large tree, no standby has them. */
  async flush(): Promise<void> {
    this.#flushed = ALL;
    await this.#catchUp();
    const hasFiles = this.#withheld.length < tokensIn(this.#host.invocation.value).size;
    this.#flushed = hasFiles ? this.#log.changes.releaseAll(now()) : undefined;
    this.#news.emit('news');
  }

  async listChanges(standby: string, request: ListChangesRequest) {
    const caller = this.#noteCall(standby, request);
    this.#admit(Number(request.epoch));
    if (request.busy) return await this.#answerBusy(Number(request.fetched));
    const hasNews = () => this.#numberOf(request) < this.#log.changes.head;
    while (!hasNews() && now() < caller.calledAt + LISTENS_FOR) {
      const left = caller.calledAt + LISTENS_FOR - now();
      const wait = this.#log.changes.hasPending ? RELEASES_EVERY : left;
      const timer = setTimeout(() => this.#news.emit('news'), Math.ceil(wait) + 1);
      await once(this.#news, 'news');
      clearTimeout(timer);
      await this.refresh();
    }
    if (this.#numberOf(request) === 0) await this.refresh();
    this.#admit(Number(request.epoch));
    return this.#offerTo(caller);
  }

  async *copy(epoch: number, path: RawPath, input: Chunks): Chunks {
    const directory = this.#host.directories.find(({ raw }) => raw === path);
    if (directory === undefined) throw refusal(`the master does not offer ${shown(path)}`);
    await this.#sync();
    await directory.catchUp();
    this.#admit(epoch);
    this.#noteWithheld();
    const { host, value } = this.#host.invocation;
    const obstacle = whyNotOffered(directory.facts, value);
    if (obstacle !== undefined) throw refusal(`on ${host}, ${obstacle}`);
    using open = directory.open();
    yield* sendFiles(open, this.#host.owners, input);
  }

  async confirmChanges(epoch: number, paths: readonly RawPath[]): Promise<boolean[]> {
    await this.#catchUp();
    this.#admit(epoch);
    const isAccepted = (path: RawPath) => [...this.accepted].some((one) => isWithin(path, one));
    const changed = paths.map((path) => this.#log.changes.hasChanged(path) || isAccepted(path));
    // R4: the standby may delete its own versions now.
    await syncPaths(paths.filter((_, index) => changed[index]));
    return changed;
  }

  /**
   * Answers a standby that is in the middle of a pass: with the changes after `fetched`, or with nothing if that is 0.
   */
  async #answerBusy(fetched: number) {
    // R4: a long comparison also copies the files that are written meanwhile.
    const refreshing = this.refresh();
    refreshing.then(() => this.#sync()).catch((error) => this.#host.agent.log(messageOf(error)));
    if (fetched === 0) return {};
    await refreshing;
    return this.#changesSince(fetched);
  }

  /** R4: resolves when the changes that standbys have been told of are on this host's disk. */
  #sync(): Promise<void> {
    const sync = async () => {
      const log = this.#log;
      const { head } = log.changes;
      if (log.synced < head)
        await syncChanges(log.changes.since(log.synced), this.#host.directories, this.#syncedUntil);
      log.synced = head;
    };
    const syncing = this.#syncing.then(sync, sync);
    this.#syncing = syncing;
    return syncing;
  }

  async #catchUp(): Promise<void> {
    const begunAt = now();
    for (const directory of this.#host.directories) await directory.catchUp();
    this.#noteWithheld();
    if (this.#withheld.length === 0) this.#seenUntil = begunAt;
  }

  /**
   * R2: withholds the directories that this host has lost. When one of them is back, it starts a new change log, which
   * makes the standbys compare all files.
   */
  #noteWithheld(): void {
    const { directories, invocation } = this.#host;
    const before = this.#withheld;
    this.#withheld = directories
      .filter(
        ({ key, facts }) =>
          tokensIn(invocation.value).has(key) && whyNotOffered(facts, invocation.value),
      )
      .map(({ raw }) => raw);
    if (before.some((one) => !this.#withheld.includes(one))) this.#log = newLog();
    for (const directory of this.#withheld) this.#log.changes.forget(directory);
  }

  async #refresh(): Promise<void> {
    await this.#catchUp();
    const { changes } = this.#log;
    const before = changes.head;
    const shrinking = this.#host.directories.filter(({ removals }) => removals.areUnderWay(now()));
    changes.release(
      now(),
      shrinking.map(({ raw }) => raw),
    );
    if (changes.head > before) this.#news.emit('news');
  }

  #admit(epoch: number): void {
    const { host } = this.#host.invocation;
    if (epoch !== this.epoch) throw refusal(`${host} is not master in epoch ${epoch}`);
  }

  /** How far a standby is in the present list. 0: it has none of it. */
  #numberOf(request: ListChangesRequest | undefined): number {
    return request?.log === this.#log.id ? Number(request.number) : 0;
  }

  #noteCall(standby: string, request: ListChangesRequest): Caller {
    const before = this.#callers.get(standby);
    const { offer, caughtUpAt = this.#servesSince } = before ?? {};
    const hasOffer = offer !== undefined && this.#numberOf(request) >= offer.number;
    const caller = {
      request,
      offer,
      calledAt: now(),
      caughtUpAt: hasOffer ? offer.until : caughtUpAt,
    };
    this.#callers.set(standby, caller);
    if (before?.request.complete !== request.complete) this.#host.agent.askStatus();
    return caller;
  }

  #changesSince(number: number) {
    const { id, changes } = this.#log;
    const paths = changes.since(number);
    return {
      log: id,
      number: BigInt(changes.head),
      everything: paths === undefined,
      entries: paths?.entries.map(bytesOf) ?? [],
      trees: paths?.trees.map(bytesOf) ?? [],
      removed: paths?.removed.map(bytesOf) ?? [],
    };
  }

  #offerTo(caller: Caller) {
    const { changes } = this.#log;
    const { lineage } = this.#host.marks.mark;
    caller.offer = { number: changes.head, until: now() - changes.pendingFor(now()) };
    return {
      ...this.#changesSince(this.#numberOf(caller.request)),
      completeUntil: BigInt(
        Math.floor(Date.now() - now() + changes.completeUntil(this.#seenUntil, now())),
      ),
      withheld: this.#withheld.map(bytesOf),
      lineage: lineage.map((one) => ({
        epoch: BigInt(one.epoch),
        until: BigInt(Math.floor(one.until)),
        proven: one.isProven,
        handedOver: one.isHandedOver,
      })),
      exclude: [...this.#host.exclude],
      owners: ownersNotedIn(this.#host.owners),
    };
  }

  #standby(host: string): Standby {
    const since = this.#servesSince;
    const { request, calledAt = since, caughtUpAt = since } = this.#callers.get(host) ?? {};
    const { changes } = this.#log;
    const number = this.#numberOf(request);
    const isCurrent = number === changes.head && request?.complete === true;
    return {
      host,
      isComplete: request?.complete,
      silentFor: now() - calledAt,
      trouble: request?.trouble ?? '',
      hasAll: request?.complete === true && number >= (this.#flushed ?? ALL),
      lackedBytes: changes.bytesSince(number),
      behind: isCurrent ? changes.pendingFor(now()) : now() - caughtUpAt,
    };
  }
}
