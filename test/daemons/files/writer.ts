// The program that koi runs on the master during the accidents. It takes uploads, and overwrites documents.
//   writer.ts DIRECTORY FOLDER      FOLDER has the files of `deskIn`
import { randomInt } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Duration } from '@koi/lib/base/time';
import { Application, DOCUMENTS, deskIn, WAYS } from './application.ts';

const WRITES_EVERY: Duration = 150;

/** It ends by itself, even if nobody ends it. */
const LIFE_MAX: Duration = 3_600_000;

/** With more writes to each, none would rest long enough to be copied. */
const DOCUMENTS_PER_FOLDER = 6;

const [directory = '', folder = ''] = process.argv.slice(2);
const { journal, rest, resting } = deskIn(folder);
const application = new Application(directory, journal);
const startedAt = Date.now();
const sessions: string[] = [];

function upload(): void {
  const now = Date.now();
  application.write(`uploads/${Math.floor(now / 5_000)}/${now}-${randomInt(1_000)}`);
}

/** The next writer overwrites the shared documents, which hides their loss. It leaves this one's own alone. */
function overwrite(): void {
  const owner = randomInt(3) === 0 ? 'shared' : startedAt;
  const number = randomInt(DOCUMENTS_PER_FOLDER);
  application.write(`${DOCUMENTS}/${owner}/${number}`, undefined, WAYS[number % WAYS.length]);
}

/** A session lives for a second or two. */
function replaceSession(): void {
  const name = `sessions/${Date.now()}`;
  application.write(name);
  sessions.push(name);
  for (const old of sessions.splice(0, sessions.length - 3)) application.delete(old);
}

let isEnded = false;
process.on('SIGTERM', () => {
  isEnded = true;
});

while (!isEnded && performance.now() < LIFE_MAX) {
  if (existsSync(rest)) writeFileSync(resting, '');
  else {
    upload();
    overwrite();
    if (randomInt(3) === 0) replaceSession();
  }
  await sleep(WRITES_EVERY);
}
// A switchover has to copy even this one.
if (!existsSync(rest)) upload();
