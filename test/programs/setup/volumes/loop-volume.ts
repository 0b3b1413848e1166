// A loop device and an application's directory, on which the steps of a volume are taken for real.
import { execFileSync, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { missingNamespaces, missingProgram, missingRoot } from '@koi/lib/base/needs.fixture';
import { volumeStateOf } from '@koi/lib/services/drbd-volume';
import type { ExecutionContext } from 'ava';
import type { Volume } from '../../../../services/setup/src/hosts/volume-request.ts';
import { findProgram } from '../../../../services/setup/src/own-host/local-programs.ts';
import {
  examine,
  fillFirst,
  formatFirst,
} from '../../../../services/setup/src/volumes/volume-creation.ts';
import { removeNote } from '../../../../services/setup/src/volumes/volume-note.ts';
import { stateOf } from '../../../../services/setup/src/volumes/volume-rules.ts';

export const NEEDS = [
  missingRoot(),
  missingNamespaces('mount'),
  missingProgram('/usr/sbin/drbdmeta', 'drbd-utils'),
];

export const BYTES = 64 * 1_024 ** 2;

/** The programs by which koi-setup changes something. */
const WRITERS = ['drbdmeta', 'mkfs.ext4', 'cp', 'mv', 'chattr'];

/** Prints all that a copy of the working directory has to preserve. */
const LISTING = String.raw`find . -name lost+found -prune -o -printf '%p %y %m %U %G %l\n' \
  -type f -printf '%p %n %s %T@\n' -exec md5sum {} \; | sort
python3 -c "import os; print([(p, [(n, os.getxattr(p, n)) for n in sorted(os.listxattr(p))])
  for p in ['.', 'db', 'mail'] if os.path.exists(p)])"`;

/** An ACL that lets the user 7 read, in the form in which the kernel stores it. */
const ACL =
  '0200000001000600ffffffff020004000700000004000400ffffffff10000400ffffffff20000000ffffffff';

export class LoopVolume {
  readonly folder = mkdtempSync(`${tmpdir()}/koi-volume-`);
  readonly subject: Volume;

  constructor(t: ExecutionContext) {
    const { folder } = this;
    execFileSync('truncate', ['--size', `${BYTES}`, `${folder}/image`]);
    const device = execFileSync('/usr/sbin/losetup', ['--find', '--show', `${folder}/image`])
      .toString()
      .trim();
    this.subject = {
      device,
      directory: `${folder}/app`,
      volume: randomUUID(),
      minor: 900 + Number(/\d+$/.exec(device)),
    };
    t.teardown(async () => {
      spawnSync('umount', ['--all-targets', device]);
      this.shell(
        'blockdev --setrw $DEVICE; losetup --detach $DEVICE; chattr -i app* 2>/dev/null || :',
      );
      await removeNote(this.subject);
      for (const path of [folder, volumeStateOf(this.subject.volume)])
        rmSync(path, { recursive: true, force: true });
    });
  }

  /** Runs a script in the folder, with the device in $DEVICE. */
  shell(script: string): string {
    const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', DEVICE: this.subject.device };
    return execFileSync('sh', ['-ec', script], { cwd: this.folder, env, stdio: 'pipe' }).toString();
  }

  withFiles(): this {
    this.shell(`mkdir -p app/mail; cd app; echo rows >db; echo log >db-wal; ln db mail/link; ln -s db alias
      truncate --size 200M sparse; chown -hR 33:34 .; chmod 2750 .
      python3 -c "import os; os.setxattr('db', 'user.a', b'1'); os.setxattr('.', 'user.b', b'2')
os.setxattr('db', 'system.posix_acl_access', bytes.fromhex('${ACL}'))
os.setxattr('.', 'system.posix_acl_default', bytes.fromhex('${ACL}'))"`);
    return this;
  }

  get state() {
    return stateOf(examine(this.subject), this.subject.volume);
  }

  digest(): string {
    return this.shell('md5sum <$DEVICE');
  }

  listing(name: string): string {
    return this.shell(`cd ${name}; ${LISTING}`);
  }

  volumeListing(): string {
    writeFileSync(`${this.folder}/listing`, LISTING);
    return this.shell(
      'mkdir -p look; unshare --mount sh -ec "mount -t ext4 -o ro $DEVICE look; cd look; sh ../listing"',
    );
  }

  async create(): Promise<void> {
    await formatFirst(this.subject);
    await fillFirst(this.subject);
  }

  /** The changing programs that have run under `watched`, with their arguments. */
  calls(): readonly string[] {
    return readFileSync(`${this.folder}/calls`, 'utf8').split('\n').filter(Boolean);
  }

  /** Runs `work`, and the shell code `after` behind each changing program, whose number is in $COUNT. */
  async watched(work: () => unknown, after = ':'): Promise<void> {
    const { folder } = this;
    const path = process.env['PATH'];
    mkdirSync(`${folder}/bin`, { recursive: true });
    writeFileSync(`${folder}/calls`, '', { flag: 'a' });
    for (const name of WRITERS) {
      const script =
        `#!/bin/sh\n${findProgram(name)} "$@" || exit\ncd ${folder}; echo ${name} "$@" >>calls\nCOUNT=$(wc ` +
        `-l <calls) NAME=${name}\n${after}\n`;
      writeFileSync(`${folder}/bin/${name}`, script, { mode: 0o755 });
    }
    process.env['PATH'] = `${folder}/bin:${path}`;
    try {
      await work();
    } finally {
      process.env['PATH'] = path;
    }
  }
}
