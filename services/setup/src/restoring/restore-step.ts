// `koi-setup restore-files-step REQUEST`: one step of `restore-files` on this host.
import { spawnSync } from 'node:child_process';
import { messageOf } from '@koi/lib/base/caught-error';
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';
import { Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { Run } from '@koi/lib/terminal/terminal';
import { clearWork, placeParcel, receiveParcel } from './arriving-files.ts';
import { discardParcel, keepStrays, listAside } from './aside-files.ts';
import { type RestoreAnswer, RestoreRequest } from './restore-request.ts';

/** R8. The attributes system.* are the ACLs again, with numbers in place of names. */
const PRESERVING = ['--acls', '--xattrs', '--xattrs-include=*', '--xattrs-exclude=system.*'];

const WARNINGS_MAX = 10;

type Stream = number | 'ignore';

/** Runs tar, and returns its first warnings. */
function tar(
  cwd: string,
  words: readonly string[],
  input: Stream,
  output: Stream,
): readonly string[] {
  const { status, stderr, error } = spawnSync(
    'nice',
    ['tar', '--file=-', ...PRESERVING, ...words],
    {
      cwd,
      env: { PATH: process.env['PATH'], LC_ALL: 'C' },
      stdio: [input, output, 'pipe'],
      encoding: 'utf8',
      maxBuffer: Infinity,
    },
  );
  if (error !== undefined) throw error;
  const lines = stderr.split('\n', WARNINGS_MAX).filter(Boolean);
  if (status !== 0) throw refused(lines.join('\n') || 'tar was interrupted');
  // tar only warns, and gives the file's group the rights of the ACL's mask.
  const [unmapped] = /^.*: Cannot acl_from_text.*/m.exec(stderr) ?? [];
  if (unmapped !== undefined)
    throw refused(unmapped, "add the users and groups in that file's ACL on the master");
  return lines;
}

/** Carries out a request. `pack` writes an archive to the descriptor `output`, and `receive` reads it from `input`. */
export function takeStep(request: RestoreRequest, input = 0, output = 1): Partial<RestoreAnswer> {
  const { state } = request;
  switch (request.step) {
    case 'list':
      return listAside(state, request.directories);
    case 'tidy': {
      const { directories } = request;
      return {
        notes: [
          ...directories.flatMap((one) => clearWork(state, one)),
          ...keepStrays(state, directories),
        ],
      };
    }
    case 'pack': {
      const { directory, times } = request.parcel;
      const words = [
        '--create',
        '--format=posix',
        '--sparse',
        '--no-unquote',
        '--',
        ...times.map((time) => time + directory),
      ];
      return { notes: tar(`${state}/aside`, words, 'ignore', output) };
    }
    case 'receive': {
      const words = ['--extract', '--same-permissions', '--warning=no-timestamp'];
      return {
        notes: receiveParcel(request.parcel, request.id, (stage) =>
          tar(stage, words, input, 'ignore'),
        ),
      };
    }
    case 'place':
      return { notes: placeParcel(state, request.parcel, request.id) };
    case 'discard':
      discardParcel(state, request.parcel);
      return {};
  }
}

/** Runs the hidden command, and prints its answer as JSON. */
export const run: Run = async ({ terminal }, [text = '']) => {
  const request = parseMessage(RestoreRequest, text, 'the request', misused);
  try {
    const answer = takeStep(request);
    if (request.step === 'pack') for (const note of answer.notes ?? []) terminal.err(`${note}\n`);
    else terminal.out(`${JSON.stringify(answer)}\n`);
  } catch (error) {
    throw error instanceof Failure ? error : refused(escapeControlCharacters(messageOf(error)));
  }
};
