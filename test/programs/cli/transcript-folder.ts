// Reads the transcripts in this directory, compares them with koi-admin's real output, and can rewrite them.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseTranscript, writeTranscript } from './transcript.ts';
import { play } from './transcript-play.ts';

const FOLDER = fileURLToPath(new URL('.', import.meta.url));

/** The names of the transcripts, without the file extension. */
export function transcriptNames(): readonly string[] {
  return readdirSync(FOLDER)
    .filter((file) => file.endsWith('.txt'))
    .map((file) => file.replace(/\.txt$/, ''))
    .toSorted();
}

/** The text of a file, and the same with the real output. */
export interface Review {
  readonly expected: string;
  readonly actual: string;
}

/** Runs a transcript, and rewrites a changed one if `rewrite` is set. */
export async function review(name: string, rewrite: boolean): Promise<Review> {
  const file = `${FOLDER}${name}.txt`;
  const expected = readFileSync(file, 'utf8');
  const steps = parseTranscript(expected);
  const actual = writeTranscript(steps, await play(steps));
  if (rewrite && actual !== expected) writeFileSync(file, actual);
  return { expected, actual };
}

/** All command lines in the transcripts. */
export function commandsGiven(): readonly string[] {
  return transcriptNames().flatMap((name) =>
    parseTranscript(readFileSync(`${FOLDER}${name}.txt`, 'utf8')).flatMap((step) =>
      step.kind === 'exchange' ? [step.command] : [],
    ),
  );
}
