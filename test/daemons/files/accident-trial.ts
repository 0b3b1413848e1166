// Runs three hosts with disks of their own and a writer on the master, and lets the ledger see what happens to them.
import { existsSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import { atEarlyEnd } from '../cluster/early-end.ts';
import { Application, deskIn, readJournal } from './application.ts';
import { FilesCluster } from './files-cluster.ts';
import { HostDisk } from './host-disk.ts';
import { type Stock, StockReader } from './host-stock.ts';
import { type Cost, Ledger } from './ledger.ts';

const HOSTS = ['a', 'b', 'c'];
const PATIENCE: Duration = 60_000;

/** The files that each directory has before koi starts. */
const FIRST_FILES = 10;

export class AccidentTrial {
  files!: FilesCluster;
  /** The two served directories. The writer uses the first. */
  readonly live: string;
  readonly archive: string;
  readonly #folder = mkdtempSync(join(tmpdir(), 'koi-writer-'));
  readonly #desk = deskIn(this.#folder);
  readonly #disks = new Map<string, HostDisk>();
  readonly #readers = new Map<string, StockReader>();
  readonly #ledger = new Ledger();
  readonly #cancelEarlyEnd = atEarlyEnd(() => this.#removeFolder());

  private constructor(parent: string) {
    this.live = `${parent}/up loads`;
    this.archive = `${parent}/archive`;
  }

  /** `parent` gets the served directories. It is in /srv or in /var/lib. */
  static async start(parent: string): Promise<AccidentTrial> {
    const trial = new AccidentTrial(parent);
    try {
      await trial.#start();
    } catch (error) {
      await trial.close();
      throw error;
    }
    return trial;
  }

  diskOf(host: string): HostDisk {
    const disk = this.#disks.get(host);
    if (disk === undefined) throw new Error(`${host} has no disk`);
    return disk;
  }

  stockOf(host: string): Stock {
    const reader = this.#readers.get(host);
    if (reader === undefined) throw new Error(`there is no host ${host}`);
    return reader.read();
  }

  /** For what the application does besides the writer's work. */
  applicationOn(master: string, directory = this.live): Application {
    return new Application(this.diskOf(master).pathOf(directory), this.#desk.journal);
  }

  /** Tells the ledger that all hosts have a folder of uploads. */
  seeSpread(folder: string, master: string): void {
    const { served } = this.stockOf(master);
    this.#ledger.seeSpread(served.filter(({ name }) => name.startsWith(`${folder}/`)));
  }

  /** Kills the processes of some hosts. Their disks lose nothing. */
  kill(hosts: readonly string[], master: string): void {
    for (const host of hosts) this.files.cluster.host(host).kill();
    this.#seeStandbys(master);
  }

  /** The hosts lose all that they have not synced. `hasNames`: ext4 has just committed its journal. */
  cutPower(hosts: readonly string[], master: string, hasNames: boolean): void {
    for (const host of hosts) this.files.cluster.host(host).kill();
    const standbys = this.#seeStandbys(master);
    this.#ledger.read(readJournal(this.#desk.journal));
    for (const host of hosts) {
      if (hasNames) this.diskOf(host).commitJournal();
      this.diskOf(host).cutAndRestart();
      this.#readers.get(host)?.forgetContents();
      if (host === master) this.#ledger.seeMastersDisk(host, this.stockOf(host), standbys);
      else this.#ledger.seeDisk(host, this.stockOf(host));
    }
  }

  /** Lets the writer rest until the next `recover`, and waits until all hosts serve the same. */
  async letCatchUp(): Promise<void> {
    const { rest, resting } = this.#desk;
    rmSync(resting, { force: true });
    writeFileSync(rest, '');
    await this.files.cluster.untilTrue('the writer rests', () => existsSync(resting));
    await this.#untilEqual();
  }

  /** Starts what does not run, and waits until koi is READY and the hosts are equal. Returns the round's faults. */
  async recover(cost: Cost): Promise<readonly string[]> {
    const { files } = this;
    const { journal, rest } = this.#desk;
    rmSync(rest, { force: true });
    for (const host of HOSTS) files.cluster.host(host).start();
    await files.untilReady();
    const { size } = statSync(journal);
    await files.cluster.untilTrue('the application writes', () => statSync(journal).size > size);
    await this.letCatchUp();
    const { master } = await files.untilReady();
    this.#ledger.read(readJournal(journal));
    const stocks = new Map(HOSTS.map((host) => [host, this.stockOf(host)]));
    const faults = this.#ledger.judge(master, stocks, cost);
    for (const host of HOSTS) this.#makeRoom(host);
    rmSync(rest);
    return [...faults, ...files.cluster.faults()];
  }

  async close(): Promise<void> {
    try {
      // There are none if the start has failed.
      await this.files?.close();
    } finally {
      for (const disk of this.#disks.values()) disk.remove();
      this.#removeFolder();
    }
  }

  #removeFolder(): void {
    this.#cancelEarlyEnd();
    rmSync(this.#folder, { recursive: true, maxRetries: 3 });
  }

  async #start(): Promise<void> {
    const directories = [this.live, this.archive];
    writeFileSync(this.#desk.journal, '');
    this.files = await FilesCluster.start({
      holders: HOSTS,
      times: { preset: 'default' },
      patience: PATIENCE,
      settings: `directory: ${JSON.stringify(directories)}\nstatus: { every: 2s }`,
      equip: (host, files) => this.#equip(host, files),
      addServices: (_, services) => this.#addWriter(services),
    });
    for (const host of HOSTS) {
      const root = this.diskOf(host).pathOf('/');
      this.#readers.set(host, new StockReader(root, directories, this.files.stateOf(host)));
    }
    // A first copy cannot tell a file that the application has just deleted from one that the host had before.
    const faults = await this.recover('a warning');
    if (faults.length > 0) throw new Error(`before any accident: ${faults.join('\n')}`);
  }

  #equip(host: string, files: FilesCluster): void {
    const disk = new HostDisk(files.enter(host));
    this.#disks.set(host, disk);
    disk.install();
    for (const path of [this.live, this.archive]) mkdirSync(disk.pathOf(path), { recursive: true });
    for (let number = 0; host === 'a' && number < FIRST_FILES; number += 1) {
      this.applicationOn(host).write(`uploads/0/${number}`);
      this.applicationOn(host, this.archive).write(`permanent/${number}`);
    }
    disk.settle();
  }

  #addWriter(services: string): void {
    const service = join(services, '70-writer');
    const writer = join(import.meta.dirname, 'writer.ts');
    const command = [process.execPath, writer, this.live, this.#folder];
    mkdirSync(service);
    writeFileSync(join(service, 'koi-service.yaml'), JSON.stringify({ agent: 'command', command }));
  }

  #seeStandbys(master: string): readonly Stock[] {
    return this.files.cluster.others(master).map((host) => {
      const stock = this.stockOf(host);
      this.#ledger.seeStandby(host, stock);
      return stock;
    });
  }

  async #untilEqual(): Promise<void> {
    let odd: readonly string[] = [];
    const areEqual = () => {
      const lists = HOSTS.map((host) => {
        const { served } = this.stockOf(host);
        return new Set(served.map(({ path, version }) => `${path} (${version ?? 'not whole'})`));
      });
      odd = lists.flatMap((list, index) =>
        [...list]
          .filter((file) => lists.some((other) => !other.has(file)))
          .map((file) => `${HOSTS[index]}:${file}`),
      );
      return odd.length === 0;
    };
    await this.files.cluster.untilTrue('all hosts serve the same', areEqual).catch((cause) => {
      const examples = odd.slice(0, 10).join(', ');
      throw new Error(`the hosts differ in ${odd.length} files: ${examples}\n${cause}`);
    });
  }

  /** Ends a full disk. It also lets a week pass for kept files, which would else fill these small disks. */
  #makeRoom(host: string): void {
    const disk = this.diskOf(host);
    disk.dropBallast();
    if (disk.freeShare > 0.4) return;
    rmSync(disk.pathOf(`${this.files.stateOf(host)}/kept`), { recursive: true, force: true });
  }
}
