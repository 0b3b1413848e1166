// An apt repository that is signed like a release, with a key that is made for the test.
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { KEY_FILE, ORIGIN, type Signer, signRepository } from '../../packaging/apt-repository.ts';
import { MarkedPage } from '../static/man/marked-page.ts';
import type { Guest } from './guest.ts';

export const ALLOW_UNATTENDED = `Unattended-Upgrade::Origins-Pattern { "origin=${ORIGIN}"; };`;

/** The place of the repository in the manual. */
const MANUAL_URL = 'https://example.org/koi';

export class TrialRepository {
  readonly directory: string;
  readonly signer: Required<Signer>;

  /** Guests must see the directory. */
  constructor(directory: string) {
    this.directory = directory;
    this.signer = { key: 'trial@koi.invalid', home: mkdtempSync(join(tmpdir(), 'koi-gpg-')) };
    mkdirSync(directory, { recursive: true });
    const make = ['--passphrase', '', '--quick-generate-key', this.signer.key, 'ed25519', 'sign'];
    execFileSync('gpg', ['--homedir', this.signer.home, '--batch', ...make], { stdio: 'pipe' });
  }

  add(deb: string): void {
    copyFileSync(deb, join(this.directory, basename(deb)));
    signRepository(this.directory, this.signer);
  }

  /** Types the manual's lines up to the installation. Debian's own archive is out of the guests' reach. */
  async subscribe(guest: Guest): Promise<void> {
    await guest.type(`: >/etc/apt/sources.list && cp '${join(this.directory, KEY_FILE)}' .`);
    const lines = new MarkedPage('operation/upgrading.md').lines('repository');
    for (const line of new Set(lines.map((typed) => typed.line))) {
      await guest.type(line.replace(MANUAL_URL, `file:${this.directory}`));
    }
  }

  close(): void {
    execFileSync('gpgconf', ['--homedir', this.signer.home, '--kill', 'gpg-agent']);
    rmSync(this.signer.home, { recursive: true, force: true });
  }
}
