// Checks a new service next to this host's services directory, and moves it in. The other services are not touched.
import { chmodSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { syncPath } from '@koi/lib/base/files';
import { groupOfFolder } from '@koi/lib/base/group-name';
import { replaceFile } from '@koi/lib/base/replace-file';
import type { AddingRequest, NewService } from '@koi/lib/services/adding-request';
import { objectionByOthers } from '@koi/lib/services/service-clashes';
import { readLoneService } from '@koi/lib/services/services-folder';
import { agentFoldersOf } from '@koi/lib/settings/agent-folders';
import { SERVICE_FILE } from '@koi/lib/settings/service-file';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { refused } from '@koi/lib/terminal/command-failure';
import { configFile } from '@koi/lib/terminal/config-choice';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import { claimDirectory, removeClaimed } from '../own-host/claimed-directory.ts';
import { tryProgram } from '../own-host/local-programs.ts';
import { secretsInText } from './check-privacy.ts';
import { hasPassword, makePassword } from './new-password.ts';

/**
 * Creates a directory and its parents with mode 755: koi-runner reads only what no other user can change, and a
 * database's user has to enter the directory.
 */
function makeDirectory(path: string): void {
  if (existsSync(path)) return;
  makeDirectory(dirname(path));
  mkdirSync(path);
  chmodSync(path, 0o755);
}

function stageOf(services: string): string {
  return `${services}.adding`;
}

/** Writes the service into a staging directory, calls `use`, and removes that directory. */
async function withStage(
  session: CommandRun,
  services: string,
  { path, text }: NewService,
  use: (stage: string) => Promise<void>,
): Promise<void> {
  const stage = stageOf(services);
  claimDirectory(session, stage);
  rmSync(stage, { recursive: true, force: true });
  makeDirectory(join(stage, path));
  try {
    const { credentials, values } = secretsInText(text);
    const mode = credentials.length + values.length > 0 ? 0o600 : 0o644;
    await replaceFile(join(stage, path, SERVICE_FILE), text, { mode });
    await use(stage);
  } finally {
    makeDirectory(stage);
    removeClaimed(stage);
  }
}

/**
 * Checks a staged copy of a new service on this host, by `koi-admin check-config` and, if needed, the agent's dry run.
 * Prints the findings, and throws if the service is refused. `services`: the services directory.
 */
export function checkService(
  session: CommandRun,
  services: string,
  request: AddingRequest & { kind: 'check' },
): Promise<void> {
  const { path, data } = request;
  const admin = (...words: readonly string[]) =>
    tryProgram(['koi-admin', ...words, '--config', configFile(session)]);
  const say = (text: string) => text !== '' && session.terminal.out(`${text}\n`);
  const missing = request.passwords.filter((file) => !hasPassword(file));
  // A temporary password replaces the missing ones. Next to the service's directory, the check would call it a stray
  // file.
  const standIn = join(stageOf(services), path, 'password');
  const text = missing.reduce((all, file) => all.replaceAll(file, standIn), request.text);
  return withStage(session, services, { path, text }, async (stage) => {
    if (missing.length > 0) await makePassword(standIn, request.agent);
    const settings = admin('check-config', '--services', stage);
    if (!settings.succeeded) throw refused(settings.errors);
    say(settings.errors);
    const entry = await readLoneService(join(stage, path), agentFoldersOf(services), []);
    const clash = entry && (await objectionByOthers(entry, services));
    if (clash !== undefined) throw refused(clash);
    // Applications and jobs have no data to check, but their dry run refuses what koi could not control.
    if (data === 'unasked' && !hasRole(request.agent, 'application', 'job')) return;
    const group = groupOfFolder(dirname(path));
    const trial = admin(
      'try',
      join(stage, path),
      '--dry-run',
      ...(group ? ['--group', group] : []),
    );
    if (!trial.succeeded && data !== 'shown') throw refused(`${trial.out}\n${trial.errors}`.trim());
    if (data === 'kept' && /^(copied|rewound):/m.test(trial.out)) {
      const remedy = 'to accept that, run `koi-admin maintenance on`, and then add the service';
      throw refused(`${trial.out}\nkoi would have to change the data on this host`, remedy);
    }
    if (data !== 'unasked') say(`${trial.out}\n${trial.errors}`.trim());
  });
}

/**
 * Atomically adds a new service to the services directory `services`, unless it is there. A new group appears together
 * with it, since an empty group would need a master.
 */
export function placeService(session: CommandRun, services: string, service: NewService) {
  const { path } = service;
  return withStage(session, services, service, async (stage) => {
    if (existsSync(join(services, path))) return;
    makeDirectory(services);
    const moved = existsSync(join(services, dirname(path))) ? path : dirname(path);
    await syncPath(join(stage, dirname(path)));
    renameSync(join(stage, moved), join(services, moved));
    await syncPath(dirname(join(services, moved)));
  });
}
