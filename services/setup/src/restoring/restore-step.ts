// `koi-setup restore-files-step REQUEST`: one step of `restore-files` on this host.
import { spawnSync } from 'node:child_process';
import { messageOf } from '@koi/lib/base/caught-error';
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';
import { bytesOf } from '@koi/lib/base/raw-path';
import { Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import { parseMessage } from '@koi/lib/terminal/json-message';
import type { Run } from '@koi/lib/terminal/terminal';
import { type Arrival, clearWork, receiveParcel, withArrival } from './arriving-files.ts';
import { dismissEntries, dropReceived } from './aside-files.ts';
import { mergeParcel, offerReplacements } from './parcel-merge.ts';
import { listParcel, previewParcel } from './parcel-preview.ts';
import { type Parcel, type RestoreAnswer, RestoreRequest } from './restore-request.ts';
import { surveyShelves } from './shelf-survey.ts';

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
    throw refused(unmapped, "create the users and groups from that file's ACL on the master");
  return lines;
}

/** Runs cat, and returns its output. Node's own synchronous calls fail on a pipe that is not ready. */
function cat(file: string, input: Stream | Buffer, output: number | 'pipe'): string {
  const { status, stdout, stderr, error } = spawnSync('cat', [file], {
    ...(typeof input === 'object' && { input }),
    stdio: [typeof input === 'object' ? 'pipe' : input, output, 'pipe'],
    encoding: 'latin1',
    maxBuffer: Infinity,
  });
  if (error !== undefined) throw error;
  if (status !== 0) throw refused(stderr.trim() || 'cat was interrupted');
  return stdout ?? '';
}

/**
 * Carries out a request. `list`, `pack` and `receipt` write to the descriptor `output`, and `preview`, `receive` and
 * `drop` read that from `input`.
 */
export function takeStep(request: RestoreRequest, input = 0, output = 1): Partial<RestoreAnswer> {
  const { state } = request;
  switch (request.step) {
    case 'survey':
      return surveyShelves(state, request.directories, request.selection);
    case 'tidy':
      return { notes: request.directories.flatMap((one) => clearWork(state, one)) };
    case 'dismiss':
      dismissEntries(state, request.entries);
      return {};
    case 'list':
      cat('-', bytesOf(listParcel(state, request.parcel)), output);
      return {};
    case 'preview':
      return { notes: previewParcel(request.parcel, cat('-', input, 'pipe')) };
    case 'pack': {
      const { shelf, directory, times } = request.parcel;
      const words = ['--create', '--format=posix', '--sparse', '--no-unquote', '--'];
      const paths = times.map((time) => time + directory);
      return { notes: tar(`${state}/${shelf}`, [...words, ...paths], 'ignore', output) };
    }
    case 'drop':
      dropReceived(state, request.parcel, cat('-', input, 'pipe'));
      return {};
    default:
      return withArrival(request.parcel, request.id, (arrival) =>
        takeMasterStep(request.step, arrival, request.parcel, input, output),
      );
  }
}

function takeMasterStep(
  step: RestoreRequest['step'],
  arrival: Arrival,
  parcel: Parcel,
  input: number,
  output: number,
): Partial<RestoreAnswer> {
  if (step === 'receive') {
    const words = ['--extract', '--same-permissions', '--warning=no-timestamp'];
    const unpack = () => tar(arrival.stage, words, input, 'ignore');
    return { notes: receiveParcel(arrival, parcel, unpack) };
  }
  if (step === 'compare') return { notes: offerReplacements(arrival, parcel) };
  if (step === 'receipt') {
    cat(`${arrival.stage}.receipt`, 'ignore', output);
    return {};
  }
  return mergeParcel(arrival, parcel);
}

/** Runs the hidden command, and prints its answer as JSON. */
export const run: Run = async ({ terminal }, [text = '']) => {
  const request = parseMessage(RestoreRequest, text, 'the request', misused);
  try {
    const answer = takeStep(request);
    if (['list', 'pack', 'receipt'].includes(request.step))
      for (const note of answer.notes ?? []) terminal.err(`${note}\n`);
    else terminal.out(`${JSON.stringify(answer)}\n`);
  } catch (error) {
    throw error instanceof Failure ? error : refused(escapeControlCharacters(messageOf(error)));
  }
};
