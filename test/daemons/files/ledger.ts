// The oracle of the accidents: it records which versions of which files koi owes, and finds those that are lost.
// A newer version settles the debt for an older one, and a file that the application has deleted is owed no more.
import { DOCUMENTS, type Entry, type Name, type Version } from './application.ts';
import type { FoundFile, Stock } from './host-stock.ts';

/** What an accident may cost: a warning about files that are set aside, or also the last files' place on the master. */
export type Cost = 'nothing' | 'a warning' | 'the last files';

type Versions = Map<Name, Version>;

/** A fault names so many of its files. */
const EXAMPLES = 4;

function raise(versions: Versions, files: readonly FoundFile[]): Versions {
  for (const { name, version } of files)
    if (version !== undefined && version > (versions.get(name) ?? -1)) versions.set(name, version);
  return versions;
}

const newestOf = (files: readonly FoundFile[]) => raise(new Map(), files);
const uploadsOf = (files: readonly FoundFile[]) =>
  files.filter(({ name }) => !name.startsWith(`${DOCUMENTS}/`));

export class Ledger {
  /** What has been whole on any host's disk. It is owed for good, also once it lies aside. */
  readonly #synced: Versions = new Map();
  /** What the application has written in this round, unless a power cut may have taken it. */
  readonly #written: Versions = new Map();
  /** What each host has had in this round. */
  readonly #held = new Map<string, Versions>();
  /** The uploads that all hosts had before the accident. */
  #spread: Versions = new Map();
  readonly #deleted = new Set<Name>();
  readonly #knownAside = new Set<string>();
  readonly #faults: string[] = [];
  #entriesRead = 0;

  /** Takes the entries that are new since the last call. */
  read(journal: readonly Entry[]): void {
    for (const entry of journal.slice(this.#entriesRead)) {
      // A writer that is killed before its end may have destroyed its own last version.
      this.#written.delete(entry.name);
      if (entry.kind === 'wrote') this.#written.set(entry.name, entry.version);
      if (entry.kind === 'deletes') this.#deleted.add(entry.name);
    }
    this.#entriesRead = journal.length;
  }

  /** A standby syncs a file before it gives it its name. */
  seeStandby(host: string, { served }: Stock): void {
    raise(this.#synced, served);
    this.#held.set(host, raise(this.#held.get(host) ?? new Map(), served));
  }

  /** Takes uploads that have reached all hosts during the round. */
  seeSpread(uploads: readonly FoundFile[]): void {
    raise(this.#spread, uploads);
  }

  /** Takes what a host has after its power cut. */
  seeDisk(host: string, stock: Stock): void {
    this.#held.delete(host);
    this.seeStandby(host, stock);
  }

  /** The same for the master, which must have synced the uploads that it has sent to the standbys. */
  seeMastersDisk(host: string, stock: Stock, standbys: readonly Stock[]): void {
    this.#written.clear();
    this.seeDisk(host, stock);
    const sent = newestOf(uploadsOf(standbys.flatMap(({ served }) => served)));
    const lacked = this.#lacked(sent, stock.served);
    this.#report(
      `uploads that a standby had are not whole on the disk of the master ${host}`,
      lacked,
    );
  }

  /** Ends a round, when all hosts serve the same files. Returns its faults, as sentences. */
  judge(master: string, stocks: ReadonlyMap<string, Stock>, cost: Cost): readonly string[] {
    const all = [...stocks.values()];
    const served = stocks.get(master)?.served ?? [];
    const safe = [...served, ...all.flatMap(({ aside }) => aside)];
    const kept = all.flatMap((stock) => stock.kept);
    const lost = this.#lacked(this.#synced, safe);
    const destroyed = this.#lacked(lost, kept);
    const onlyKept = new Map([...lost].filter(([name]) => !destroyed.has(name)));
    this.#report('synced files are destroyed', destroyed);
    this.#report('synced files are only kept, without a warning', onlyKept);
    if (cost === 'the last files')
      this.#report('written files are neither served nor aside', this.#lacked(this.#written, safe));
    else this.#report('written files are not served', this.#lacked(this.#written, served));
    this.#report('uploads that all hosts had are not served', this.#lacked(this.#spread, served));
    for (const [host, stock] of stocks) this.#judgeHost(host, stock, cost);

    // Later rounds do not report the same loss again.
    for (const name of lost.keys()) this.#synced.delete(name);
    this.#written.clear();
    this.#held.clear();
    this.#spread = newestOf(uploadsOf(served));
    for (const [host, stock] of stocks) if (host !== master) this.seeStandby(host, stock);
    return this.#faults.splice(0);
  }

  #judgeHost(host: string, { served, aside }: Stock, cost: Cost): void {
    const worse = this.#lacked(this.#held.get(host) ?? new Map(), [...served, ...aside]);
    this.#report(`files on ${host} gave way to worse ones or none, and are not aside there`, worse);
    const added = aside.filter(({ path }) => !this.#knownAside.has(`${host}:${path}`));
    for (const { path } of added) this.#knownAside.add(`${host}:${path}`);
    const versions = new Map(added.map(({ name, version }) => [name, version]));
    if (cost === 'nothing') this.#report(`files are set aside on ${host} needlessly`, versions);
  }

  #lacked(owed: Versions, files: readonly FoundFile[]): Versions {
    const found = newestOf(files);
    const isLacked = ([name, version]: [Name, Version]) =>
      !this.#deleted.has(name) && (found.get(name) ?? -1) < version;
    return new Map([...owed].filter(isLacked));
  }

  #report(fault: string, files: ReadonlyMap<Name, Version | undefined>): void {
    if (files.size === 0) return;
    const examples = [...files]
      .slice(0, EXAMPLES)
      .map(([name, version]) => `${name} (${version ?? 'not whole'})`);
    this.#faults.push(`${files.size} ${fault}: ${examples.join(', ')}`);
  }
}
