// Creates a directory that stands for /etc/koi, for tests of the steps that koi-setup takes on a host's own files.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { builtPrograms } from '../../daemons/cluster/built-programs.ts';
import { writeExecutable } from '../cli/trial-host.ts';

const CONFIG = `cluster: shop
name: a
electors: [{ name: a, address: "127.0.0.1:1" }]
runner: { servicesDirectory: services }
`;

/** Texts by the paths of their files. */
export type Files = Readonly<Record<string, string>>;

export class HostDirectory {
  readonly folder = mkdtempSync(join(tmpdir(), 'koi-own-host-'));
  readonly config = join(this.folder, 'koi.yaml');

  constructor(t: Pick<ExecutionContext, 'teardown'>) {
    t.teardown(() => rmSync(this.folder, { recursive: true }));
    this.write('.', { 'koi.yaml': CONFIG });
  }

  /** A text that starts with #! becomes an executable. HERE stands for the directory of this host. */
  write(below: string, files: Files): void {
    for (const [path, text] of Object.entries(files)) {
      const mode = text.startsWith('#!') ? 0o755 : 0o600;
      writeExecutable(join(this.folder, below, path), text.replaceAll('HERE', this.folder), mode);
    }
  }

  read(below: string): Files {
    const top = join(this.folder, below);
    const paths = readdirSync(top, { recursive: true, encoding: 'utf8' });
    const files = paths.filter((path) => statSync(join(top, path)).isFile());
    return Object.fromEntries(files.map((path) => [path, readFileSync(join(top, path), 'utf8')]));
  }

  /** Runs koi-setup. The programs in this host's `bin` come before those of the machine. */
  setup(words: readonly string[], input: Uint8Array | string = '') {
    const PATH = `${this.folder}/bin:${process.env['PATH']}`;
    const { status, stdout, stderr } = spawnSync(
      process.execPath,
      [builtPrograms.setup, ...words],
      { input, env: { PATH, KOI_CONFIG: this.config }, timeout: 60_000 },
    );
    return { exit: status, out: stdout.toString(), err: stderr.toString(), bytes: stdout };
  }
}
