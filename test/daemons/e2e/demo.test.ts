// Tests the demo as a new user runs it: it finds a master, reports a restart in place and a failover after its printed
// commands, and removes all processes and files, however it ends.

import { type ChildProcessByStdio, execFileSync, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { keepLogs, keepOutput } from '@koi/lib/base/kept-logs.fixture';
import { until, WAIT_MAX } from '@koi/lib/base/until.fixture';
import test from 'ava';
import { hostProcesses } from '../cluster/host-processes.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));

const DIRECTORY = /kill-host (\S+) b/;

class Demo {
  readonly child: ChildProcessByStdio<null, Readable, null>;
  text = '';

  constructor() {
    this.child = spawn(process.execPath, ['examples/demo/main.ts'], {
      cwd: root,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    keepOutput('demo', this.child);
    this.child.stdout.on('data', (data) => {
      this.text += String(data);
    });
  }

  /** Waits until the demo prints something. */
  async says(what: RegExp): Promise<RegExpExecArray> {
    return await until(() => what.exec(this.text) ?? undefined, {
      what: `the demo prints ${what}`,
      explain: () => this.text,
    });
  }

  /** The directory of the demo, from its printed commands. */
  async directory(): Promise<string> {
    const [, directory = ''] = await this.says(DIRECTORY);
    return directory;
  }

  /** Waits until the demo has ended. Returns its exit code. */
  async ended(): Promise<number | null> {
    await until(() => this.child.exitCode !== null || this.child.signalCode !== null);
    return this.child.exitCode;
  }

  /** Call it before the demo ends, since that removes the logs. */
  keepHostLogs(): void {
    const [, directory] = DIRECTORY.exec(this.text) ?? [];
    if (directory !== undefined) keepLogs(directory, ['*/log']);
  }

  end(signal: NodeJS.Signals): void {
    this.keepHostLogs();
    this.child.kill(signal);
  }
}

test.serial(
  'printed commands cause a restart in place and a failover, and Ctrl-C removes all',
  async (t) => {
    const demo = new Demo();
    t.teardown(() => demo.end('SIGTERM'));
    const directory = await demo.directory();
    const [, master = ''] = await demo.says(/answers: ([abc])/);
    t.true(hostProcesses(basename(directory)).length >= 10);
    const [page = ''] = await demo.says(/http:\S+\/ui/);
    t.regex(await (await fetch(page)).text(), /<title>koi<\/title>/);
    await demo.says(new RegExp(`${master} is master`));
    const [, crash = ''] = await demo.says(/curl -X POST (\S+)/);
    t.regex(await (await fetch(crash, { method: 'POST' })).text(), /crashes/);
    // The failover below has epoch 2, so this restart has needed no election.
    await demo.says(/web.*status exited with code 1.*: koi restarts it in place/);
    const answer = () => fetch(new URL('/', crash)).then((response) => response.text());
    t.is(await until(() => answer().catch(() => undefined)), `${master}\n`);
    const command = demo.text.match(/sh examples\/demo\/kill-host \S+ /)?.[0] ?? 'no command';
    execFileSync('sh', ['-c', `${command}${master}`], { cwd: root, timeout: WAIT_MAX });
    // The line describes the failure, and names the new master.
    const others = ['a', 'b', 'c'].filter((name) => name !== master).join('');
    const [, next = ''] = await demo.says(
      new RegExp(`${master} has not .* lease .* grace .*; ([${others}]) is promoted \\(epoch 2\\)`),
    );
    await demo.says(new RegExp(`answers: ${next}`));
    const start = command.replace('kill-host', 'start-host');
    execFileSync('sh', ['-c', `${start}${master}`], { cwd: root, timeout: WAIT_MAX });
    await demo.says(new RegExp(`${master} is responding again`));
    demo.end('SIGINT');
    t.is(await demo.ended(), 0);
    t.deepEqual(hostProcesses(basename(directory)), []);
    t.false(existsSync(directory));
  },
);

test.serial('nothing is left behind either if the demo is ended from outside', async (t) => {
  for (const close of [
    (demo: Demo) => demo.child.kill('SIGHUP'),
    (demo: Demo) => demo.child.stdout.destroy(),
  ]) {
    const demo = new Demo();
    t.teardown(() => demo.end('SIGTERM'));
    const directory = await demo.directory();
    await demo.says(/start/);
    demo.keepHostLogs();
    close(demo);
    await demo.ended();
    t.deepEqual(hostProcesses(basename(directory)), []);
    t.false(existsSync(directory));
  }
});
