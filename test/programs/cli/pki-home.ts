// Creates a temporary directory that replaces /etc/koi in tests of `koi-setup pki`, and runs the command there.

import { type ChildProcess, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { certifiedNames, formatIdentity } from '@koi/lib/base/identity';
import type { ExecutionContext } from 'ava';
import { builtPrograms } from '../../daemons/cluster/built-programs.ts';
import { koiAdmin, type Result, type Surroundings } from './koi-admin.ts';

/** The output and exit code of a process. */
export interface ProcessResult extends Result {
  readonly bytes: Buffer;
}

/** A directory in which a test makes certificates. */
export class PkiHome {
  readonly folder: string;
  readonly directory: string;
  readonly config: string;

  constructor(t: Pick<ExecutionContext, 'teardown'>) {
    this.folder = mkdtempSync(join(tmpdir(), 'koi-pki-'));
    this.directory = join(this.folder, 'pki');
    this.config = join(this.folder, 'koi.yaml');
    t.teardown(() => rmSync(this.folder, { recursive: true, force: true }));
  }

  /** The arguments of a command line, with the paths in this directory. */
  words(command: string): readonly string[] {
    return [...command.split(' '), '--directory', this.directory, '--config', this.config];
  }

  /** Runs `koi-setup pki COMMAND` in this process. */
  pki(command: string, surroundings: Surroundings = {}): Promise<Result> {
    const args = this.words(`pki ${command}`);
    return koiAdmin(args, { wall: Date.now(), setup: true, ...surroundings });
  }

  /** Starts a command in a separate process. */
  start(command: string, env: Readonly<Record<string, string>> = {}): ChildProcess {
    return spawn(process.execPath, [builtPrograms.setup, ...this.words(`pki ${command}`)], {
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...env },
    });
  }

  /** Runs a command in a separate process. */
  async run(command: string, env: Readonly<Record<string, string>> = {}): Promise<ProcessResult> {
    return await resultOf(this.start(command, env));
  }

  read(path: string): string {
    return readFileSync(join(this.folder, path), 'utf8');
  }

  /** Every file and directory with its mode: `pki/ca.pem 644`. */
  modes(): readonly string[] {
    return readdirSync(this.folder, { recursive: true, encoding: 'utf8' })
      .map((path) => {
        const { mode } = lstatSync(join(this.folder, path));
        return `${path.replace(/-[0-9a-f]{16}\.key$/, '-KEYID.key')} ${(mode & 0o777).toString(8)}`;
      })
      .toSorted();
  }
}

/** Waits for the end of a process. */
export async function resultOf(child: ChildProcess): Promise<ProcessResult> {
  const chunks: Buffer[] = [];
  child.stdout?.on('data', (chunk: Buffer) => chunks.push(chunk));
  const err = child.stderr === null ? '' : text(child.stderr);
  const exit = await new Promise<number>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) => resolve(code ?? -1));
  });
  const bytes = Buffer.concat(chunks);
  return { exit, out: bytes.toString(), err: await err, bytes };
}

/** Three nodes, of which this host is the first. */
export const INIT = 'init a=10.0.0.1 b=10.0.0.2 c=10.0.0.3:42013 --cluster shop --name a';

/** Creates a directory in which `INIT` has run. */
export async function madeHome(t: ExecutionContext): Promise<PkiHome> {
  const home = new PkiHome(t);
  const { exit, err } = await home.pki(INIT);
  t.deepEqual([exit, err], [0, '']);
  return home;
}

/** The identities in a certificate of the cluster `shop`. */
export function identitiesIn(pem: string): readonly string[] {
  const { subjectAltName } = new X509Certificate(pem);
  return certifiedNames(subjectAltName ?? '', 'shop').identities.map(formatIdentity);
}
