// Stores what this host has begun to do to a device, so that an interrupted command can continue.
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { flushFileSystemsNow, syncPath } from '@koi/lib/base/files';
import { replaceFile } from '@koi/lib/base/replace-file';
import { parseMessage } from '@koi/lib/terminal/json-message';
import { type Place, type Volume, VolumeNote } from '../hosts/volume-request.ts';

const NOTES = '/var/lib/koi-drbd/unfinished';

function fileOf({ device }: Place): string {
  return `${NOTES}/${encodeURIComponent(device)}.json`;
}

/** Returns the note about the device, unless it was written for another directory. */
export function readNote(place: Place): VolumeNote | undefined {
  const file = fileOf(place);
  if (!existsSync(file)) return undefined;
  const note = parseMessage(VolumeNote, readFileSync(file, 'utf8'), file);
  return note.directory === place.directory ? note : undefined;
}

export async function writeNote(subject: Volume, stage: VolumeNote['stage']): Promise<void> {
  const { volume, directory } = subject;
  const isNew = mkdirSync(NOTES, { recursive: true, mode: 0o700 }) !== undefined;
  if (isNew) flushFileSystemsNow(NOTES);
  await replaceFile(fileOf(subject), `${JSON.stringify({ volume, directory, stage })}\n`, {
    mode: 0o600,
  });
}

export async function removeNote(subject: Volume): Promise<void> {
  if (readNote(subject)?.volume !== subject.volume) return;
  rmSync(fileOf(subject));
  await syncPath(NOTES);
}
