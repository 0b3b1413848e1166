// Runs the real koi-watchdog on a model of a device, which notes when it would reset the host. It opens no real one.
import { type ChildProcess, spawn } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import { uptime } from '@koi/lib/loop/uptime';
import type { ExecutionContext } from 'ava';
import { findDeadmanProgram } from '../process/deadman-program.ts';
import { readText, writeText } from '../process/text-file.ts';
import { leaseText } from './deadman-watch.ts';

const SOURCES = dirname(findDeadmanProgram());

export const DEVICE = 'identity:a "model"';

interface Model {
  /** It rounds each timeout up to a multiple of these seconds. */
  readonly step?: number;
  readonly nowayout?: boolean;
  readonly isBusy?: boolean;
  /** The identity of each device, by its number. */
  readonly devices?: Readonly<Record<number, string>>;
  readonly kernelLog?: string;
  readonly moduleOptions?: string;
}

/** Replaces the device's Perl file, and loads it with other system calls. Opening starts the timer, as in Linux. */
function modelText(notes: string, model: Model): string {
  const { step = 1, nowayout = false, isBusy = false } = model;
  const { devices = { 7: 'a "model"' }, kernelLog = '', moduleOptions = '' } = model;
  const identities = Object.entries(devices).map(
    ([number, name]) => `watchdog${number} => '${name}'`,
  );
  return `my ($seconds, $runs) = (60, 0);
sub note {
    open(my $clock, '<', '/proc/uptime');
    open(my $notes, '>>', '${notes}');
    print $notes $runs ? sprintf("%.0f\\n", 1000 * ((split ' ', <$clock>)[0] + $seconds)) : "stopped\\n";
}
BEGIN {
    *CORE::GLOBAL::sysopen = sub { $! = 16; return if ${Number(isBusy)}; $runs = 1; note(); $_[0] = 'model' };
    *CORE::GLOBAL::ioctl = sub {
        $runs = unpack('i', $_[2]) == 2 if $_[1] == 0x80045704;
        my $steps = $_[1] == 0xc0045706 && int((unpack('i', $_[2]) + ${step} - 1) / ${step});
        $_[2] = pack('i', $seconds = ${step} * $steps) if $steps;
        note();
    };
}
require '${join(SOURCES, 'koi-watchdog-device.pl')}';
my %identities = (${identities.join()});
*Device::attribute = sub { !$identities{$_[0]} ? '' : $_[1] eq 'nowayout' ? ${Number(nowayout)} : $identities{$_[0]} };
*Device::kernel_log = sub { '${kernelLog}' };
*Device::module_options = sub { '${moduleOptions}' };
1;
`;
}

export class WatchdogStage {
  readonly directory = mkdtempSync(join(tmpdir(), 'koi-watchdog-'));
  readonly program = join(this.directory, 'koi-watchdog');
  readonly #notes = join(this.directory, 'timer');
  readonly #children: ChildProcess[] = [];
  /** The lines of all processes. */
  output = '';

  constructor(t: ExecutionContext, model: Model = {}) {
    mkdirSync(join(this.directory, 'deadman'));
    copyFileSync(join(SOURCES, 'koi-watchdog'), this.program);
    writeFileSync(join(this.directory, 'koi-watchdog-device.pl'), modelText(this.#notes, model));
    t.teardown(() => {
      for (const child of this.#children) child.kill('SIGKILL');
      rmSync(this.directory, { recursive: true, maxRetries: 3 });
    });
  }

  start(demoteGrace: Duration = 1_000): ChildProcess {
    const child = spawn(this.program, ['run', DEVICE, this.directory, String(demoteGrace)]);
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => {
        this.output += chunk;
      });
    }
    this.#children.push(child);
    return child;
  }

  /** Each value that the timer has had: when it would have reset the host, or undefined while it was stopped. */
  get expiries(): readonly (Duration | undefined)[] {
    const lines = readText(this.#notes).split('\n').slice(0, -1);
    return lines.map((line) => (line === 'stopped' ? undefined : Number(line)));
  }

  get expiry(): Duration | undefined {
    return this.expiries.at(-1);
  }

  /** Writes a lease of epoch 1 with a promoted service, as koi-runner does. Returns its deadline. */
  lease(
    duration: Duration,
    { demoteGrace = 1_000, maintenance = false, hasWatchdog = true, group = '.' } = {},
  ): Duration {
    const end = Math.floor(uptime()) + duration;
    const lease = { epoch: 1, end, demoteGrace, maintenance };
    mkdirSync(join(this.directory, group, 'deadman'), { recursive: true });
    this.write('lease', leaseText(lease, 200, hasWatchdog), group);
    this.write('watch', '# 1 promoted\n', group);
    return end + demoteGrace;
  }

  write(name: string, text: string, group = '.'): void {
    writeText(join(this.directory, group, 'deadman', name), text);
  }
}
