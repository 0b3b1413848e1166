// A host with one real server from before koi, on which the steps of `add-service` are taken.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { keepOutput } from '@koi/lib/base/kept-logs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import type { AddingRequest } from '@koi/lib/services/adding-request';
import { type FoundServer, Inventory, type Written } from '@koi/lib/services/host-inventory';
import type { ExecutionContext } from 'ava';
import * as v from 'valibot';
import { DATABASE_KINDS } from '../../../../services/setup/src/adding/database-kinds.ts';
import { movingCommand } from '../../../../services/setup/src/adding/first-server.ts';
import { builtPrograms } from '../../../daemons/cluster/built-programs.ts';
import { DatabaseFiles } from '../configuration/database-files.ts';

export class SurveyedHost {
  readonly files: DatabaseFiles;
  /** The words before a command of the server's user. */
  readonly asOwner: readonly string[];
  readonly #t: ExecutionContext;
  readonly #agent: string;
  readonly #mounts: readonly string[];

  /** `places`: the machine's directories that this host has for itself. */
  constructor(t: ExecutionContext, agent: string, owner: string, places: readonly string[] = []) {
    this.#t = t;
    this.#agent = agent;
    this.asOwner = ['setpriv', `--reuid=${owner}`, `--regid=${owner}`, '--init-groups'];
    const kept = ['.', ...places].map((place) => [`${place}/.keep`, '']);
    this.files = new DatabaseFiles(t, owner, '').lay(Object.fromEntries(kept));
    this.#mounts = places.map((place) => `mount --bind ${this.files.pathOf(place)} ${place}`);
    // This host has no daemons, and those of the machine must not be asked.
    this.files.host.write('bin', { 'koi-admin': '#!/bin/sh\n' });
  }

  #inside(command: readonly string[]): readonly string[] {
    return ['--mount', 'sh', '-ec', [...this.#mounts, 'exec "$@"'].join('\n'), 'sh', ...command];
  }

  run(command: readonly string[], input = ''): string {
    const { folder, config } = this.files.host;
    const env = { PATH: `${folder}/bin:${process.env['PATH']}`, KOI_CONFIG: config };
    const options = { env, input, cwd: '/', stdio: 'pipe', timeout: 180_000 } as const;
    return execFileSync('unshare', this.#inside(command), options).toString();
  }

  /** Resolves with the function that stops the server. */
  async start(command: readonly string[], ready: RegExp): Promise<() => Promise<void>> {
    const server = spawn('unshare', this.#inside([...this.asOwner, ...command]), { cwd: '/' });
    keepOutput(this.#agent, server);
    const ended = once(server, 'exit');
    const stop = async () => void (server.kill() && (await ended));
    this.#t.teardown(stop);
    const log: string[] = [];
    for (const output of [server.stdout, server.stderr])
      output.on('data', (text) => log.push(`${text}`));
    await until(() => ready.test(log.join('')), { every: 50, explain: () => log.join('') });
    return stop;
  }

  step(request: AddingRequest, input = ''): string {
    return this.run(
      [process.execPath, builtPrograms.setup, 'add-service-step', JSON.stringify(request)],
      input,
    );
  }

  inventory(settings: Written, agent = this.#agent): Inventory {
    return v.parse(
      Inventory,
      JSON.parse(this.step({ kind: 'inventory', agent, settings, passwords: [] })),
    );
  }

  server(settings: Written): FoundServer {
    const { servers: [server] = [], obstacle } = this.inventory(settings);
    if (server === undefined) throw new Error(`koi finds no server: ${obstacle}`);
    return server;
  }

  /** Types the command that a refusal recommends for spare data. */
  moveAway(server: FoundServer): void {
    const kind = DATABASE_KINDS[this.#agent];
    if (kind === undefined) throw new Error(`${this.#agent} is no database`);
    this.run(['sh', '-c', movingCommand(server, kind)]);
  }
}
