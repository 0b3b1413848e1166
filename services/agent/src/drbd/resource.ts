// Controls a volume's resource in the kernel, and its metadata on this host's disk. The agent runs DRBD's tools only
// from this file.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { ESTABLISHED, parseSocketRow } from '@koi/lib/base/tcp-socket';
import {
  BLOCK_BYTES,
  JUST_CREATED,
  labelOf,
  metadataWords,
  resourceOf,
} from '@koi/lib/services/drbd-volume';
import type { DrbdSettings } from '../io/agent-settings.ts';
import { replaceText, textOf } from '../io/owned-files.ts';
import { outputOf, runProgram } from '../io/programs.ts';
import { configurationText, endpointOf, type Link, NO_LINK } from './configuration.ts';
import { CopyNotes } from './copy-notes.ts';
import { type DeviceState, deviceIn, generationIn, versionIn } from './core/device-state.ts';
import { type FoundDisk, marksFor } from './core/marks.ts';
import { readBlock } from './stamp-file.ts';

const { KOI_AGENT = '', KOI_TELL = '' } = process.env;

/** Two offsets in the first block of an ext4 file system, and the feature flag that is set while it is mounted. */
const EXT4 = { features: 0x460, uuid: 0x468, needsRecovery: 0x4 };

/** An argument for `set-gi` that sets only the flag that makes DRBD treat all blocks as changed. */
const FULL_SYNC = '::::::::1';

/** The notes without which the volume cannot be released, or the kernel's handlers cannot run. */
const VITAL_NOTES = ['volume', 'addresses', 'paths', 'resource.conf'];

/** The note `addresses`: this host's address, the port, and the peer's address. */
const ADDRESSES = /^ipv[46]:\[?(\S+?)\]?:(\d+) ipv[46]:\[?(\S+?)\]?:\d+$/m;

export class Resource {
  /** The directory with DRBD's configuration and the notes for the scripts. A reboot removes it. */
  readonly place: string;
  readonly notes: CopyNotes;
  readonly #settings: DrbdSettings;
  readonly #name: string;

  constructor(settings: DrbdSettings) {
    this.#settings = settings;
    this.#name = resourceOf(settings.volume);
    this.place = `/run/koi-drbd/${settings.minor}`;
    this.notes = new CopyNotes(settings.volume);
  }

  /** Returns the state of the minor, and whether this service has configured it. */
  look(): { readonly device: DeviceState | undefined; readonly isOurs: boolean } {
    const device = deviceIn(textOf('/proc/drbd') ?? '', this.#settings.minor);
    if (device !== undefined && !VITAL_NOTES.every((name) => existsSync(`${this.place}/${name}`)))
      this.#restoreNotes();
    return { device, isOurs: this.#isNoted };
  }

  get #isNoted(): boolean {
    return textOf(`${this.place}/volume`) === this.#identity;
  }

  /**
   * Writes the notes again that somebody has removed, if the kernel says that the device is this volume's. The kernel
   * does not know the peer's name. Without it, the rules disconnect and connect again.
   */
  #restoreNotes(): void {
    const { minor, volume } = this.#settings;
    const env = { ...process.env, KOI_SET_MINOR: `${minor}`, KOI_SET_VOLUME: volume };
    const words = ['-c', '. "$KOI_AGENT/definitions"; . "$KOI_AGENT/device"; is_ours'];
    spawnSync('/bin/bash', words, { env, stdio: 'ignore', timeout: 2_000 });
    if (!this.#isNoted) return;
    const [, own, port, peer] = ADDRESSES.exec(textOf(`${this.place}/addresses`) ?? '') ?? [];
    this.#notePlaces();
    this.#configure({ ...this.link, ...(own && peer && { own, peer, port: Number(port) }) });
  }

  #notePlaces(): void {
    this.#note('paths', [KOI_TELL, this.notes.folder, ''].join('\n'));
    this.#note('sectors', `${this.#deviceSectors}`);
  }

  /** The link with which DRBD was last told to connect. */
  get link(): Link {
    const text = textOf(`${this.place}/link`);
    return text === undefined ? NO_LINK : JSON.parse(text);
  }

  /** The ports of the TCP connections to the peer, which change when it reconnects. */
  get sockets(): string {
    const { port } = this.link;
    return ['tcp', 'tcp6']
      .flatMap((table) => (textOf(`/proc/net/${table}`) ?? '').split('\n').map(parseSocketRow))
      .filter((one) => one.state === ESTABLISHED && [one.port, one.remotePort].includes(port))
      .map((one) => `${one.port}-${one.remotePort}`)
      .toSorted()
      .join();
  }

  get volumeBytes(): number {
    return 512 * Number(textOf(`/sys/block/drbd${this.#settings.minor}/size`) ?? 0);
  }

  /** How many errors ext4 has found on the mounted volume since its last check. */
  get fileSystemErrors(): number {
    return Number(textOf(`/sys/fs/ext4/drbd${this.#settings.minor}/errors_count`) ?? 0);
  }

  get hasDeviceGrown(): boolean {
    return (
      this.#deviceSectors > Number(textOf(`${this.place}/sectors`) ?? Number.POSITIVE_INFINITY)
    );
  }

  async generation() {
    return generationIn(await outputOf('drbdsetup', ['get-gi', `${this.#settings.minor}`]));
  }

  /**
   * Attaches the disk. With `needsFullCopy`, DRBD first forgets the disk's history, so it will compare and copy all
   * blocks.
   */
  async attach(needsFullCopy: boolean): Promise<void> {
    await this.#loadModule();
    const { device, isOurs } = this.look();
    if (device !== undefined && !isOurs)
      throw new Error(
        `another DRBD resource is using /dev/drbd${this.#settings.minor}: choose a free minor number`,
      );
    if (device !== undefined) {
      if (device.connection !== 'StandAlone') await this.disconnect();
      await outputOf('drbdsetup', ['down', this.#name]);
    }
    const { notes } = this;
    await notes.create();
    mkdirSync(this.place, { recursive: true, mode: 0o700 });
    await this.#requireOwnDisk();
    if (needsFullCopy) await this.#drbdmeta('set-gi', `${JUST_CREATED}:0:0:0:0:0:0:0`);
    await notes.change(marksFor(await this.#examine(), notes.marks));
    if (notes.marks.includes('copy-all')) {
      await this.#drbdmeta('set-gi', FULL_SYNC);
      await notes.change({ 'copy-all': false });
    }
    for (const name of ['cut-off', 'paired-sectors'])
      rmSync(`${this.place}/${name}`, { force: true });
    this.#notePlaces();
    this.#note('volume', this.#identity);
    this.#configure(NO_LINK);
    for (const command of ['new-resource', 'new-minor', 'attach']) await this.#drbdadm(command);
  }

  /** Writes the configuration of an attached resource again. The kernel's calls of the handlers read it. */
  renewConfiguration(): void {
    this.#configure(this.link);
  }

  /** V12: saves the disk's first block. Call this only while nothing writes to the disk. */
  async noteRest(): Promise<void> {
    await this.notes.noteFirstBlock(await readBlock(this.#settings.device, 0));
  }

  /** V13: tells the handler how large the volume is while both disks are equal. */
  notePairedSize(): void {
    const text = `${this.volumeBytes / 512}\n`;
    if (textOf(`${this.place}/paired-sectors`) !== text) this.#note('paired-sectors', text);
  }

  async connect(link: Link): Promise<void> {
    this.#configure(link);
    await this.#drbdadm('connect');
  }

  /**
   * Disconnects from the peer by force, which leaves a primary frozen. After an orderly disconnection it would go on
   * writing alone without asking.
   */
  async disconnect(): Promise<void> {
    const addresses = readFileSync(`${this.place}/addresses`, 'utf8').trim().split(' ');
    await outputOf('drbdsetup', ['disconnect', ...addresses, '--force']);
  }

  /**
   * Makes this host the primary. A disk that DRBD does not consider up to date needs `isForced`, which the rules set
   * only after an accepted loss.
   */
  async becomePrimary(isForced: boolean): Promise<void> {
    const force = isForced ? ['--force'] : [];
    await outputOf('drbdsetup', ['primary', `${this.#settings.minor}`, ...force]);
    // From now on this disk is the authoritative copy, whatever happened to it before.
    const doubts = (['touched', 'failed', 'was-standby'] as const).filter((mark) =>
      this.notes.marks.includes(mark),
    );
    await this.notes.change(Object.fromEntries(doubts.map((mark) => [mark, false])));
  }

  /** Starts an online comparison of both disks. */
  async compare(): Promise<void> {
    await outputOf('drbdsetup', ['verify', `${this.#settings.minor}`, '--start=0']);
  }

  /**
   * Grows the volume to the size of its device. DRBD copies the new blocks although they are still unused, because the
   * next comparison would otherwise find that they differ.
   */
  async grow(): Promise<void> {
    const sectors = this.#deviceSectors;
    await this.#drbdadm('resize');
    this.#note('sectors', `${sectors}`);
  }

  get #identity(): string {
    return `${this.#settings.volume} ${this.#name}\n`;
  }

  get #deviceSectors(): number {
    const { rdev = 0 } = statSync(this.#settings.device, { throwIfNoEntry: false }) ?? {};
    const [major, minor] = [(rdev >> 8) & 0xfff, (rdev & 0xff) | ((rdev >>> 12) & 0xfff00)];
    return Number(textOf(`/sys/dev/block/${major}:${minor}/size`) ?? 0);
  }

  async #loadModule(): Promise<void> {
    if (!existsSync('/proc/drbd')) {
      const { succeeded, errors } = await runProgram('modprobe', ['drbd']);
      if (!succeeded)
        throw new Error(
          `this kernel has no DRBD module: boot a kernel that includes it (${errors})`,
        );
    }
    const version = versionIn(readFileSync('/proc/drbd', 'utf8'));
    if (!version.startsWith('8.4.'))
      throw new Error(
        `this host has DRBD ${version}, but koi supports only version 8.4, which comes with the kernel`,
      );
  }

  /** V8: throws unless the device is a copy of this volume. */
  async #requireOwnDisk(): Promise<void> {
    const { device, volume } = this.#settings;
    const renamed =
      `If the disk has another name now, \`blkid --uuid ${volume}\` shows it: ` +
      'see "Device names" in guides/drbd.md';
    if (statSync(device, { throwIfNoEntry: false })?.isBlockDevice() !== true)
      throw new Error(
        `${device} is missing, or is not a block device: activate or replace the disk. ${renamed}`,
      );
    // A disk that cannot be read must not be mistaken for a blank one.
    const first = await readBlock(device, 0).catch((error: Error) => {
      throw new Error(
        `${device} cannot be read (${error.message}): check the kernel log, and repair the disk`,
      );
    });
    const remedy = `${renamed}. If this is a new disk, run your original \`koi-setup add-service drbd\` command again`;
    if (await this.#hasLabelAtOldEnd()) {
      // V12: before drbd-utils 9.35, this move loses the list of the changed blocks.
      await this.notes.change({ 'copy-all': true });
      await this.#drbdmeta('check-resize');
    }
    const label = await this.#drbdmeta('read-dev-uuid').catch((error: Error) => {
      throw new Error(`${device} has no usable DRBD metadata (${error.message}). ${remedy}`);
    });
    if (label.trim() !== labelOf(volume))
      throw new Error(`${device} belongs to another volume, so koi leaves it alone. ${remedy}`);
    const uuid = first.toString('hex', EXT4.uuid, EXT4.uuid + 16);
    const isComplete = /^(\w{16}:){4}1/m.test(await this.#drbdmeta('get-gi'));
    if (isComplete && uuid !== volume.replaceAll('-', ''))
      throw new Error(
        `${device} contains a file system other than ${volume}, so koi leaves it alone`,
      );
    // This makes DRBD's tools record the device's present size.
    await this.#drbdmeta('check-resize');
  }

  /** Reads what the metadata and the first block of the detached disk say about its last use. */
  async #examine(): Promise<FoundDisk> {
    const block = await readBlock(this.#settings.device, 0);
    return {
      ...generationIn(await this.#drbdmeta('get-gi')),
      firstBlock: this.notes.compareFirstBlock(block),
      isUnmounted: (block.readUInt32LE(EXT4.features) & EXT4.needsRecovery) === 0,
    };
  }

  /**
   * Whether the volume's metadata are still at the old end of the device, as recorded by DRBD's tools. That happens if
   * the device has grown while it was detached.
   */
  async #hasLabelAtOldEnd(): Promise<boolean> {
    const { minor, device, volume } = this.#settings;
    const noted = Number.parseInt(textOf(`/var/lib/drbd/drbd-minor-${minor}.lkbd`) ?? '', 10);
    if (!(noted >= BLOCK_BYTES && noted < 512 * this.#deviceSectors)) return false;
    const superblock = await readBlock(device, Math.floor(noted / BLOCK_BYTES) - 1);
    return superblock.toString('hex', 40, 48).toUpperCase() === labelOf(volume);
  }

  #drbdmeta(...command: readonly string[]): Promise<string> {
    const { minor, device } = this.#settings;
    return outputOf('drbdmeta', metadataWords(minor, device, ...command));
  }

  #drbdadm(command: string): Promise<string> {
    return outputOf('drbdadm', ['-c', `${this.place}/resource.conf`, command, this.#name]);
  }

  #configure(link: Link): void {
    const addresses = [link.own, link.peer].map((one) => endpointOf(one, link.port).join(':'));
    this.#note('resource.conf', configurationText(this.#settings, link, `${KOI_AGENT}/handler`));
    this.#note('addresses', `${addresses.join(' ')}\n`);
    this.#note('link', JSON.stringify(link));
  }

  #note(name: string, text: string): void {
    replaceText(`${this.place}/${name}`, text, 0o600);
  }
}
