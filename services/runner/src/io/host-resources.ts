// M17: compares the services of all groups of this host, before the core of any group learns of them. A refused service
// reaches neither the core nor the code that runs scripts. resource-owners.ts decides.
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration } from '@koi/lib/base/time';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import type { Bulletin } from '@koi/lib/protocol/bulletin';
import { describeClash, type Resource, remedyFor } from '@koi/lib/services/resource-clash';
import { DISK, type Disk, NO_DISK } from '@koi/lib/services/server-files';
import { type FolderEntry, pathOf } from '@koi/lib/services/service-place';
import { resourcesOf } from '@koi/lib/services/service-resources';
import type { FolderContents } from '@koi/lib/services/services-folder';
import type { RunnerRecord } from '../core/facts/record.ts';
import { isInUse } from '../core/service/host-services.ts';
import { type Holder, type Ruling, ruleOnClashes } from '../core/service/resource-owners.ts';

/** How long to wait for reading symbolic links and servers' configuration files, because a data disk may hang. */
const DISK_WAIT: Duration = 5_000;

export interface GroupAccess {
  readonly read: () => Promise<FolderContents>;
  /** Makes the group read its directory, and pass the result to its core. */
  readonly wake: () => void;
  /** M6: whether a service has processes from before the loss of the record. */
  readonly hasProcesses: (service: string) => boolean;
  /** K7: the services of the previous koi-runner, which may have run before the host's boot. */
  readonly remembered: readonly { readonly path: string; readonly digests: string }[];
  readonly log: Pick<SentenceLog, 'info' | 'warn'>;
}

/** A service in a group's record. `running`: its entry with the settings that its scripts get. */
interface Supervised extends Pick<Holder, 'isInUse' | 'isOnProbation'> {
  readonly entry: FolderEntry;
  readonly running: FolderEntry;
  readonly removed: boolean;
}

interface Group extends GroupAccess {
  /** Undefined: its directory was not read yet. */
  entries?: readonly FolderEntry[];
  /** Whether the last reading has failed, as after a rename of the directory. */
  isUnreadable?: boolean;
  /** The keys that its entries had when they were last compared with the other groups' directories. */
  compared?: readonly string[];
  supervised: readonly Supervised[];
  readonly isRecordLost: boolean;
  bulletin?: Bulletin | undefined;
  /** The messages about its services that its core last received. Undefined until the first reading. */
  told?: readonly string[];
}

/** Returns a cache key made of everything that determines a service's resources. */
function keyOf(entry: FolderEntry): string {
  const { agent, variables } = (entry.place.kind === 'directory' && entry.place.settings) || {};
  return JSON.stringify([pathOf(entry), agent, variables, entry.digests]);
}

function supervisedIn(record: RunnerRecord | undefined): readonly Supervised[] {
  return (record?.services ?? []).flatMap((service) => {
    const { definition, held, removed, probation } = service;
    const { place } = definition;
    if (place === undefined || definition.contest !== undefined) return [];
    const entry = { ...definition, place };
    const running = held ? { ...entry, place: { ...place, settings: held } } : entry;
    return { entry, running, removed, isInUse: isInUse(service), isOnProbation: !!probation };
  });
}

async function readInto(group: Group): Promise<FolderContents> {
  const contents = await group.read();
  group.isUnreadable = contents.kind !== 'folder';
  if (contents.kind === 'folder') group.entries = contents.services;
  return contents;
}

/** Returns an entry with its previous settings. Its present files decide whether its scripts are safe. */
function withSettingsOf(previous: FolderEntry, entry: FolderEntry): FolderEntry {
  const { priority, disabled, objection, descends, noWayDown } = entry;
  const place = { ...previous.place, directory: pathOf(entry) };
  return { ...previous, place, priority, disabled, objection, descends, noWayDown };
}

/** Describes a ruling, its cause and its remedy. The caller puts the service's path in front. */
function describeRuling({ kind, clash, rival }: Ruling, isRivalLeaving: boolean): string {
  const cause = describeClash(clash, rival.path);
  if (isRivalLeaving) return `is waiting: it ${cause}, which has to stop first`;
  const consequence = {
    refused: `is refused, and none of its scripts will be run: it ${cause}`,
    unchanged: `keeps its previous settings: with the new ones it ${cause}`,
    shared: `${cause}. Both keep running, but koi may refuse one of them after a reboot`,
    contested: `${cause}. koi cannot tell which is the original, and runs neither`,
    pending: `is waiting for contact with a leader: it ${cause}`,
  }[kind];
  return kind === 'pending' ? consequence : `${consequence}. ${remedyFor(clash)}`;
}

function whyNotPromoted(name: string, folder: string): string {
  return `it will not be promoted, because there is also a service ${name} in ${folder}: remove one of them`;
}

export class HostResources {
  readonly #groups = new Set<Group>();
  readonly #disk: Disk;
  readonly #diskWait: Duration;
  /** The resources of each entry, by `keyOf`. */
  #resources = new Map<string, readonly Resource[]>();
  /** The reading of the disk that is in progress. If the disk hangs, this resolves after `DISK_WAIT`, but stays set. */
  #looking: Promise<void> | undefined;
  #hasClash = false;

  constructor(disk = DISK, diskWait = DISK_WAIT) {
    this.#disk = disk;
    this.#diskWait = diskWait;
  }

  /** Adds a group, with the record of the previous process. */
  join(access: GroupAccess, found: RunnerRecord | undefined) {
    const group: Group = {
      ...access,
      supervised: supervisedIn(found),
      isRecordLost: found?.lost === true,
    };
    this.#groups.add(group);
    return {
      /** Reads the group's directory, and passes the admitted services to `use`. Also returns them. */
      read: async (use: (contents: FolderContents) => void): Promise<FolderContents> => {
        const contents = await readInto(group);
        if (contents.kind === 'folder') await this.#refresh(group, contents.services.map(keyOf));
        // Nothing is awaited between the last look and the ruling, since another reading may bring further entries.
        for (
          let entry = this.#firstUnresolved();
          entry !== undefined;
          entry = this.#firstUnresolved()
        )
          await this.#find(entry);
        const admitted =
          contents.kind === 'folder' ? { ...contents, services: this.#admit(group) } : contents;
        use(admitted);
        return admitted;
      },
      noteRecord: (record: RunnerRecord): void => {
        const before = group.supervised;
        group.supervised = supervisedIn(record);
        if (this.#hasClash && !deepEqual(before, group.supervised)) group.wake();
      },
      noteBulletin: (bulletin: Bulletin | undefined): void => {
        // M6: after a lost record, the services of the first reading count as promoted, which a contested one must not.
        if (bulletin === group.bulletin || group.told === undefined) return;
        group.bulletin = bulletin;
        if (this.#hasClash) group.wake();
      },
      /** Forgets a group whose directory is gone, and whose services are down. */
      leave: (): void => {
        this.#groups.delete(group);
        if (this.#hasClash) for (const other of this.#groups) other.wake();
      },
    };
  }

  /** Reads the other directories and the disk again, if the services of a group have changed. */
  async #refresh(group: Group, keys: readonly string[]): Promise<void> {
    const hasChanged = !deepEqual(keys, group.compared);
    // A service that has just moved here is still in the last reading of its old group.
    for (const other of hasChanged ? this.#groups : []) if (other !== group) await readInto(other);
    group.compared = keys;
    // A clash may be corrected in a server's own configuration.
    if (hasChanged || this.#hasClash) await this.#lookAtDisk();
  }

  #firstUnresolved(): FolderEntry | undefined {
    return this.all().find((entry) => !this.#resources.has(keyOf(entry)));
  }

  /** Finds the resources of an entry. If the disk hangs, they are derived from its settings alone. */
  async #find(entry: FolderEntry): Promise<void> {
    await this.#lookAtDisk();
    if (this.#resources.has(keyOf(entry)) || this.#looking === undefined) return;
    const resources = await resourcesOf(entry, NO_DISK);
    this.#resources.set(keyOf(entry), resources);
  }

  /** Returns the services of all groups, both as they are written and as they run. */
  all(): readonly FolderEntry[] {
    return [...this.#groups].flatMap(({ entries = [], supervised }) => [
      ...entries,
      ...supervised.map(({ running }) => running),
    ]);
  }

  #lookAtDisk(): Promise<void> {
    const look = async () => {
      const found = new Map<string, readonly Resource[]>();
      for (const [key, entry] of new Map(this.all().map((one) => [keyOf(one), one])))
        found.set(key, await resourcesOf(entry, this.#disk));
      for (const key of this.all().map(keyOf)) {
        const earlier = this.#resources.get(key);
        if (earlier !== undefined && !found.has(key)) found.set(key, earlier);
      }
      this.#resources = found;
      this.#looking = undefined;
    };
    const begin = () => Promise.resolve().then(look);
    this.#looking ??= Promise.race([begin(), sleep(this.#diskWait, undefined, { ref: false })]);
    return this.#looking;
  }

  /** Decides all clashes between the services of all groups. */
  #judge() {
    const holders: Holder[] = [];
    const claimants = [...this.#groups].flatMap((group) => {
      const current = new Map<string, Holder>();
      for (const { entry, running, removed, ...state } of group.supervised) {
        const resources = this.#resources.get(keyOf(running)) ?? [];
        const holder = { ...state, name: entry.name, path: pathOf(entry), resources };
        holders.push(holder);
        if (!removed) current.set(entry.name, holder);
      }
      return (group.isUnreadable ? [] : (group.entries ?? [])).map((entry) => ({
        group,
        entry,
        name: entry.name,
        path: pathOf(entry),
        resources: this.#resources.get(keyOf(entry)) ?? [],
        holder: current.get(entry.name),
        hasProcesses: group.told === undefined && group.hasProcesses(entry.name),
        isRemembered: group.remembered.some(
          ({ path, digests }) => path === pathOf(entry) && digests === (entry.digests ?? ''),
        ),
        isRecordLost: group.told === undefined && group.isRecordLost,
        bulletin: group.bulletin,
      }));
    });
    const rulings = ruleOnClashes(claimants, holders);
    this.#hasClash = rulings.size > 0;
    const cases = claimants.flatMap((one) => {
      const ruling = rulings.get(one);
      if (ruling === undefined) return [];
      const isLeaving = !claimants.some((other) => other === ruling.rival);
      const words = describeRuling(ruling, isLeaving);
      const isWait = isLeaving || ruling.kind === 'pending';
      // A refused service appears in no report, so the warning is attached to its rival.
      const warnsAt = ruling.kind === 'refused' ? ruling.rival.path : one.path;
      return { ...one, ...ruling, words, sentence: `${one.path} ${words}`, isWait, warnsAt };
    });
    return { claimants, cases };
  }

  /** Returns the services for a group's core, logs what is new about them, and wakes the groups that must learn it. */
  #admit(group: Group): readonly FolderEntry[] {
    group.isUnreadable = false;
    const { claimants, cases } = this.#judge();
    const about = (one: Group) =>
      cases
        .filter(
          (it) => it.group === one || one.entries?.some((entry) => pathOf(entry) === it.warnsAt),
        )
        .map(({ sentence }) => sentence);
    for (const { sentence, isWait } of cases.filter((one) => one.group === group))
      if (!group.told?.includes(sentence)) group.log[isWait ? 'info' : 'warn'](sentence);
    group.told = about(group);
    for (const other of this.#groups)
      if (other.told !== undefined && !deepEqual(other.told, about(other))) other.wake();
    return claimants
      .filter((one) => one.group === group)
      .flatMap(({ entry, path }): FolderEntry | [] => {
        const own = cases.find((one) => one.path === path);
        const remark = cases.find(({ warnsAt }) => warnsAt === path)?.sentence ?? entry.remark;
        if (own?.kind === 'refused') return [];
        if (own?.kind === 'pending' || own?.kind === 'contested')
          return { ...entry, disabled: false, contest: own.kind, objection: own.sentence };
        if (own?.kind === 'unchanged') {
          const previous = group.supervised.find((one) => one.entry.name === entry.name)?.entry;
          return { ...withSettingsOf(previous ?? entry, entry), remark };
        }
        // With a master in each group, it would be promoted twice.
        if (own?.clash[0].kind === 'name')
          return {
            ...entry,
            noWayDown: whyNotPromoted(entry.name, dirname(own.rival.path)),
          };
        return remark === undefined ? entry : { ...entry, remark };
      });
  }
}
