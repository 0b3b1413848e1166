// A host with its own kernel and a second disk. Usually that is User-Mode Linux, which boots in seconds. Killing it is
// a real power cut, since its page cache is lost.
import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import { until } from '@koi/lib/base/until.fixture';
import type { Spoken } from '../booted/guest.ts';
import { FAVOURED } from '../kernel/machine.ts';
import { type LoginOptions, MachineLogin } from '../kernel/machine-login.ts';

export const DISK_BYTES = 128 * 2 ** 20;

/** The data disk uses only the start of its file at first, so that it can grow. */
export const DISK_FILE_BYTES = 3 * DISK_BYTES;

const BOOT_MAX: Duration = 300_000;

const KERNEL_OPTIONS = 'rw loglevel=7 systemd.show_status=no systemd.ssh_auto=no';

/**
 * $1: the layers, $2: the machine's folder; then the kernel's options. The kernel is a program of Debian 13, and needs
 * the libraries of that release. It would start a session of its own, without the priority, unless it leads one.
 */
const START = `
layers=$1 folder=$2
shift 2
mount -t overlay overlay -o "lowerdir=$layers" "$folder/root"
mount --rbind /dev "$folder/root/dev"
mount -t tmpfs shm "$folder/root/dev/shm"
mount -t proc proc "$folder/root/proc"
mount --bind "$folder/.." "$folder/root/mnt"
setsid sh -c '[ ! -e /proc/self/autogroup ] || echo -10 >/proc/self/autogroup; exec "$@"' sh \\
  chroot "$folder/root" env -i TMPDIR=/dev/shm HOME=/dev/shm linux.uml "$@" >>"$folder/console.log" 2>&1
`;

/** What a host needs besides `makeDisk`'s changes. Its data disk is /dev/mapper/data, so that a test can break it. */
export const PREPARE_MACHINE = `set -e
  echo ${DISK_BYTES / 512} >/etc/data-sectors
  cd /etc/systemd
  mkdir -p journald.conf.d
  printf '[Journal]\\nTTYPath=/dev/console\\nMaxLevelConsole=info\\n' >journald.conf.d/own-console.conf
  cat >system/hardware.service <<'END'
[Unit]
DefaultDependencies=no
Before=interfaces.service sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -c 'ip link set vec0 name eth0; ip link set vec1 name eth1; modprobe dm-mod; \\
  dmsetup create data --noudevsync --table "0 $$(cat /etc/data-sectors) linear $$(ls /dev/ubdb /dev/vdb) 0"; \\
  dmsetup mknodes'
[Install]
WantedBy=sysinit.target
END
  systemctl enable --no-reload hardware.service
  systemctl mask --no-reload console-getty.service serial-getty@.service`;

export interface DiskMachineOptions extends LoginOptions {
  readonly layers: readonly string[];
  /** Files in the parent of `folder`: the system's disk, and the one for DRBD. */
  readonly disks: readonly [string, string];
  /** Debian's ordinary kernel, which QEMU then emulates. Absent: User-Mode Linux. */
  readonly emulated?: { readonly kernel: string; readonly initrd: string } | undefined;
}

export class DiskMachine {
  readonly name: string;
  readonly #options: DiskMachineOptions;
  readonly #login: MachineLogin;
  #kernel: ChildProcessWithoutNullStreams | undefined;

  constructor(options: DiskMachineOptions) {
    this.name = options.name;
    this.#options = options;
    this.#login = new MachineLogin(options);
    mkdirSync(join(options.folder, 'root'));
  }

  get runs(): boolean {
    return this.#kernel?.exitCode === null && this.#kernel.signalCode === null;
  }

  /** The file of the disk for DRBD. */
  get dataDisk(): string {
    return join(this.#options.folder, '..', this.#options.disks[1]);
  }

  /** Switches the machine on, and waits until it takes commands. */
  async boot(): Promise<void> {
    const { emulated, name } = this.#options;
    this.#kernel = this.#login.spawn(emulated ? this.#underQemu(emulated) : this.#inUserMode());
    const takesCommands = () => {
      if (!this.runs) throw new Error(`the kernel has ended:\n${this.tell()}`);
      return this.#login.works();
    };
    const [what, explain] = [`${name} has booted`, () => this.tell()];
    await until(takesCommands, { what, limit: BOOT_MAX, every: 500, explain });
  }

  /** Resolves when no process of the machine is left. */
  async cutPower(): Promise<void> {
    this.#signal('SIGKILL');
    const { network, name } = this.#options;
    await until(() => network.processesOf(name).length === 0, {
      what: `${name} is off`,
      every: 20,
    });
  }

  /** Shuts the machine down in order. */
  async shutDown(): Promise<void> {
    if (this.#kernel === undefined) throw new Error(`${this.name} is off`);
    const ended = once(this.#kernel, 'exit');
    await this.attempt('systemctl --no-block poweroff');
    await ended;
    await this.cutPower();
  }

  /** Replaces what the data disk leads to, such as `error`. */
  async mapDisk(target = 'linear /dev/ubdb 0'): Promise<void> {
    await this.type(`dmsetup load data --table "0 $(cat /etc/data-sectors) ${target}" &&
      dmsetup resume --noudevsync --nolockfs data`);
  }

  /** Lets all requests to the data disk wait, until the next `mapDisk`. */
  async hangDisk(): Promise<void> {
    await this.type('dmsetup suspend --noudevsync --nolockfs data');
  }

  /** Enlarges the data disk from the next boot or `mapDisk` on, as far as its file allows. */
  async enlargeDisk(bytes = DISK_BYTES): Promise<void> {
    const sectors = Number(await this.type('cat /etc/data-sectors')) + bytes / 512;
    await this.type(`echo ${Math.min(sectors, DISK_FILE_BYTES / 512)} >/etc/data-sectors && sync`);
  }

  /** Stops the whole machine, as a hypervisor can. Returns a function that lets it continue. */
  pause(): () => void {
    const { network, name } = this.#options;
    const kernels = network.processesOf(name).filter((id) => isKernel(id));
    for (const id of kernels) process.kill(id, 'SIGSTOP');
    return () => {
      for (const id of kernels) process.kill(id, 'SIGCONT');
    };
  }

  type(line: string): Promise<string> {
    return this.#login.type(line);
  }

  attempt(line: string): Promise<Spoken> {
    return this.#login.attempt(line);
  }

  /** The kernel's messages and the journal, of all boots. */
  get log(): string {
    return readFileSync(join(this.#options.folder, 'console.log'), 'utf8');
  }

  /** Its last messages, for the message of a failed test. */
  tell(): string {
    return [`--- ${this.name}`, ...this.log.trimEnd().split(/\r?\n/).slice(-80)].join('\n');
  }

  close(): void {
    this.#signal('SIGKILL');
  }

  #inUserMode(): readonly string[] {
    const { layers, folder, disks, network, name } = this.#options;
    const number = network.addressOf(name).split('.').at(-1);
    const options = [
      ...`${KERNEL_OPTIONS} mem=1G root=/dev/ubda con=null con0=null,fd:1`.split(' '),
      ...disks.map((disk, n) => `ubd${n}=/mnt/${disk}`),
      ...[0, 1].map(
        (n) => `vec${n}:transport=tap,ifname=tap${n},gro=1,mac=02:00:00:00:0${n}:0${number}`,
      ),
    ];
    const own = ['unshare', '--mount', '--pid', '--fork', '--kill-child'];
    // Each system call passes between two processes, which takes several times as long across processors.
    const pinned = ['taskset', '--cpu-list', `${processorFor(Number(number))}`];
    return [
      ...FAVOURED,
      ...pinned,
      ...own,
      'sh',
      '-ec',
      START,
      'sh',
      layers.join(':'),
      folder,
      ...options,
    ];
  }

  #underQemu({ kernel, initrd }: NonNullable<DiskMachineOptions['emulated']>): readonly string[] {
    const { folder, disks } = this.#options;
    const options = `${KERNEL_OPTIONS} root=/dev/vda console=ttyS0 mitigations=off norandmaps cryptomgr.notests`;
    return [
      ...FAVOURED,
      ...'qemu-system-x86_64 -accel tcg -cpu Nehalem -m 1024 -nodefaults -display none'.split(' '),
      ...[
        '-kernel',
        kernel,
        '-initrd',
        initrd,
        '-append',
        `${options} no_timer_check tsc=reliable`,
      ],
      ...[
        '-chardev',
        `file,id=log,append=on,path=${join(folder, 'console.log')}`,
        '-serial',
        'chardev:log',
      ],
      ...disks.flatMap((disk) => [
        '-drive',
        `file=${join(folder, '..', disk)},format=raw,if=virtio,cache=unsafe`,
      ]),
      ...['-device', 'virtio-rng-pci'],
      ...[0, 1].flatMap((n) => [
        ...['-netdev', `tap,id=eth${n},ifname=tap${n},script=no,downscript=no`],
        ...['-device', `virtio-net-pci,netdev=eth${n},romfile=,mac=02:00:00:01:0${n}:01`],
      ]),
    ];
  }

  #signal(signal: NodeJS.Signals): void {
    const { network, name } = this.#options;
    for (const id of network.processesOf(name)) unlessGone(() => process.kill(id, signal));
    this.#login.close();
  }
}

/** Returns one of the processors that this process may use. Consecutive numbers get different ones. */
function processorFor(number: number): number {
  const list = /^Cpus_allowed_list:\s*(\S+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1];
  const allowed = (list ?? '0').split(',').flatMap((range) => {
    const [first = 0, last = first] = range.split('-').map(Number);
    return Array.from({ length: last - first + 1 }, (_, index) => first + index);
  });
  return allowed[number % allowed.length] ?? 0;
}

/** Whether a process is the kernel itself. Its children are the machine's processes, and only run when it lets them. */
function isKernel(id: number): boolean {
  const nameOf = (one: number | string) => readFileSync(`/proc/${one}/comm`, 'utf8');
  const parentOf = () =>
    /^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${id}/status`, 'utf8'))?.[1] ?? 0;
  return unlessGone(() => nameOf(id) === 'linux.uml\n' && nameOf(parentOf()) === 'sh\n') === true;
}

function unlessGone<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof Error && 'code' in error && ['ESRCH', 'ENOENT'].includes(`${error.code}`))
      return undefined;
    throw error;
  }
}
