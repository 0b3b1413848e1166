// A disk whose power a test can cut: ext4 in a loop device. A cut loses everything that was not synced.
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import {
  closeSync,
  fstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * By default ext4 hides missing syncs: it commits its journal every five seconds, and writes the content of a file
 * that replaces another one. No file system has to do that.
 */
const UNFORGIVING = 'commit=3600,noauto_da_alloc,noatime';

/** ext4 also commits when its journal fills up. Lazy initialization would write in the background. */
const FORMAT = ['-q', '-b', '4096', '-J', 'size=32', '-E', 'lazy_itable_init=0,nodiscard'];

/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, on the standard input. Node has no ioctl. */
const SHUT_DOWN =
  'my $flags = pack("L", 2); ioctl(STDIN, 0x8004587D, $flags) or die "ioctl: $!\\n"';

function run(program: string, ...words: readonly string[]): string {
  return execFileSync(program, words, { encoding: 'utf8', stdio: 'pipe' }).trim();
}

export class LoopDisk {
  /** Where it is mounted. */
  readonly path: string;
  /** The images are in memory, so that no test waits for the machine's own disk. */
  readonly #images = mkdtempSync(join(tmpdir(), 'koi-disk-'));
  #image = join(this.#images, randomUUID());
  #device: string | undefined;

  constructor(path: string, size = '1G') {
    this.path = path;
    mkdirSync(path, { recursive: true });
    run('mount', '-t', 'tmpfs', '-o', 'mode=700,size=2G', 'koi-disk', this.#images);
    run('truncate', '-s', size, this.#image);
    run('mkfs.ext4', ...FORMAT, this.#image);
    this.powerOn();
    rmdirSync(join(path, 'lost+found'));
    this.settle();
  }

  /** Undefined while the power is off. */
  get device(): string | undefined {
    return this.#device;
  }

  /** Writes everything, as the kernel does within a minute. */
  settle(): void {
    run('sync', '-f', this.path);
  }

  /**
   * Writes all names, but not the content of files. That happens whenever any program syncs any file, and is the worst
   * moment for a cut after a rename.
   */
  commitJournal(): void {
    const file = join(this.path, 'other-program');
    writeFileSync(file, '');
    rmSync(file);
    run('sync', this.path);
  }

  /** The disk takes no more writes. Processes that use it must end before `powerOn`. */
  cutPower(): void {
    const descriptor = openSync(this.path, 'r');
    try {
      // The ioctl stops whichever file system has this descriptor, and that could be the machine's own.
      if (this.#device === undefined || fstatSync(descriptor).dev !== statSync(this.#device).rdev)
        throw new Error(`${this.path} is not on the loop device of this disk`);
      execFileSync('perl', ['-e', SHUT_DOWN], { stdio: [descriptor, 'pipe', 'pipe'] });
    } finally {
      closeSync(descriptor);
    }
    this.#unmount();
    // A mount namespace of another test may keep the stopped file system alive.
    if (run('losetup', '--associated', this.#image) !== '') this.#replaceImage(this.#image);
  }

  /** While the power is off. Returns a function that makes the disk as it is now, and mounts it. */
  save(): () => void {
    const saved = join(this.#images, randomUUID());
    run('cp', '--sparse=always', this.#image, saved);
    return () => {
      this.#unmount();
      this.#replaceImage(saved);
      this.powerOn();
    };
  }

  powerOn(): void {
    const device = run('losetup', '--find', '--show', this.#image);
    try {
      run('mount', '-t', 'ext4', '-o', UNFORGIVING, device, this.path);
      this.#device = device;
    } finally {
      // The kernel frees a device that is in use when its last mount ends.
      run('losetup', '--detach', device);
    }
  }

  cutAndRestart(): void {
    this.cutPower();
    this.powerOn();
  }

  remove(): void {
    this.#unmount();
    run('umount', '--lazy', this.#images);
    rmdirSync(this.#images);
  }

  #replaceImage(source: string): void {
    const last = this.#image;
    this.#image = join(this.#images, randomUUID());
    run('cp', '--sparse=always', source, this.#image);
    rmSync(last);
  }

  #unmount(): void {
    if (this.#device === undefined) return;
    run('umount', '--lazy', this.path);
    this.#device = undefined;
  }
}
