// The hidden command with which a host takes its steps of `rebuild-standby`. The agent's program does the work.
import { lstatSync, writeFileSync } from 'node:fs';
import { GuardedPath } from '@koi/lib/config/guarded-path';
import { RebuildAnswer, type RebuildRequest, RebuildStep } from '@koi/lib/services/standby-rebuild';
import { refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { installedServices, passwordOf } from '../configuration/copied-services.ts';
import { requireNoUpgrade } from '../leaving/database-release.ts';
import { askProgram } from '../own-host/agent-program.ts';

/** Matches the text of the mark next to PostgreSQL's data. */
const MARK = /^(first|good|astray|rewound|outdated|broken)\n/;

/**
 * Marks PostgreSQL's data as broken where only root may write, such as next to the mount point /pgdata. The database's
 * user has chosen the path, so it must be a mark already, in a directory that no other user can change (A1).
 */
function markAsRoot(path: string): void {
  using place = new GuardedPath(path);
  const isFile = lstatSync(place.pinned, { throwIfNoEntry: false })?.isFile() === true;
  const isGuarded = path.endsWith('.koi') && place.shared === undefined && isFile;
  if (!isGuarded || !MARK.test(place.read().bytes.toString()))
    throw refused(
      `koi will not write ${path} as root, because it is not koi's mark, or another user can change its directory`,
      "let the database's user write to that directory, and run the same command again",
    );
  // A mark that a power cut has left empty counts as broken, too.
  writeFileSync(place.pinned, 'broken\n', { flush: true });
}

async function answerTo(session: CommandRun, text: string): Promise<RebuildAnswer | string[]> {
  const asked = parseMessage(RebuildStep, text, 'the request');
  if (asked.step === 'list') {
    const services = await installedServices(session);
    return services.filter(({ agent }) => agent !== 'pgbouncer').map(({ name }) => name);
  }
  const [service] = await installedServices(session, asked.service);
  if (service === undefined) throw refused(`this host has no database named ${asked.service}`);
  if (asked.step === 'inspect' || asked.step === 'discard') requireNoUpgrade(service);
  const { cluster, name } = await readConfig(session);
  const record = `/run/koi-${cluster}-${name}-${service.name}`;
  const password = asked.step === 'measure' ? passwordOf(service) : '';
  const request: RebuildRequest = { ...asked, service, password, record };
  const { markForRoot, ...answer } = await askProgram('rebuild', request, RebuildAnswer);
  if (asked.step === 'discard' && markForRoot !== undefined) markAsRoot(markForRoot);
  const { delayedReplicas } = service.settings;
  return { ...answer, isDelayed: Array.isArray(delayedReplicas) && delayedReplicas.includes(name) };
}

/** Runs `rebuild-standby-step`, and prints its answer as JSON. */
export const run: Run = async (session, [text = '']) =>
  void session.terminal.out(`${JSON.stringify(await answerTo(session, text))}\n`);
