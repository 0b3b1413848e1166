// Tests the wrapper of scripts, itself a shell script, in every shell that may be /bin/sh.

import { spawn } from 'node:child_process';
import {
  chmodSync,
  closeSync,
  constants,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { missingNamespaces, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import { uptime } from '@koi/lib/loop/uptime';
import test, { type ExecutionContext } from 'ava';
import { readProcess } from '../process/living-process.ts';
import { RunDirectories } from './run-directory.ts';
import { makeFifos } from './script-output.ts';
import { EXIT_UNPLACED, installWrapper } from './script-wrapper.ts';

/** The shells that hosts use as /bin/sh. */
const SHELLS: readonly (readonly [string, readonly string[]])[] = [
  ['/bin/sh', []],
  ['/bin/bash', ['--posix']],
];

const scripts: readonly (readonly [string, string, string])[] = [
  ['exits', '#!/bin/sh\nexit 3\n', '3'],
  ['is killed', '#!/bin/sh\nkill -TERM $$\n', '143'],
  ['has a first line with an argument', '#! /usr/bin/env sh\nexit "$1"\n', '4'],
  ['has a first line and nothing else', '#!/bin/true', '0'],
  ['names no interpreter', '#!\nexit 0\n', 'unrunnable'],
  ['names what is not there', '#!/nowhere x\n', 'unrunnable'],
  ['has a carriage return in its first line', '#!/bin/sh\r\nexit 0\n', 'unrunnable'],
  ['has no first line', 'exit 0\n', 'unrunnable'],
  ['is empty', '', 'unrunnable'],
  ['has an argument after blanks before #!', ' \t#! /bin/sh  -e \nfalse\nexit 0\n', '1'],
  ['is no shell script, with a blank before #!', ' #!/usr/bin/perl\nuse strict;\nexit 5;\n', '5'],
  ['has a byte-order mark', '\ufeff#!/bin/sh\nexit 0\n', 'unrunnable'],
  ['names a directory', '#!/usr/bin\nexit 0\n', 'unrunnable'],
  ['names what is too long for the kernel', `#!${'/'.repeat(250)}bin/sh\nexit 0\n`, 'unrunnable'],
  ['names what is just short enough', `#!${'/'.repeat(247)}bin/sh\nexit 6\n`, '6'],
  [
    'signals its whole group',
    "#!/bin/sh\ntrap '' HUP INT TERM\nfor name in HUP INT TERM; do kill -$name 0; done\nexit 9\n",
    '9',
  ],
];

type Shell = (typeof SHELLS)[number];

/** A wrapper with an order. `paused`: runs while the wrapper is stopped, before it has read the order. */
interface Wrapping {
  readonly file: string;
  readonly entrance?: string;
  readonly environment?: Readonly<Record<string, string>>;
  readonly paused?: () => Promise<void>;
  /** The lines of the next orders. */
  readonly later?: string;
  /** The content of /proc/uptime for the wrapper, in its own mount namespace. */
  readonly uptime?: string;
}

/** A state directory, and one shell that acts as /bin/sh. */
class Bench {
  readonly directory: string;
  readonly #shell: Shell;
  readonly #wrapper: string;
  readonly #runs: RunDirectories;
  readonly #output: string;

  private constructor(t: ExecutionContext, shell: Shell, directory: string) {
    this.directory = directory;
    this.#shell = shell;
    this.#wrapper = installWrapper(directory);
    this.#runs = new RunDirectories(join(directory, 'runs'));
    this.#output = join(directory, 'output');
    makeFifos([this.#output]);
    const reader = openSync(this.#output, constants.O_RDONLY | constants.O_NONBLOCK);
    t.teardown(() => closeSync(reader));
  }

  static async open(t: ExecutionContext, shell: Shell): Promise<Bench> {
    const directory = await mkdtemp(join(tmpdir(), 'koi-wrapper-'));
    t.teardown(() => rm(directory, { recursive: true }));
    return new Bench(t, shell, directory);
  }

  /** Creates a script. */
  script(name: string, text: string): string {
    const file = join(this.directory, name);
    writeFileSync(file, text, { mode: 0o755 });
    return file;
  }

  /** Creates an order, and returns the line for the wrapper. */
  order(run: number, file: string, variables: Wrapping['environment'] = {}): string {
    const place = { kind: 'directory', directory: this.directory, file } as const;
    const environment = { PATH: '/usr/bin:/bin', ...variables };
    const plan = { ...place, parameters: ['4'], output: this.#output, environment };
    const order = { service: 'web', action: 'start', timeout: 1_000, deadline: 0 } as const;
    return `usual ${this.#runs.create({ ...order, ...place, run }, plan).path}\n`;
  }

  /** Runs a wrapper for one order or several, and returns its exit code. */
  async wrap(run: number, { file, entrance = '', ...how }: Wrapping): Promise<number | null> {
    const [shell, options] = this.#shell;
    const lines = this.order(run, file, how.environment) + (how.later ?? '');
    const command = [shell, ...options, this.#wrapper, entrance, 'web'];
    if (how.uptime !== undefined) command.unshift(...this.#timeShift(how.uptime));
    const [program = '', ...words] = command;
    const child = spawn(program, words, {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
      env: {},
    });
    const exited = new Promise<number | null>((resolve) => child.once('exit', resolve));
    // If it has ended before it reads the order, its exit code shows that.
    child.stdin.on('error', () => {});
    if (how.paused !== undefined) await this.#pause(child.pid ?? 0);
    child.stdin.end(lines);
    if (how.paused !== undefined) {
      await how.paused();
      child.kill('SIGCONT');
    }
    return await exited;
  }

  #timeShift(text: string): readonly string[] {
    const file = join(this.directory, 'uptime');
    writeFileSync(file, `${text} 1.00\n`);
    const script = `mount --bind '${file}' /proc/uptime && exec "$@"`;
    return ['unshare', '--mount', '/bin/sh', '-c', script, 'sh'];
  }

  async #pause(id: number): Promise<void> {
    process.kill(id, 'SIGSTOP');
    await until(() => readProcess(id)?.phase === 'T', { every: 1 });
  }

  /** The content of a file that a wrapper has written. */
  left(run: number, name: string): string {
    const directory = this.#runs.found().find(({ order }) => order.run === run);
    return readFileSync(join(directory?.path ?? '', name), 'utf8');
  }

  /** Writes a file that koi-runner keeps for koi-deadman. */
  keep(name: string, text: string): void {
    mkdirSync(join(this.directory, 'deadman'), { recursive: true });
    writeFileSync(join(this.directory, 'deadman', name), text);
  }
}

/** Several leases, and whether a promotion under epoch 8 starts with each of them. */
const leases: readonly (readonly [string, (bench: Bench) => void, boolean])[] = [
  ['runs', (bench) => bench.keep('lease', leaseOf(8, 60_000)), true],
  ['is over', (bench) => bench.keep('lease', leaseOf(8, -1)), false],
  ['is over long since', (bench) => bench.keep('lease', '8 09 0\n'), false],
  ['is over, in maintenance', (bench) => bench.keep('lease', leaseOf(8, -1, 1)), true],
  ['is of an older epoch', (bench) => bench.keep('lease', leaseOf(7, 60_000)), false],
  ['is of a newer epoch', (bench) => bench.keep('lease', leaseOf(9, 60_000)), false],
  ['is nonsense', (bench) => bench.keep('lease', '8 soon 0\n'), false],
  ['is not there', () => {}, false],
  [
    'is taken for over by the deadman',
    (bench) => {
      bench.keep('lease', leaseOf(8, 60_000));
      bench.keep('lock.8', '');
    },
    false,
  ],
  [
    'runs, after the deadman has taken down an older one',
    (bench) => {
      bench.keep('lease', leaseOf(8, 60_000));
      bench.keep('lock.7', '');
    },
    true,
  ],
];

function leaseOf(epoch: number, left: number, maintenance = 0): string {
  return `${epoch} ${Math.floor(uptime()) + left} ${maintenance}\n`;
}

/**
 * The uptime, the end of the lease, and whether a promotion starts: not if they are within the clock's last
 * digit.
 */
const moments: readonly (readonly [string, number, boolean])[] = [
  ['100.00', 100_010, true],
  ['100.00', 100_009, false],
  ['100.00', 99_000, false],
  ['0.08', 90, true],
  ['0.08', 89, false],
  ['8.09', 8_100, true],
  ['8.09', 8_099, false],
  ['9000000.07', 9_000_000_080, true],
  ['9000000.07', 9_000_000_079, false],
];

const PROMOTION = { KOI_ACTION: 'promote', KOI_EPOCH: '8' };

for (const shell of SHELLS) {
  const [name, options] = shell;

  test(`${name}: the wrapper records how a script ended`, async (t) => {
    const bench = await Bench.open(t, shell);
    for (const [index, [what, text, recorded]] of scripts.entries()) {
      const file = bench.script(`script-${index}`, text);
      await bench.wrap(index, { file });
      t.is(bench.left(index, 'exit'), `${recorded}\n`, what);
      t.regex(bench.left(index, 'pid'), /^\d+ \d+\n$/);
    }
    await bench.wrap(100, { file: '/bin/true' });
    t.is(bench.left(100, 'exit'), '0\n', 'a program');
    await bench.wrap(101, { file: join(bench.directory, 'nothing') });
    t.is(bench.left(101, 'exit'), 'missing\n');
    mkdirSync(join(bench.directory, 'folder'));
    await bench.wrap(102, { file: join(bench.directory, 'folder') });
    t.is(bench.left(102, 'exit'), 'unrunnable\n');
    const entrance = '/nowhere/cgroup.procs';
    t.is(await bench.wrap(103, { file: '/bin/true', entrance }), EXIT_UNPLACED);
    t.throws(() => bench.left(103, 'pid'));
  });

  test(`${name}: a script that is removed during the check counts as missing`, async (t) => {
    const bench = await Bench.open(t, shell);
    // A reader of the FIFO waits for its text.
    const file = join(bench.directory, 'slow');
    makeFifos([file]);
    chmodSync(file, 0o755);
    const ended = bench.wrap(1, { file });
    const writer = await open(file, 'w');
    rmSync(file);
    await writer.close();
    await ended;
    t.is(bench.left(1, 'exit'), 'missing\n');
  });

  test(`${name}: a promotion starts only under a valid lease`, async (t) => {
    const mark = 'promoted';
    for (const [index, [lease, keep, begins]] of leases.entries()) {
      const bench = await Bench.open(t, shell);
      const file = bench.script('promote', `#!/bin/sh\necho >${mark}\n`);
      keep(bench);
      await bench.wrap(index, { file, environment: PROMOTION });
      t.is(existsSync(join(bench.directory, mark)), begins, lease);
      t.is(bench.left(index, 'exit'), begins ? '0\n' : 'no-lease\n', lease);
    }
  });

  const dated = skipIfMissing(test, missingNamespaces('mount'));
  dated(`${name}: a lease ends exactly, shortly after the boot and after months`, async (t) => {
    for (const [index, [text, end, begins]] of moments.entries()) {
      const bench = await Bench.open(t, shell);
      bench.keep('lease', `8 ${end} 0\n`);
      const order = { file: '/bin/true', environment: PROMOTION, uptime: text };
      await bench.wrap(index, order);
      t.is(bench.left(index, 'exit'), begins ? '0\n' : 'no-lease\n', `${end} at ${text}`);
    }
  });

  test(`${name}: a script gets only the environment of its order`, async (t) => {
    const bench = await Bench.open(t, shell);
    const file = bench.script('shows', "#!/bin/sh\ntr '\\0' '\\n' </proc/$$/environ >found\n");
    await bench.wrap(1, { file, environment: { KOI_SERVICE: "it's", KOI_MASTER: '' } });
    const found = readFileSync(join(bench.directory, 'found'), 'utf8').trim().split('\n');
    t.deepEqual(found.toSorted(), ['KOI_MASTER=', "KOI_SERVICE=it's", 'PATH=/usr/bin:/bin']);
  });

  test(`${name}: a script gets nothing from the one before it`, async (t) => {
    const bench = await Bench.open(t, shell);
    const text =
      "#!/bin/sh\n(tr '\\0' '\\n' </proc/$$/environ; umask; pwd; echo $#) >>found\nexit 3\n";
    const file = bench.script('shows', text);
    const later = bench.order(2, join(bench.directory, 'nothing')) + bench.order(3, file);
    await bench.wrap(1, { file, later });
    t.deepEqual(
      [1, 2, 3].map((run) => bench.left(run, 'exit')),
      ['3\n', 'missing\n', '3\n'],
    );
    const found = readFileSync(join(bench.directory, 'found'), 'utf8');
    const half = found.slice(0, found.length / 2);
    t.is(found, half + half);
    t.is(bench.left(1, 'pid'), bench.left(3, 'pid'));
  });

  test(`${name}: a demote script needs no lease`, async (t) => {
    const bench = await Bench.open(t, shell);
    const environment = { ...PROMOTION, KOI_ACTION: 'demote' };
    await bench.wrap(1, { file: '/bin/true', environment });
    t.is(bench.left(1, 'exit'), '0\n');
  });

  test(`${name}: a promotion that was delayed beyond its lease does not start`, async (t) => {
    const bench = await Bench.open(t, shell);
    const file = bench.script('promote', '#!/bin/sh\necho >promoted\n');
    const end = Math.floor(uptime()) + 300;
    bench.keep('lease', `8 ${end} 0\n`);
    const paused = async (): Promise<void> => {
      await until(() => uptime() >= end);
    };
    await bench.wrap(1, { file, environment: PROMOTION, paused });
    t.is(bench.left(1, 'exit'), 'no-lease\n');
    t.false(existsSync(join(bench.directory, 'promoted')));
  });

  test(`${name}: a wrapper that gets no order ends`, async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'koi-wrapper-'));
    t.teardown(() => rm(directory, { recursive: true }));
    const child = spawn(name, [...options, installWrapper(directory), '', 'web'], {
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    child.stdin.end();
    t.is(await new Promise((resolve) => child.once('exit', resolve)), 0);
  });
}
