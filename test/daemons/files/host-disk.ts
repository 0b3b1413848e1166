// Puts a test host's /srv and /var/lib on an ext4 disk of its own, whose power a test can cut.
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Missing, missingProgram } from '@koi/lib/base/needs.fixture';
import { LoopDisk } from '../../databases/power-cuts/loop-disk.ts';
import { atEarlyEnd } from '../cluster/early-end.ts';

/** Small, so that it is quickly filled and copied. About 145 MB are left for files. */
const SIZE = '192M';

const MOUNTS = ['/srv', '/var/lib'];

export function missingForDisks(): Missing {
  if (!existsSync('/dev/loop-control')) return 'loop devices';
  return missingProgram('mkfs.ext4', 'e2fsprogs') ?? missingProgram('perl');
}

export class HostDisk {
  readonly #place = mkdtempSync(join(tmpdir(), 'koi-host-disk-'));
  readonly #bootId = join(this.#place, 'boot-id');
  readonly #disk = new LoopDisk(join(this.#place, 'disk'), SIZE);
  readonly #ballast = join(this.#disk.path, 'ballast');
  readonly #cancelEarlyEnd = atEarlyEnd(() => this.remove());
  readonly #enter: readonly string[];

  /** `enter` is the command that enters the host's mount namespace. */
  constructor(enter: readonly string[]) {
    this.#enter = enter;
  }

  /** Gives the host the disk, and a boot id of its own. */
  install(): void {
    for (const path of MOUNTS) mkdirSync(this.pathOf(path), { recursive: true });
    this.#disk.settle();
    this.#boot();
    this.#onHost('mount', '--bind', this.#bootId, '/proc/sys/kernel/random/boot_id');
  }

  /** Returns the path by which this process reaches a file of the host. */
  pathOf(path: string): string {
    return join(this.#disk.path, path);
  }

  /** Writes everything, as the kernel does within a minute. */
  settle(): void {
    this.#disk.settle();
  }

  /** Writes names, sizes and dates but no contents, as ext4 does every five seconds. */
  commitJournal(): void {
    this.#disk.commitJournal();
  }

  /** Loses all that was not synced, and mounts the rest. The host's processes must have ended. */
  cutAndRestart(): void {
    this.#onHost('umount', '--lazy', ...MOUNTS, this.#disk.path);
    this.#disk.cutAndRestart();
    this.#boot();
  }

  get freeShare(): number {
    const { bavail, blocks } = statfsSync(this.#disk.path);
    return bavail / blocks;
  }

  /** Takes room, as another program would, until at most this share of the disk is free. */
  fillUpTo(freeShare: number): void {
    const { bsize, bavail, blocks } = statfsSync(this.#disk.path);
    const length = bsize * Math.floor(bavail - freeShare * blocks);
    if (length <= 0) return;
    mkdirSync(this.#ballast, { recursive: true });
    execFileSync('fallocate', ['--length', `${length}`, join(this.#ballast, randomUUID())]);
  }

  /** Frees what `fillUpTo` has taken. */
  dropBallast(): void {
    rmSync(this.#ballast, { recursive: true, force: true });
  }

  /** The kernel frees the loop device when the host's mounts have ended too. */
  remove(): void {
    this.#cancelEarlyEnd();
    this.#disk.remove();
    rmSync(this.#place, { recursive: true });
  }

  #boot(): void {
    writeFileSync(this.#bootId, `${randomUUID()}\n`);
    // A second mount of a device shares the first one's file system, with its cache and its options.
    this.#onHost('mount', '-t', 'ext4', `${this.#disk.device}`, this.#disk.path);
    for (const path of MOUNTS) this.#onHost('mount', '--bind', this.pathOf(path), path);
  }

  #onHost(...words: readonly string[]): void {
    const [command = '', ...parameters] = [...this.#enter, ...words];
    execFileSync(command, parameters, { stdio: 'pipe' });
  }
}
