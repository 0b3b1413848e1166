// Takes one step of a major upgrade for koi-setup, as postgres. The request and the service's settings are in the
// environment. The answer is JSON on the standard output, except for `pack`, which writes the patch there.
import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import {
  type Upgrade,
  type UpgradeAnswer,
  UpgradeRequest,
  type UpgradeStep,
} from '@koi/lib/services/major-upgrade';
import { parseMessage } from '@koi/lib/terminal/json-message';
import { POSTGRESQL_SETTINGS } from '../../io/agent-settings.ts';
import { settingsOf } from '../../io/call-settings.ts';
import { RunFiles } from '../server/run-files.ts';
import { adoptConverted, checkConverted, userDataIn } from './adopt-converted.ts';
import { checkUpgrade } from './check-upgrade.ts';
import { convertData } from './convert-data.ts';
import { applyPatch } from './data-patch.ts';
import { freezePrimary, freezeStandby, holdOld } from './freeze-data.ts';
import { claimNext, createNext, emptyNext, syncHost } from './next-data.ts';
import { planMove, requireOwnPlaces } from './next-layout.ts';
import { previewRemoval } from './old-files.ts';
import {
  checkWayBack,
  cleanOld,
  keepOld,
  openNext,
  releaseOld,
  undoUpgrade,
} from './switch-data.ts';
import { tendUpgraded } from './tend-upgraded.ts';
import { CHECKPOINT_MAX, UpgradedHost } from './upgraded-host.ts';

type StepHandler = (
  host: UpgradedHost,
  upgrade: Upgrade,
  isPrimary: boolean,
) => Promise<UpgradeAnswer> | Promise<void>;

/**
 * Does the slow work before the clients have to wait: creates the new directories, makes a checkpoint, and syncs the
 * disks.
 */
async function prepare(host: UpgradedHost, _: Upgrade, isPrimary: boolean): Promise<void> {
  await claimNext(host);
  await createNext(host);
  if (!isPrimary) await emptyNext(host);
  await host.withServer(host.old, CHECKPOINT_MAX, (session) => session.run('checkpoint'));
  await syncHost(host);
}

const STEPS: Readonly<Record<UpgradeStep, StepHandler>> = {
  note: async () => {},
  prepare,
  hold: holdOld,
  stop: (host, upgrade, isPrimary) =>
    isPrimary ? freezePrimary(host) : freezeStandby(host, upgrade),
  convert: convertData,
  pack: (host) => pipeline(createReadStream(host.inWork('patch.tar')), process.stdout),
  link: applyPatch,
  open: openNext,
  keep: keepOld,
  tend: tendUpgraded,
  release: releaseOld,
  undo: undoUpgrade,
  clean: cleanOld,
};

/** Returns the settings of this host's other PostgreSQL services, by their names. */
function settingsOfOthers() {
  const given: Record<string, object> = JSON.parse(process.env['OTHER_SETTINGS'] ?? '{}');
  return new Map(
    Object.entries(given).map(([name, one]) => [name, settingsOf(POSTGRESQL_SETTINGS, one)]),
  );
}

async function answerOf(request: UpgradeRequest, run: RunFiles): Promise<Partial<UpgradeAnswer>> {
  const settings = settingsOf(
    POSTGRESQL_SETTINGS,
    JSON.parse(process.env['AGENT_SETTINGS'] ?? '{}'),
  );
  if ('upgrade' in request) {
    const { step, upgrade } = request;
    const name = process.env['KOI_NODE'] ?? '';
    const move = upgrade.moves[name];
    if (move === undefined) throw new Error(`${name} is not part of this upgrade`);
    const host = new UpgradedHost(move, settings, run);
    return (await STEPS[step](host, upgrade, name === upgrade.primary)) ?? {};
  }
  if ('move' in request) {
    const host = new UpgradedHost(request.move, settings, run);
    if (request.step === 'adopt') return await adoptConverted(host, request.identity);
    if (request.step === 'preview') return { removal: previewRemoval(host, request.end) };
    await checkWayBack(host, request.end);
    return {};
  }
  const move = await planMove(settings, request.version, request.programs);
  await requireOwnPlaces(move, settingsOfOthers());
  const host = new UpgradedHost(move, settings, run);
  if (request.step === 'check-converted') {
    if (request.isPrimary) await checkConverted(host);
    return { move, found: userDataIn(host) };
  }
  if (move.old === move.next) return { move };
  return { ...(await checkUpgrade(host, request.isPrimary)), move };
}

/**
 * Takes the upgrade step in the variable AGENT_REQUEST, and prints its answer as JSON. A failure goes to standard
 * error, with exit code 1. `directory` is the resident agent's run directory.
 */
export async function answerRequest(directory: string): Promise<void> {
  try {
    const text = process.env['AGENT_REQUEST'] ?? '';
    const request = parseMessage(UpgradeRequest, text, 'the request');
    const answer = await answerOf(request, new RunFiles(directory));
    if (request.step !== 'pack') process.stdout.write(`${JSON.stringify(answer)}\n`);
  } catch (error) {
    process.stderr.write(`${messageOf(error)}\n`);
    process.exitCode = 1;
  }
}
