// A host with its own kernel, under QEMU. It needs no KVM. Tests type commands as root, press its reset button, slow
// its disk down, and see each reset.
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Duration, Instant } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import type { Spoken } from '../booted/guest.ts';
import { type LoginOptions, MachineLogin } from './machine-login.ts';
import { sinceBoot } from './sightings.ts';

export const MEGABYTES = 512;

/**
 * The first words of a command that must not wait for a processor. If Linux shares the processors among sessions, a
 * priority counts only as that of a session.
 */
export const FAVOURED = [
  ...['nice', '-n', `${-10 - getPriority()}`, 'setsid', 'sh', '-c'],
  ...['[ ! -e /proc/self/autogroup ] || echo -10 >/proc/self/autogroup; exec "$@"', 'sh'],
];

const BOOT_MAX: Duration = 600_000;
/** After a reset the firmware resets the machine once more, within this time. */
const FIRMWARE_MAX: Duration = 5_000;

const KERNEL_OPTIONS = [
  'root=/dev/vda rw console=ttyS0 loglevel=4 systemd.show_status=no systemd.ssh_auto=no',
  // These save emulated time. At fixed addresses, QEMU translates a program's code only once.
  'mitigations=off norandmaps cryptomgr.notests no_timer_check tsc=reliable',
].join(' ');

export interface MachineOptions extends LoginOptions {
  readonly kernel: string;
  readonly initrd: string;
  readonly disk: string;
}

export class Machine {
  readonly name: string;
  /** The moments of its resets, by `sinceBoot`. */
  readonly resets: Instant[] = [];
  readonly #options: MachineOptions;
  readonly #qemu: ChildProcessWithoutNullStreams;
  readonly #answers: ((error: unknown) => void)[] = [];
  #complaints = '';
  readonly #login: MachineLogin;

  /** Switches the machine on. */
  constructor(options: MachineOptions) {
    const { name, kernel, initrd, disk, folder } = options;
    this.name = name;
    this.#options = options;
    this.#login = new MachineLogin(options);
    const interfaces = [0, 1].flatMap((n) => [
      ...['-netdev', `tap,id=eth${n},ifname=tap${n},script=no,downscript=no`],
      ...['-device', `virtio-net-pci,netdev=eth${n},romfile=`],
    ]);
    this.#qemu = this.#login.spawn([
      ...FAVOURED,
      ...'qemu-system-x86_64 -accel tcg -cpu Nehalem -smp 1 -nodefaults -display none'.split(' '),
      ...['-m', `${MEGABYTES}`, '-qmp', 'stdio', '-serial', `file:${join(folder, 'kernel.log')}`],
      ...['-kernel', kernel, '-initrd', initrd, '-append', KERNEL_OPTIONS],
      // A reset loses the machine's page cache, but nothing that it has sent to its disk.
      ...['-drive', `id=disk,file=${disk},format=raw,if=virtio,cache=unsafe`],
      ...['-chardev', `file,id=journal,path=${join(folder, 'journal.log')}`],
      ...['-device', 'virtio-serial-pci', '-device', 'virtconsole,chardev=journal'],
      ...['-device', 'virtio-rng-pci', '-device', 'i6300esb', ...interfaces],
    ]);
    this.#qemu.stderr.on('data', (chunk: Buffer) => {
      this.#complaints += chunk;
    });
    createInterface({ input: this.#qemu.stdout }).on('line', (line) => this.#read(line));
  }

  /** Waits for the first boot. */
  async start(): Promise<void> {
    await this.#order('qmp_capabilities');
    await this.untilBooted();
  }

  /** Waits until it takes commands. */
  async untilBooted(): Promise<void> {
    const takesCommands = () => {
      if (this.#qemu.exitCode !== null) throw new Error(`QEMU has ended: ${this.#complaints}`);
      return this.#login.works();
    };
    const [what, explain] = [`${this.name} has booted`, () => this.tell()];
    await until(takesCommands, { what, limit: BOOT_MAX, every: 1_000, explain });
  }

  type(line: string): Promise<string> {
    return this.#login.type(line);
  }

  attempt(line: string): Promise<Spoken> {
    return this.#login.attempt(line);
  }

  async reset(): Promise<void> {
    await this.#order('system_reset');
  }

  /** Limits the disk's operations and bytes a second. 0 lifts a limit. */
  async throttleDisk(iops: number, bps: number): Promise<void> {
    const directions = { bps_rd: 0, bps_wr: 0, iops_rd: 0, iops_wr: 0 };
    await this.#order('block_set_io_throttle', { device: 'disk', iops, bps, ...directions });
  }

  /** The kernel's errors of all boots, such as its kills for lack of memory. */
  get kernelLog(): string {
    return readFileSync(join(this.#options.folder, 'kernel.log'), 'utf8');
  }

  /** The journal of all boots. */
  get journal(): string {
    return readFileSync(join(this.#options.folder, 'journal.log'), 'utf8');
  }

  /** Its last messages, for the message of a failed test. */
  tell(): string {
    const last = (log: string, count: number) => log.trimEnd().split(/\r?\n/).slice(-count);
    return [`--- ${this.name}`, ...last(this.kernelLog, 10), ...last(this.journal, 60)].join('\n');
  }

  close(): void {
    this.#login.close();
    this.#qemu.kill('SIGKILL');
  }

  /** Sends a command in QEMU's machine protocol. */
  async #order(execute: string, parameters = {}): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    this.#answers.push(resolve);
    const end = () => resolve(`it has ended: ${this.#complaints}`);
    this.#qemu.once('close', end);
    this.#qemu.stdin.write(`${JSON.stringify({ execute, arguments: parameters })}\n`);
    const error = await promise;
    this.#qemu.off('close', end);
    if (error !== undefined) throw new Error(`QEMU refuses ${execute}: ${JSON.stringify(error)}`);
  }

  #read(line: string): void {
    const message = JSON.parse(line);
    if ('return' in message || 'error' in message) this.#answers.shift()?.(message.error);
    if (message.event !== 'RESET') return;
    const isByFirmware = sinceBoot() < (this.resets.at(-1) ?? 0) + FIRMWARE_MAX;
    if (!isByFirmware) this.resets.push(sinceBoot());
    this.#login.close();
  }
}
