// Measures how much CPU a host's gRPC streams take without koi: as many streams with mutual TLS as the daemons have,
// with a message and a reply on each of them in every heartbeat. koi itself needs fewer (P11). Other load on a machine
// can make the same program take 50 % more CPU time, so koi's own use is compared with these streams.
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { nodeFlags, nodeSettings } from '../daemons/cluster/daemon-settings.ts';
import { freePorts } from '../daemons/cluster/free-port.ts';
import { makeTestPki } from '../daemons/cluster/test-pki.ts';
import { ownCpuOf } from './host-cost.ts';

const PROGRAM = fileURLToPath(new URL('./bare-stream.ts', import.meta.url));

/** The streams of three hosts, each with an elector and a runner. */
export class BareStreams {
  readonly #directory = mkdtempSync(join(tmpdir(), 'koi-bare-'));
  #processes: readonly ChildProcess[] = [];

  static async start(): Promise<BareStreams> {
    const streams = new BareStreams();
    const pki = await makeTestPki(streams.#directory, 'bare', [
      { name: 'all', roles: ['elector'] },
    ]);
    const { ca, certificate, key } = pki.tlsOf('all');
    const ports = (await freePorts(3)).map(String);
    streams.#processes = ports.flatMap((own) => {
      const others = ports.filter((port) => port !== own);
      return [
        ['elector', ca, certificate, key, own, ...others],
        ['runner', ca, certificate, key, own, ...ports],
      ].map((words) =>
        spawn(process.execPath, [...nodeFlags(), PROGRAM, ...words], {
          env: { ...process.env, ...nodeSettings() },
          stdio: ['ignore', 'ignore', 'inherit'],
        }),
      );
    });
    return streams;
  }

  /** CPU time that one host has used so far, in seconds: the mean of the three. */
  get cpu(): number {
    const used = this.#processes.map(({ exitCode, pid = 0 }) => {
      if (exitCode !== null) throw new Error('a bare stream has ended');
      return ownCpuOf(pid);
    });
    return used.reduce((all, each) => all + each, 0) / 3;
  }

  close(): void {
    for (const child of this.#processes) child.kill('SIGKILL');
    rmSync(this.#directory, { recursive: true, force: true });
  }
}
