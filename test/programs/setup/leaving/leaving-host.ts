// Takes the steps of a hand-back on one host with a real server. The host has an /etc of its own. In the place of
// systemd, a script notes its commands and starts the server: `test/booted` has the real one.
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import { type Findings, HandBackAnswer, type HandBackRequest } from '@koi/lib/services/hand-back';
import type { ExecutionContext } from 'ava';
import * as v from 'valibot';
import { builtPrograms } from '../../../daemons/cluster/built-programs.ts';
import type { Host, ReplicatedTrial, ServerFiles } from '../../agents/replicated-trial.ts';
import type { Settings } from '../../agents/trial-service.ts';
import { HostDirectory } from '../host-directory.ts';

type Step = Exclude<HandBackRequest['step'], 'list'>;

interface Layout {
  readonly settings: Settings;
  /** The command line of the unit, which stays in the foreground. */
  readonly start?: string;
  /** A line of shell that the unit runs after that command has begun, as with `ExecStartPost`. */
  readonly afterStart?: string;
  /** A line of shell that runs before each step. */
  readonly mounts?: string;
  readonly service?: string;
  readonly keepsStandbys?: boolean;
  /** The host of a trial, whose primary is a. */
  readonly of?: readonly [ReplicatedTrial<ServerFiles>, Host];
}

const systemctl = (start: string, afterStart: string) => `#!/bin/sh
case $* in
  *=LoadState*) echo loaded ;;
  *=Id*) echo "$5" ;;
  *=ExecStart*) echo ${start} ;;
  *=ActiveState*) if [ -e HERE/pid ]; then echo active; fi ;;
  start*) [ -e HERE/pid ] || { setsid ${start} </dev/null >HERE/log 2>&1 & echo $! >HERE/pid; ${afterStart}; } ;;
  enable*) echo "$3" >HERE/enabled ;;
esac
`;

export class LeavingHost extends HostDirectory {
  readonly #layout: Layout;

  constructor(t: ExecutionContext, layout: Layout) {
    super(t);
    this.#layout = layout;
    const {
      settings,
      start = 'sleep 600',
      afterStart = ':',
      service = 'trial',
      of: [trial, host = 'a'] = [],
    } = layout;
    const cluster =
      /koi-(.*)-.-trial/.exec(trial?.recordOf(host) ?? '')?.[1] ?? basename(this.folder);
    const given = Object.entries(settings).filter(([, value]) => value !== '');
    chmodSync(this.folder, 0o755);
    for (const name of ['etc', 'work']) mkdirSync(join(this.folder, name));
    this.write('.', {
      'koi.yaml': this.textOf('koi.yaml')
        .replace('shop', cluster)
        .replace('name: a', `name: ${host}`),
      [`services/${service}/koi-service.yaml`]: JSON.stringify(Object.fromEntries(given)),
      'bin/systemctl': systemctl(start, afterStart),
      'bin/koi-admin': '#!/bin/sh\n',
      // The real one would wait for the files of all other tests.
      'bin/sync': '#!/bin/sh\n',
    });
    t.teardown(() => this.signal('KILL'));
  }

  textOf(name: string): string {
    return readFileSync(join(this.folder, name), 'utf8');
  }

  /** To the server that the unit has started, if any. */
  signal(name: 'STOP' | 'CONT' | 'KILL'): void {
    spawnSync('bash', ['-c', `kill -${name} -- "-$(<pid)"`], { cwd: this.folder });
  }

  /** Throws with the error output if the step fails. */
  take(step: Step): HandBackAnswer {
    const {
      service = 'trial',
      keepsStandbys = true,
      mounts = '',
      of: [trial, host = 'a'] = [],
    } = this.#layout;
    const address = trial?.network.addressOf('a') ?? '127.0.0.1';
    const handover = { service, primary: 'a', address, epoch: 1, hosts: ['a', 'b'], keepsStandbys };
    const request = JSON.stringify({ step, handovers: [handover], services: [service] });
    const script = `mount -t overlay -o lowerdir=/etc,upperdir=etc,workdir=work,index=off overlay /etc
      ${mounts}
      exec "$@"`;
    const [command = '', ...words] = [
      ...(trial?.network.enter(host) ?? []),
      ...['unshare', '--mount', `--wd=${this.folder}`, 'sh', '-ec', script, 'sh'],
      ...[process.execPath, builtPrograms.setup, 'hand-back-step', request],
    ];
    const env = { PATH: `${this.folder}/bin:${process.env['PATH']}`, KOI_CONFIG: this.config };
    const { status, stdout, stderr } = spawnSync(command, words, {
      env,
      encoding: 'utf8',
      timeout: 90_000,
    });
    if (status !== 0) throw new Error(stderr || `${step} does not end`);
    return v.parse(HandBackAnswer, JSON.parse(stdout));
  }

  /** The steps before koi stops the server. */
  withdraw(): readonly string[] {
    return [...this.take('note').notes, ...this.take('withdraw').notes];
  }

  /** The same, but the stored note has these findings, as if another release had begun the hand-back. */
  withdrawWith(findings: Findings): void {
    const file = 'etc/koi/handed-back/trial/note.json';
    this.take('note');
    this.write('.', { [file]: JSON.stringify({ ...JSON.parse(this.textOf(file)), findings }) });
    this.take('withdraw');
  }

  async untilFollows(): Promise<void> {
    await until(() => this.take('follows').missing === undefined, {
      explain: () => `${this.take('follows').missing}\n${this.textOf('log')}`,
    });
  }
}
