// Writes into a service's directory KOI_TELL, as the functions of koi-service.sh do.
import { appendFileSync, existsSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import { STATE_FILE_MODE } from '@koi/lib/daemon/state-directory';
import { uptime } from '@koi/lib/loop/uptime';
import type { ScriptReport } from '../../core/facts/input.ts';
import { readText, writeText } from '../process/text-file.ts';
import { formatReportTexts } from './report-texts.ts';

/** In this directory, a service creates a file with its name to ask for its status script. koi-runner removes it. */
export const ASK = 'ask';

const OWN = { mode: STATE_FILE_MODE };

/**
 * Writes a report to the files in a service's directory KOI_TELL. Health and replication are appended to what the
 * running script has reported there; each other part replaces its file.
 */
export function writeReportFiles(directory: string, report: ScriptReport): void {
  const { health, replication, ...others } = formatReportTexts(report);
  // A koi-runner that does not create this file would never empty it.
  const healthFile = join(directory, 'health');
  if (health !== undefined && existsSync(healthFile)) appendFileSync(healthFile, health);
  if (replication !== undefined) appendFileSync(join(directory, 'replication'), replication, OWN);
  for (const [name, text] of Object.entries(others))
    if (text !== undefined) writeText(join(directory, name), text);
}

/**
 * Writes how much data a service has to its directory KOI_TELL. Unlike the other reports, this one stays for the next
 * scripts.
 */
export function writeDataFile(directory: string, data: string): void {
  const file = join(directory, 'data');
  if (readText(file) !== data) writeText(file, data);
}

/**
 * Asks koi-runner to extend the running script's time limit until `time` from now, by a file in the service's directory
 * KOI_TELL.
 */
export function requestMoreTime(directory: string, time: Duration): void {
  writeText(join(directory, 'until'), String(Math.ceil(uptime() + time)));
}

/**
 * Asks koi-runner to run a service's status script, by creating a request file. `directory` is the service's KOI_TELL.
 */
export function askForStatus(directory: string): void {
  writeFileSync(join(dirname(directory), ASK, basename(directory)), '', OWN);
}
