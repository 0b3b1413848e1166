// `koi-setup volume-step REQUEST`: one question or step about a DRBD volume on this host.
import { messageOf } from '@koi/lib/base/caught-error';
import type { Config } from '@koi/lib/config/config';
import { objectionByConfig } from '@koi/lib/services/files-rules';
import { Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import { outlastTerminal, type Run } from '@koi/lib/terminal/terminal';
import { type VolumeFacts, VolumeRequest } from '../hosts/volume-request.ts';
import { installTools, moduleVersion, toolFacts } from './drbd-tools.ts';
import { directoryFacts, isPresent, prepareMountPoint } from './mount-point.ts';
import { examine, fillFirst, formatFirst, labelStandby } from './volume-creation.ts';
import { removeNote } from './volume-note.ts';
import { judgeStandbyDevice, keptPathOf, requireModule, requireMovable } from './volume-rules.ts';

function keptNotice(directory: string): string | undefined {
  const kept = keptPathOf(directory);
  return isPresent(kept) ? `the original files stay in ${kept} until you remove them` : undefined;
}

/** Carries out the request. Returns the text to print for the caller, or undefined if there is none. */
async function serve(request: VolumeRequest, config: Config): Promise<string | undefined> {
  if (request.kind === 'install') return void (await installTools());
  const { directory } = request;
  const objection = objectionByConfig(directory, config);
  if (objection !== undefined) throw refused(`${directory} ${objection}`);
  switch (request.kind) {
    case 'inspect':
      return JSON.stringify({
        ...(await toolFacts()),
        ...examine(request),
        directory: directoryFacts(directory),
      } satisfies VolumeFacts);
    case 'check':
      requireModule(moduleVersion());
      judgeStandbyDevice(examine(request), request, request.bytes);
      return void requireMovable(directoryFacts(directory), directory);
    case 'label':
      return void (await labelStandby(request, request.bytes));
    case 'mount-point':
      prepareMountPoint(directory);
      return keptNotice(directory);
    case 'format':
      return void (await formatFirst(request));
    case 'fill':
      await fillFirst(request);
      return keptNotice(directory);
    case 'finish':
      return void (await removeNote(request));
  }
}

/** Runs the hidden command `volume-step`: carries out one JSON request on this host, and prints its answer. */
export const run: Run = async (session, [json = '']) => {
  const request = parseMessage(VolumeRequest, json, 'the request', misused);
  // The application is stopped during the copy, so a closed terminal must not make it start over.
  outlastTerminal();
  const answer = await serve(request, await readConfig(session)).catch((error) => {
    // An error of a disk is not a bug of koi.
    throw error instanceof Failure ? error : refused(messageOf(error));
  });
  if (answer !== undefined) session.terminal.out(`${answer}\n`);
};
