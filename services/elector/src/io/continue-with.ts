// `koi-elector continue-with`: the part of `koi-setup continue-without` that changes this host's record (P12).
import { statSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { messageOf } from '@koi/lib/base/caught-error';
import { loadConfig } from '@koi/lib/config/config-file';
import { lockDirectory } from '@koi/lib/daemon/directory-lock';
import { recordForSurvivors } from '../core/leadership/lost-majority.ts';
import { readRecord, writeRecord } from './record-file.ts';

/**
 * Runs `koi-elector continue-with [--config FILE] NAME...`: rewrites the stopped elector's record so that only the
 * named electors remain. Exits with 0, or prints the error and exits with 1.
 */
export async function continueWith(args: readonly string[]): Promise<never> {
  try {
    const options = {
      config: { type: 'string', default: process.env['KOI_CONFIG'] || '/etc/koi/koi.yaml' },
    } as const;
    const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
    await changeRecord(values.config, positionals);
    process.exit(0);
  } catch (error) {
    process.stderr.write(`koi-elector: ${messageOf(error)}\n`);
    process.exit(1);
  }
}

async function changeRecord(file: string, survivors: readonly string[]): Promise<void> {
  const { name, electors, elector } = await loadConfig(file);
  const isListed = (one: string) => electors.some((listed) => listed.name === one);
  if (!survivors.includes(name) || !survivors.every(isListed)) {
    throw new Error(`list the remaining electors from ${file}, including ${name}`);
  }
  // Drop root, so that the elector's user still owns the record.
  const { uid, gid } = statSync(elector.stateDirectory);
  if (process.geteuid?.() === 0) {
    process.setgid?.(gid);
    process.setuid?.(uid);
  }
  const lock = await lockDirectory(elector.stateDirectory).catch((error) => {
    throw new Error(`stop koi-elector first: ${messageOf(error)}`);
  });
  try {
    const record = recordForSurvivors(
      survivors,
      await readRecord(elector.stateDirectory),
      Date.now(),
    );
    if (record === undefined)
      throw new Error(`${name} has no charter, so it must be treated as lost too`);
    await writeRecord(elector.stateDirectory, record);
  } finally {
    await lock.release();
  }
}
