// The part of Redis and Valkey in the recovery from an I/O error: the proof is a new append-only file, or a new dump.
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { namesDiskError, sinceLastStart } from '../core/rules/disk-errors.ts';
import { probeDisks } from '../io/disk-probe.ts';
import {
  FAULT_FILE,
  FLUSH_MAX,
  type LoggedError,
  type RecoveringServer,
} from '../io/disk-recovery.ts';
import { becomesTrue } from '../io/waiting.ts';
import { configurationIn, hasOwnLog, wantsAof } from './configuration.ts';
import { FILE_NAMES } from './core/disk-data.ts';
import { publicLogLine } from './core/public-texts.ts';
import type { RedisInstance } from './instance.ts';
import { withConnection } from './peers.ts';

/** A running server refuses writes while it cannot save, which the check `saves` reports. */
export function diskErrorIn(log: string): LoggedError | undefined {
  const text = sinceLastStart(log, /oO0OoO0OoO0Oo \w+ is starting/)
    .split('\n')
    .flatMap((line) => /^\d+:\w [\w :.]+ # (.*)/.exec(line)?.[1] ?? [])
    .map(publicLogLine)
    .findLast(namesDiskError);
  return text === undefined ? undefined : { text: text.replace(/\.( Exiting\.+)?$/, '') };
}

async function flush(instance: RedisInstance): Promise<void> {
  const { settings, endpoint, login } = instance;
  const { directory, get } = configurationIn(settings.configuration);
  // A rewrite puts its file together elsewhere, and appends to the log only when a client writes.
  const logs = join(directory, get('appenddirname') ?? FILE_NAMES.appenddirname);
  if (existsSync(logs)) await probeDisks([logs], `koi.probe.${settings.port}`);
  const target = { address: endpoint.address, login, limit: FLUSH_MAX };
  await withConnection(instance, target, async (connection) => {
    const { writesAof } = await connection.ask();
    await (writesAof ? connection.send('BGREWRITEAOF') : connection.send('BGSAVE'));
    const isOver = async () => {
      const { isSaving, isRewritingAof } = await connection.ask();
      return !isSaving && !isRewritingAof;
    };
    const waiting = { limit: FLUSH_MAX, every: 200, signal: new AbortController().signal };
    const isDone = await becomesTrue(isOver, waiting);
    const { hasRewriteFailed, hasSaveFailed } = await connection.ask();
    if (!isDone || (writesAof ? hasRewriteFailed : hasSaveFailed))
      throw new Error('the server cannot save its data');
  });
}

export function recoveringRedis(instance: RedisInstance): RecoveringServer {
  return {
    places() {
      const { settings } = instance;
      const configuration = configurationIn(settings.configuration);
      const { directory } = configuration;
      const log = resolve(directory, configuration.get('logfile') ?? '');
      // Several servers may share a directory.
      const note = `${FAULT_FILE}.${settings.port}`;
      return { data: directory, log: hasOwnLog(configuration) ? log : undefined, note };
    },
    errorIn: diskErrorIn,
    // Only a server with an append-only file exits because of an I/O error.
    hidesErrors: (log) => log === '' && wantsAof(configurationIn(instance.settings.configuration)),
    flush: () => flush(instance),
  };
}
