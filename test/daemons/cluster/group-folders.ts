// Adds a second service group to the hosts of a test cluster. It has one service, whose scripts write their own log.
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeLoggedScript } from './logged-script.ts';
import { type LogLine, readPromotionLog } from './promotion-log.ts';
import { actions, type ServiceFolder } from './service-folder.ts';

export const GROUP = 'web';
const GROUP_FOLDER = `${GROUP}.group`;
export const RENAMED = `${GROUP}2`;
const SERVICE = '10-site';

export class GroupFolders {
  /** The services directory of each host. */
  readonly #directories = new Map<string, string>();
  logFile = '';

  /** For a cluster's `addServices`: stores where the group's directory belongs. */
  note(host: string, directory: string, { log }: Pick<ServiceFolder, 'log'>): void {
    this.#directories.set(host, directory);
    this.logFile = join(log, '..', 'group.log');
    writeFileSync(this.logFile, '');
  }

  /**
   * Writes the service. Each script fails if it does not get the name of its group. `group`: false puts the
   * service into no group.
   */
  write(group = true): void {
    for (const [host, directory] of this.#directories) {
      for (const action of actions) {
        const file = join(directory, group ? GROUP_FOLDER : '', SERVICE, action);
        const body = `case "\${KOI_GROUP-}" in ${group ? `${GROUP}*` : "''"}) ;; *) code=1 ;; esac`;
        writeLoggedScript({ file, log: this.logFile, host, service: 'site', action, body });
      }
    }
  }

  rename(): void {
    for (const directory of this.#directories.values())
      renameSync(join(directory, GROUP_FOLDER), join(directory, `${RENAMED}.group`));
  }

  remove(): void {
    for (const directory of this.#directories.values()) {
      for (const folder of [GROUP_FOLDER, `${RENAMED}.group`, SERVICE]) {
        rmSync(join(directory, folder), { recursive: true, force: true });
      }
    }
  }

  log(): readonly LogLine[] {
    return readPromotionLog(readFileSync(this.logFile, 'utf8'));
  }
}
