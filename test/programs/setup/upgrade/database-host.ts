// A host in memory: its files of a major upgrade, its service and its server.
import type { Duration } from '@koi/lib/base/time';
import type { Upgrade, Watch } from '@koi/lib/services/major-upgrade';

export const OLD = 15;
export const NEXT = 18;

export type Version = typeof OLD | typeof NEXT;

/** A set of rows, with one bit for each. */
export type Rows = bigint;

export interface Content {
  readonly rows: Rows;
  /** It rises with each record, and each promotion outranks all earlier records. */
  readonly position: number;
  /** Whether its last record is the shutdown of a primary. */
  readonly endsInOrder: boolean;
}

/** The data directory of one version, with koi's files next to it. */
export class Directory {
  content: Content | undefined;
  mark: 'none' | 'good' | 'astray' | 'broken' = 'none';
  hold: { readonly kind: 'held' | 'replaced'; readonly since: Duration } | undefined;
  /** pg_control has another name, so no server starts. */
  isDisabled = false;
  /** pg_upgrade has made these data, and koi.origin does not name the cluster's database yet. */
  isForeign = false;
  /** Debian has a parent directory for each version, and koi removes it with the old data. */
  hasParent = true;
}

export interface Server {
  readonly version: Version;
  readonly isPrimary: boolean;
}

export interface Watcher {
  readonly watch: Watch;
  /** When the last pulse has arrived. */
  heardAt: Duration;
  taken?: string;
}

export class DatabaseHost {
  readonly name: string;
  /** A witness only votes. */
  readonly hasDatabase: boolean;
  isOn = true;
  acceptsSsh = true;
  /** A step ends when this number changes. */
  boots = 0;
  /** The answer to a step is lost when this number changes. */
  brokenConnections = 0;

  watcher: Watcher | undefined;
  /** Whether a pulse of the command would arrive now. */
  hasPulse = () => false;
  /** A step holds the lock. */
  isBusy = false;

  stored: Upgrade | undefined;
  /** The version in koi-service.yaml. */
  settings: Version = OLD;
  readonly old = new Directory();
  readonly next = new Directory();
  /** The files in the upgrade's work directory. Undefined: there is no such directory. */
  work: Set<'converting' | 'patch' | 'complete'> | undefined;
  /** Whether the two versions share the files of their tables. */
  isLinked = false;

  /** The settings that koi-runner has read, and when. */
  read: { readonly version: Version; readonly at: Duration } | undefined;
  /** The settings with which the service has started. Undefined: it is stopped. */
  service: Version | undefined;
  failedAt: Duration | undefined;
  server: Server | undefined;
  isPoolerPaused = false;

  constructor(name: string, hasDatabase: boolean) {
    this.name = name;
    this.hasDatabase = hasDatabase;
  }

  /** Takes the state of a host in another cluster, and shares nothing with it that may change. */
  continueFrom({ old, next, work, ...rest }: DatabaseHost): void {
    Object.assign(this, rest, { work: work && new Set(work), watcher: undefined });
    Object.assign(this.old, old);
    Object.assign(this.next, next);
  }

  /** Whether the agent may have started a server with the new data. */
  get isOpen(): boolean {
    return this.next.mark !== 'none';
  }

  /** The directory that the server or the service uses. */
  get data(): Directory {
    return this.directoryOf(this.server?.version ?? this.service ?? this.settings);
  }

  directoryOf(version: Version): Directory {
    return version === OLD ? this.old : this.next;
  }

  /** A server ruins the tables that it shares with the other version, and nothing on disk shows that. */
  startServer(version: Version): void {
    const other = this.directoryOf(version === OLD ? NEXT : OLD);
    if (this.isLinked && other.content) other.content = { ...other.content, rows: 0n };
    this.isLinked = false;
    this.server = { version, isPrimary: false };
  }

  /** A primary writes a last record. */
  stopServer(): void {
    const { data } = this;
    if (this.server?.isPrimary && data.content)
      data.content = { ...data.content, position: data.content.position + 1, endsInOrder: true };
    this.server = undefined;
  }

  /** What `pg_upgrade --link` does. */
  convert(): void {
    const { content } = this.old;
    this.next.content = content && { ...content, position: content.position + 100 };
    this.next.isForeign = true;
    this.old.isDisabled = true;
    this.isLinked = true;
  }

  /** Everything that a step has written is on disk. test/databases/power-cuts shows that for real file systems. */
  cutPower(): void {
    this.isOn = false;
    this.boots += 1;
    this.watcher = undefined;
    this.isBusy = false;
    this.read = undefined;
    this.service = undefined;
    this.failedAt = undefined;
    this.server = undefined;
    this.isPoolerPaused = false;
  }
}
