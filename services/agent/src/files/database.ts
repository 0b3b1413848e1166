// The agent `files` as the resident loop sees it: observes the directories, and changes the host's role.
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { rawOf } from '@koi/lib/base/raw-path';
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import {
  filesStateOf,
  LAST_WRITES,
  objectionToDirectory,
  objectionToExclude,
  tidyPath,
} from '@koi/lib/services/file-directories';
import type { Invocation, Master } from '../core/facts/invocation.ts';
import { FILES_SETTINGS, type FilesSettings } from '../io/agent-settings.ts';
import { type CallSettings, settingsOf } from '../io/call-settings.ts';
import type { Agent, Database, Task } from '../io/database.ts';
import { namesIn } from '../io/owned-files.ts';
import { RoomWatch } from '../io/room-watch.ts';
import { now, unlessAborted, waitAtMost } from '../io/waiting.ts';
import type { ForeignChanges } from './core/foreign-changes.ts';
import { markAfterLoss, promotedMark } from './core/mark.ts';
import { ASIDE_MAX, describePlan, describeRisk } from './core/reports.ts';
import type { FilesSnapshot, FilesStep } from './core/snapshot.ts';
import { sortDisplaced } from './displaced-files.ts';
import type { HostFiles } from './host-files.ts';
import { type DirectorySettings, LocalDirectory } from './local-directory.ts';
import { MarkStore } from './mark-store.ts';
import { MasterFiles } from './master-files.ts';
import { filesBelow } from './open-directory.ts';
import { unknownAmong } from './owners.ts';
import { requireRsync } from './rsync.ts';
import { clearKept } from './shelves.ts';
import { StandbyFiles } from './standby-files.ts';
import { Transport } from './transport.ts';
import type { WatchListener } from './tree-watch.ts';
import { closeWork } from './work-directory.ts';

/** R6: no call waits longer for a slow disk. The work goes on in the background. */
const WAITS_FOR: Duration = 1_000;

/** How often rsync, the certificates and the port are tried, unless there is a fault. */
const CHECKS_HOST_EVERY: Duration = 10_000;

function directoriesIn({ directory, exclude }: FilesSettings): readonly DirectorySettings[] {
  const wrong = exclude.find(objectionToExclude);
  return directory.map((path, index) => {
    const objection = objectionToDirectory(path, directory.slice(0, index));
    const ofExclude = wrong && `exclude: ${wrong} ${objectionToExclude(wrong)}`;
    return {
      path: tidyPath(path),
      exclude,
      refusal: objection ? `${path} ${objection}` : ofExclude,
    };
  });
}

export class Files implements Database<FilesSnapshot, FilesStep, object>, HostFiles {
  readonly agent: Agent;
  readonly runningFile: string;
  readonly owners: string;
  readonly stateDirectory: string;
  readonly marks: MarkStore;
  invocation!: Invocation;
  directories: readonly LocalDirectory[] = [];
  readonly #service = process.env['KOI_SERVICE'] ?? '';
  readonly #aside: string;
  readonly #transport = new Transport(this, () => this.#master);
  readonly #disks = new RoomWatch(
    () => ({ directories: this.directories.map(({ facts }) => facts.path) }),
    () => this.agent.wake(),
  );
  #call!: CallSettings;
  #settings!: FilesSettings;
  #master: MasterFiles | undefined;
  #standby: StandbyFiles | undefined;
  /**
   * The changes by other programs during this host's last time as a standby. They are collected until its promotion.
   */
  #foreignChanges: ForeignChanges | undefined;
  /** The databases, repositories and mailboxes about which the log has already warned. */
  #loggedFragile = new Set<string>();
  /** The work that changes files. There is one at a time. */
  #job = { end: new AbortController(), ended: Promise.resolve() };
  #fault: string | undefined;
  #checkedAt: Instant = LONG_AGO;
  #filesAside = { last: 0, other: 0 };
  #looking: Promise<void> | undefined;

  constructor(agent: Agent, directory: string) {
    const { KOI_CLUSTER: cluster = '', KOI_NODE: host = '' } = process.env;
    this.agent = agent;
    this.runningFile = `${directory}/started`;
    this.owners = `${directory}/owners`;
    this.stateDirectory = filesStateOf(cluster, host, this.#service);
    this.#aside = `${this.stateDirectory}/aside`;
    this.marks = new MarkStore(`${this.stateDirectory}/mark`, (text) => agent.log(text));
    mkdirSync(this.owners, { recursive: true, mode: 0o700 });
  }

  get exclude(): readonly string[] {
    return this.#settings.exclude;
  }

  async assign(invocation: Invocation, call: CallSettings): Promise<void> {
    this.invocation = invocation;
    this.#call = call;
    const settings = settingsOf(FILES_SETTINGS, call.values);
    // Accepting a loss changes nothing about the copy.
    const isSame = deepEqual({ ...settings, mayLose: [] }, { ...this.#settings, mayLose: [] });
    if (!isSame) await this.#endJob();
    this.#settings = settings;
    if (isSame) return;
    this.#checkedAt = LONG_AGO;
    const listening = () => this.#master ?? this.#foreignChanges;
    const listener: WatchListener = {
      onChange: (change) => listening()?.onChange(change),
      onUnseen: (doubt) => listening()?.onUnseen(doubt),
    };
    for (const directory of this.directories) directory.close();
    this.directories = directoriesIn(settings).map(
      (one) => new LocalDirectory(one, this.marks, listener),
    );
    await this.#briefly(this.#inspect());
  }

  async observe(_timeout: Duration, isThorough: boolean): Promise<FilesSnapshot> {
    const isStarted = existsSync(this.runningFile);
    if (isStarted && (isThorough || this.#checkedAt === LONG_AGO)) {
      this.#looking ??= this.#look().finally(() => {
        this.#looking = undefined;
      });
      await this.#briefly(this.#looking, WAITS_FOR / 2);
    }
    const epoch = this.#master?.epoch;
    return {
      isStarted,
      role: (epoch === undefined ? this.#standby?.facts : this.#master?.factsOf(epoch)) ?? {
        kind: 'idle',
      },
      directories: this.directories.map(({ facts }) => facts),
      room: this.#disks.room,
      mark: this.marks.mark,
      fault: this.#fault ?? this.marks.failure,
      mayLose: this.#settings.mayLose,
      service: this.#service,
      stateDirectory: this.stateDirectory,
      filesAside: this.#filesAside,
      isAccepted: existsSync(`${this.stateDirectory}/accept`),
      successor: this.#call.successor,
      needed: this.#call.needed,
    };
  }

  async perform(step: FilesStep, { signal }: Task): Promise<undefined> {
    switch (step.kind) {
      case 'start':
        writeFileSync(this.runningFile, '');
        break;
      case 'stop':
        rmSync(this.runningFile, { force: true });
        await this.#rest();
        if (this.marks.mark.epoch > 0) await this.#briefly(this.marks.store());
        break;
      case 'rest':
        await this.#rest();
        break;
      case 'follow':
        await this.#rest();
        this.#follow(step.master, step.value);
        break;
      case 'serve':
        await this.#serve();
        break;
      case 'flush':
        await unlessAborted(this.#briefly(this.#master?.flush() ?? Promise.resolve()), signal);
        break;
      case 'adopt':
        await this.#briefly(this.#adopt(step.path, step.token ?? randomBytes(4).toString('hex')));
        break;
      case 'accept':
        rmSync(`${this.stateDirectory}/accept`);
        for (const { raw, facts } of this.directories)
          if (facts.lack === 'unmounted')
            await this.#briefly(this.marks.storeDirectory(raw, undefined));
    }
  }

  async dryRun(task: Task): Promise<void> {
    this.#transport.certificates();
    for (const directory of this.directories) {
      await directory.catchUp();
      if (directory.facts.refusal !== undefined) throw new Error(directory.facts.refusal);
      task.say(describePlan(directory.facts, this.invocation));
    }
    const risk = describeRisk(
      this.directories.map(({ facts }) => facts),
      this.#settings.mayLose,
    );
    if (risk !== undefined) throw new Error(risk);
    await requireRsync();
  }

  #briefly(work: Promise<unknown>, limit = WAITS_FOR): Promise<void> {
    return waitAtMost(limit, work, (error) => this.agent.log(messageOf(error)));
  }

  #inspect(): Promise<unknown> {
    return Promise.all(this.directories.map((directory) => directory.inspect()));
  }

  async #look(): Promise<void> {
    try {
      await Promise.all([this.#inspect(), this.#disks.refresh()]);
      const isDue = this.#fault !== undefined || now() > this.#checkedAt + CHECKS_HOST_EVERY;
      const { last, other } = this.#filesAside;
      if (isDue || last + other < 10 || !existsSync(this.#aside)) await this.#countAside();
      if (isDue) await this.#checkHost();
      this.#fault = undefined;
      // A large tree may still be being read.
      if (this.directories.every(({ facts }) => facts.files !== undefined))
        await this.#master?.refresh();
    } catch (error) {
      this.#fault = messageOf(error);
    }
  }

  async #countAside(): Promise<void> {
    const counts = { last: 0, other: 0 };
    for (const time of namesIn(this.#aside)) {
      const kind = time.endsWith(LAST_WRITES) ? 'last' : 'other';
      if (counts[kind] === ASIDE_MAX) continue;
      for await (const _ of filesBelow(rawOf(`${this.#aside}/${time}`)))
        if (++counts[kind] === ASIDE_MAX) break;
    }
    this.#filesAside = counts;
  }

  async #checkHost(): Promise<void> {
    this.#checkedAt = now();
    await clearKept(this.stateDirectory);
    const { excluded } = this.marks.mark;
    const added = this.exclude.filter((pattern) => !excluded.includes(pattern));
    if (added.length > 0) await this.marks.store({ excluded: [...excluded, ...added] });
    await this.#transport.listen(this.#settings.port);
    await requireRsync();
    // A standby looks for its missing owners before each pass.
    if (this.#master) {
      const fragile = new Set(
        this.directories.flatMap(({ facts }) => facts.fragile.map(({ path }) => path)),
      );
      for (const one of [...fragile].filter((name) => !this.#loggedFragile.has(name)))
        this.agent.log(`the copy of ${one} can be inconsistent after a power cut`);
      this.#loggedFragile = fragile;
      const before = this.marks.mark.unknownOwners;
      const unknownOwners = await unknownAmong(before);
      if (unknownOwners.length < before.length) await this.marks.store({ unknownOwners });
    }
    if (this.marks.failure !== undefined) await this.marks.store();
  }

  #startJob(work: (signal: AbortSignal) => Promise<unknown>): void {
    const end = new AbortController();
    const ended = this.#job.ended
      .then(async () => void (await work(end.signal)))
      .catch((error) => void (end.signal.aborted || this.agent.log(messageOf(error))));
    this.#job = { end, ended };
  }

  /** R1: the abort kills rsync at once. What may be left after a moment changes no served file. */
  async #endJob(): Promise<void> {
    this.#job.end.abort();
    await this.#briefly(this.#job.ended);
    this.#standby = undefined;
  }

  async #rest(): Promise<void> {
    if (this.#master?.epoch !== undefined) {
      this.#master.epoch = undefined;
      this.marks.mark = { ...this.marks.mark, copiedAt: Date.now(), isServing: false };
    }
    await this.#endJob();
    await this.#briefly(this.#inspect());
  }

  #follow(master: Master, value: string): void {
    const standby = new StandbyFiles(this, master, value);
    [this.#master, this.#standby] = [undefined, standby];
    this.#foreignChanges = standby.foreignChanges;
    this.#startJob((signal) =>
      standby.follow(() => this.#transport.dial(master, this.#settings.port, signal), signal),
    );
  }

  async #serve(): Promise<void> {
    const { epoch } = this.invocation;
    await this.#endJob();
    const { mark } = this.marks;
    const isIntact = mark.inherited !== undefined || this.#foreignChanges?.areSuspected === false;
    const isHandedOver = this.#call.needed?.data === `${mark.epoch}.${mark.number}`;
    const storing = this.marks.store(promotedMark(mark, epoch, { isIntact, isHandedOver }));
    this.#master ??= new MasterFiles(this, mark);
    this.#master.serve(epoch);
    // Nobody can confirm what an interrupted pass has displaced.
    this.#startJob(async (signal) => {
      const means = {
        stateDirectory: this.stateDirectory,
        signal,
        confirm: async () => [],
        log: (text: string) => this.agent.log(text),
      };
      for (const { raw } of this.directories.filter(({ facts }) => facts.refusal === undefined)) {
        await sortDisplaced({ ...means, directory: raw });
        await closeWork(raw);
      }
    });
    await this.#briefly(storing);
  }

  async #adopt(path: string, token: string): Promise<void> {
    const directory = this.directories.find(({ facts }) => facts.path === path);
    using open = directory?.open();
    if (directory === undefined || open === undefined) return;
    if (this.invocation.action === 'promote') this.marks.mark = markAfterLoss(this.marks.mark);
    else if (directory.mark !== undefined) this.#master?.accepted.add(directory.raw);
    await directory.markAs(open, { token, unsyncedIn: '' });
  }
}
