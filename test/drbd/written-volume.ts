// Puts SQLite, Git and Dovecot onto a volume, with writers on the master, and checks that they lose nothing.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Guest } from '../booted/guest.ts';
import { writing } from '../kernel/kernel-cluster.ts';
import type { DiskMachine } from './disk-machine.ts';
import { DEVICE, DrbdCluster, type DrbdOptions } from './drbd-cluster.ts';

export const DIRECTORY = '/var/lib/app';

const WRITERS = '/usr/local/bin/writers';

const DOVECOT = `dovecot_config_version = 2.4.0
dovecot_storage_version = 2.4.0
protocols = imap
listen = 127.0.0.1
ssl = no
auth_allow_cleartext = yes
mail_driver = maildir
mail_path = ${DIRECTORY}/mail
mail_fsync = always
first_valid_uid = 1
passdb static {
  password = secret
}
userdb static {
  fields {
    uid = mail
    gid = mail
  }
}`;

/** Gives a host the programs, and data from before koi. */
function prepare(host: Guest): Promise<unknown> {
  return host.type(`set -e
    ${writing(WRITERS, readFileSync(join(import.meta.dirname, 'writers.sh'), 'utf8'), '755')}
    ${writing('/etc/dovecot/dovecot.conf', DOVECOT)}
    install -d -o mail -g mail ${DIRECTORY}/mail
    cd ${DIRECTORY}
    sqlite3 rows.db "pragma journal_mode = wal; create table rows (name text primary key, filler);
      insert into rows values ('before-koi', 0)"
    git init -q repository && cd repository && echo first >file && git add file
    git -c user.name=writer -c user.email=writer@example.org commit -q -m before-koi`);
}

const APPLICATIONS = `set -e
  cd /etc/koi/services
  ${writing('70-dovecot/koi-service.yaml', 'agent: systemd-unit\nunit: dovecot.service')}
  ${writing('80-writers/koi-service.yaml', `agent: command\ncommand: [${WRITERS}]`)}`;

export class WrittenVolume {
  readonly cluster: DrbdCluster;
  /** Confirmed writes that an administrator has given up. */
  readonly #givenUp = new Set<string>();

  constructor(cluster: DrbdCluster) {
    this.cluster = cluster;
  }

  static async open(options: DrbdOptions = {}): Promise<WrittenVolume> {
    const cluster = await DrbdCluster.open({ ...options, prepare });
    const volume = new WrittenVolume(cluster);
    try {
      await volume.add();
      await Promise.all(cluster.pair.map((host) => host.type(APPLICATIONS)));
      await cluster.c.type('koi-admin reconfigure');
      await volume.check();
      return volume;
    } catch (error) {
      const told = await cluster.tell();
      await cluster.close();
      throw new Error(`${error}\n${told}`, { cause: error });
    }
  }

  /** Types the command that makes the volume, and labels a new disk. */
  add(): Promise<string> {
    const line = `koi-setup add-service drbd device=${DEVICE} directory=${DIRECTORY} --yes`;
    return this.cluster.c.type(line);
  }

  /** The writes that a host has confirmed in all its boots. */
  confirmedBy({ log }: DiskMachine): readonly string[] {
    return [...log.matchAll(/<confirmed ([\w -]+)>/g)].map(([, write = '']) => write);
  }

  /** Waits until a host confirms further rows, commits and mails. */
  async untilWrites(host: DiskMachine): Promise<void> {
    const before = this.confirmedBy(host).length;
    await this.cluster.untilTrue(`${host.name} confirms writes`, () => {
      const kinds = this.confirmedBy(host)
        .slice(before)
        .map((write) => write.split(' ')[0]);
      return new Set(kinds).size === 3;
    });
  }

  /** Waits until the electors have recorded that only this host is in sync. */
  async untilAlone({ name }: DiskMachine): Promise<void> {
    await this.cluster.until(`${name} is alone in sync`, ({ replicated }) =>
      replicated.some(({ inSync }) => inSync.join() === name),
    );
  }

  /** Waits until koi says this about the cluster. Returns all that it says. */
  untilVerdict(pattern: RegExp): Promise<string> {
    return this.cluster.untilTrue(`koi says ${pattern}`, async () => {
      const { out } = await this.cluster.c.attempt('koi-admin get-cluster; sleep 1');
      return pattern.test(out) && out;
    });
  }

  /** Waits until the master's file system fills its device. */
  async untilGrown(): Promise<void> {
    await this.cluster.untilTrue('the file system has grown', async () => {
      const { master } = await this.cluster.untilReady();
      const { code } = await master.attempt(`sleep 1
        [ $(dumpe2fs -h /dev/drbd0 | sed -n 's/^Block count: *//p') -gt $(($(cat /etc/data-sectors) / 8 - 1000)) ]`);
      return code === 0;
    });
  }

  /** Accepts the loss of these writes. */
  giveUp(writes: readonly string[]): void {
    for (const write of writes) this.#givenUp.add(write);
  }

  /**
   * Waits for READY and for writes. Throws if a confirmed write is missing, a mail has another UID, the data are
   * corrupt, or DRBD has seen a split brain. Returns the hosts in their roles.
   */
  async check() {
    const roles = await this.cluster.untilTrue('READY, and the master writes', async () => {
      const { master, standby } = await this.cluster.untilReady();
      // The verdict may be from before the last accident.
      const { code } = await master.attempt(
        'grep -q "cs:Connected ro:Primary.*UpToDate/UpToDate" /proc/drbd',
      );
      if (code !== 0 || !standby.runs) return false;
      const { out } = await standby.attempt('ls /var/lib/koi-drbd/*');
      return !/unverified|stale|failed|touched/.test(out) && { master, standby };
    });
    await this.untilWrites(roles.master);
    await this.requireWrites(roles.master);
    return roles;
  }

  async requireWrites(master: DiskMachine): Promise<void> {
    const { pair } = this.cluster;
    const confirmed = pair.flatMap((host) => this.confirmedBy(host));
    const found = new Set((await master.type(`${WRITERS} list`)).split('\n'));
    const lost = ['row before-koi', 'commit before-koi', ...confirmed].filter(
      (write) => !found.has(write) && !this.#givenUp.has(write),
    );
    if (lost.length > 0)
      throw new Error(`${master.name} lacks ${lost.length} writes, such as ${lost.slice(0, 5)}`);
    for (const { name, log } of pair)
      if (/split-brain|Unrelated data|Kernel panic/i.test(log))
        throw new Error(
          `${name} has seen a split brain, or has crashed\n${await this.cluster.tell()}`,
        );
  }

  /** Throws unless the file systems on both disks are equal, block by block. */
  async requireEqualDisks(master: DiskMachine): Promise<void> {
    const blocks = await master.type(`blockdev --getsize64 /dev/drbd0 && fsfreeze -f ${DIRECTORY}`);
    const disks = this.cluster.pair.map(({ dataDisk }) => dataDisk);
    const { status } = spawnSync('cmp', ['--bytes', blocks.trim(), ...disks]);
    await master.type(`fsfreeze -u ${DIRECTORY}`);
    if (status !== 0) throw new Error(`the disks differ\n${await this.cluster.tell()}`);
  }
}
