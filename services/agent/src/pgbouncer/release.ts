// PgBouncer's part in a hand-back. Each database that has followed the primary gets that host in its line.
import type { ReleaseRequest } from '@koi/lib/services/server-release';
import { type Failure, refused } from '@koi/lib/terminal/command-failure';
import { PGBOUNCER_SETTINGS } from '../io/agent-settings.ts';
import { settingsOf } from '../io/call-settings.ts';
import type { ReleasedFiles } from '../release/released-files.ts';
import type { ReleasedServer, StepResult } from '../release/released-server.ts';
import { PoolerIni } from './core/ini.ts';
import { primaryAddress } from './core/primary-address.ts';
import { linesOf } from './files.ts';

/** Returns the refusal of a relative path, which would start in another directory under systemd. */
function relativePath(place: string): Failure {
  return refused(`${place} contains a relative path`, 'use an absolute path');
}

function readIni(main: string): PoolerIni {
  const lines = linesOf(main, (included, place) => {
    if (included.startsWith('/')) return included;
    throw relativePath(place);
  });
  const ini = new PoolerIni(lines);
  if (ini.relativePlace !== undefined) throw relativePath(ini.relativePlace);
  return ini;
}

export class PoolerRelease implements ReleasedServer {
  readonly #files: ReleasedFiles;
  readonly #main: string;
  readonly #host: string;
  /** The places of the lines that change, by their files. */
  readonly #changes: ReadonlyMap<string, readonly string[]>;

  constructor({ service, primary, address, epoch }: ReleaseRequest, files: ReleasedFiles) {
    const settings = settingsOf(PGBOUNCER_SETTINGS, service.settings);
    const ini = readIni(settings.configuration);
    const master = { name: primary, address, epoch };
    const host = primaryAddress({ master, masterPromoted: [settings.service] }, settings, ini);
    if (host === undefined)
      throw refused(`koi does not know the address of ${primary} yet`, 'try again in a moment');
    this.#files = files;
    this.#main = settings.configuration;
    this.#host = host;
    this.#changes = Map.groupBy(ini.followingPlaces, (place) => place.replace(/:\d+$/, ''));
  }

  async inspect(): Promise<StepResult> {
    for (const file of this.#changes.keys()) this.#files.announce(file);
    return { units: ['pgbouncer.service'], namedFile: this.#main };
  }

  async configure(): Promise<StepResult> {
    for (const [file, places] of this.#changes) {
      const point = (line: string, index: number) =>
        places.includes(`${file}:${index + 1}`)
          ? line.replace(/[ \t]*(\r?)$/, ` host=${this.#host}$1`)
          : line;
      await this.#files.edit(file, (text) => text.split('\n').map(point).join('\n'));
    }
    return {
      notes: [...this.#changes.keys()].map((file) => `added host= to the databases in ${file}`),
    };
  }
}
