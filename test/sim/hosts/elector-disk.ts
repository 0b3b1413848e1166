// Simulates an elector's disk, which writes one record at a time like the production store; of the records that wait,
// only the newest is written. A crash keeps every synced record. A write in progress may be kept or lost. In runs
// that use the wire format, the disk holds the exact bytes of the production file.
import type { ElectorRecord } from '../../../services/elector/src/core/facts/effect.ts';
import {
  DamagedRecordError,
  decodeRecord,
  encodeRecord,
  RECORD_FILE,
} from '../../../services/elector/src/io/record-file.ts';
import type { Random } from '../simulation/random.ts';
import type { SimProcess } from '../simulation/sim-process.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { damagedBytes } from './damaged-bytes.ts';

const EMPTY: ElectorRecord = { grantedTerm: 0, grantedTo: undefined, charter: undefined };

/** How the disk behaves at the moment. */
export interface DiskHealth {
  /** The longest time for one write, in milliseconds. */
  readonly slow: number;
  /** Writes end with a device error, but the data may have been written anyway. */
  readonly fails: boolean;
  /** The disk has no room for new records, and keeps the old one. */
  readonly full?: boolean;
  /** Called with the duration of each write. */
  readonly onWrite?: (takes: number) => void;
}

/** Share of failed writes that reach the disk anyway. */
const FAILED_YET_WRITTEN = 0.3;

/** Share of crashes in which the write in progress is complete. */
const CUT_YET_WRITTEN = 0.5;

/** The results of writes, as reported to the elector's process. */
export interface DiskEvents {
  persisted(number: number): void;
  failed(number: number, reason: string): void;
}

interface Write {
  readonly number: number;
  readonly record: ElectorRecord;
}

export interface ElectorDiskOptions {
  readonly sim: Simulation;
  readonly random: Random;
  readonly keepsBytes: boolean;
  /** Called for each record as soon as it is on the disk. */
  readonly onDurable: (record: ElectorRecord) => void;
}

export class ElectorDisk {
  readonly #sim: Simulation;
  readonly #random: Random;
  readonly #onDurable: (record: ElectorRecord) => void;
  readonly #keepsBytes: boolean;
  #durable: ElectorRecord = EMPTY;
  /** The contents of the file, if this run keeps bytes and something was written. */
  #bytes: Buffer | undefined;
  /** The contents of the file before it was damaged. */
  #good: Buffer | undefined;
  #damaged = false;
  #writing: Write | undefined;
  #waiting: Write | undefined;
  health: DiskHealth = { slow: 3, fails: false };
  /** What every write takes in addition, whatever the health: the syncs of a disk that stays slow. */
  syncs = 0;
  /** Called once, when the next write starts. */
  onNextWrite: (() => void) | undefined;

  constructor({ sim, random, keepsBytes, onDurable }: ElectorDiskOptions) {
    this.#sim = sim;
    this.#random = random;
    this.#keepsBytes = keepsBytes;
    this.#onDurable = onDurable;
  }

  /** The record that can be read from the disk. */
  get durable(): ElectorRecord {
    return this.#damaged ? EMPTY : this.#durable;
  }

  get damaged(): boolean {
    return this.#damaged;
  }

  /** What a process reads when it starts. Throws the production error if the production code refuses the file. */
  read(): ElectorRecord {
    if (this.#bytes === undefined) {
      if (this.#damaged) throw new DamagedRecordError(RECORD_FILE, 'so the simulation says');
      return this.#durable;
    }
    const record = decodeRecord(this.#bytes.toString('utf8'), RECORD_FILE);
    if (this.#damaged) {
      const text = `${this.#bytes.length} bytes were read as term ${record.grantedTerm}`;
      this.#sim.violate('a damaged file is refused', text);
    }
    return record;
  }

  persist(number: number, record: ElectorRecord, process: SimProcess, events: DiskEvents): void {
    this.#waiting = { number, record };
    if (this.#writing === undefined) this.#write(process, events);
  }

  #write(process: SimProcess, events: DiskEvents): void {
    const write = this.#waiting;
    if (write === undefined) return;
    this.#waiting = undefined;
    this.#writing = write;
    const trap = this.onNextWrite;
    this.onNextWrite = undefined;
    trap?.();
    const takes = this.#random.between(0.2, this.health.slow);
    this.health.onWrite?.(takes);
    this.#sim.after(takes + this.syncs, () => {
      // A crash has already decided whether this write is kept.
      if (this.#writing !== write) return;
      const { fails, full } = this.health;
      const failed = fails || full === true;
      if (!failed || (!full && this.#random.chance(FAILED_YET_WRITTEN))) this.#keep(write.record);
      process.deliver(() => {
        this.#writing = undefined;
        if (failed) events.failed(write.number, full ? 'no space left on device' : 'i/o error');
        else events.persisted(write.number);
        if (this.#writing === undefined) this.#write(process, events);
      });
    });
  }

  #keep(record: ElectorRecord): void {
    this.#durable = record;
    if (this.#keepsBytes) this.#bytes = Buffer.from(encodeRecord(record));
    this.#onDurable(record);
  }

  /** The process died: waiting records are lost, and the one being written is kept or lost by chance. */
  crash(): void {
    const write = this.#writing;
    this.#writing = undefined;
    this.#waiting = undefined;
    if (write !== undefined && write.record !== this.#durable) {
      if (this.#random.chance(CUT_YET_WRITTEN)) this.#keep(write.record);
    }
  }

  /** An administrator has changed the record. */
  replace(record: ElectorRecord): void {
    this.#durable = record;
    if (this.#keepsBytes) this.#bytes = Buffer.from(encodeRecord(record));
  }

  /** The disk was replaced by an empty one. */
  wipe(): void {
    this.#durable = EMPTY;
    this.#bytes = undefined;
    this.#damaged = false;
  }

  /** Damages the file. Returns false if there is none, or if it is damaged already. */
  damage(): boolean {
    if (this.#damaged || this.#durable === EMPTY) return false;
    this.#damaged = true;
    this.#good = this.#bytes;
    if (this.#bytes !== undefined) this.#bytes = damagedBytes(this.#bytes, this.#random);
    return true;
  }

  /** Restores the contents from before the damage. */
  restore(): void {
    if (!this.#damaged) return;
    this.#damaged = false;
    this.#bytes = this.#good;
  }
}
