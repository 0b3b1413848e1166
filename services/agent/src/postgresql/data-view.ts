// Reads the state of a PostgreSQL data directory, in the form that the rules use.

import { existsSync } from 'node:fs';
import { whyUnmounted } from '../io/data-directory.ts';
import { readMark } from '../io/mark-file.ts';
import type { PostgresData } from './core/situation.ts';
import { readControl } from './server/control-data.ts';
import { readHold } from './server/hold-file.ts';
import type { Instance } from './server/instance.ts';
import { identityOf } from './server/origin-file.ts';
import { hasData, hasDatabases } from './server/places.ts';
import type { ServerStatus } from './server/questions.ts';
import { forkOf } from './server/wal-end.ts';
import { timelineOnDisk } from './server/wal-files.ts';

/** With one of these files a server starts with a recovery, whatever it was before. */
const RECOVERY_FILES = ['standby.signal', 'recovery.signal', 'backup_label'];

/**
 * Describes the data directory for a snapshot: koi's mark, the database's identity, its timeline, and where its WAL
 * ends after a clean shutdown. Uses the server's status if it has answered, and otherwise pg_control.
 */
export async function dataOf(
  instance: Instance,
  serverStatus: ServerStatus | undefined,
  isDown: boolean,
): Promise<PostgresData> {
  const { data, invocation, places } = instance;
  const mark = readMark(data, invocation.host === invocation.firstHost);
  const isThere = hasData(data);
  // A job changes the files meanwhile.
  const isReadable = isThere && instance.repair.state === undefined;
  const control = serverStatus === undefined && isReadable ? await readControl(places) : undefined;
  const history = serverStatus?.timeline ?? (control && timelineOnDisk(data, control));
  const recovers = () => RECOVERY_FILES.some((name) => existsSync(instance.inData(name)));
  const wereWritable =
    serverStatus === undefined
      ? control?.wasPrimary === true && !recovers()
      : !serverStatus.isStandby;
  const mayMatter =
    history !== undefined &&
    (mark.role === 'by-hand' || (wereWritable && history !== mark.history));
  const mayBeAbsent = !isThere && instance.repair.state === undefined;
  return {
    hold: readHold(data),
    directory: data,
    mark,
    isThere,
    absence: mayBeAbsent ? (places.doubt ?? (await whyUnmounted(data))) : undefined,
    identity: identityOf(data, serverStatus?.identity ?? control?.identity),
    hasDatabases: mark.state === 'none' && hasDatabases(data),
    wereWritable,
    history,
    fork: mayMatter ? forkOf(instance, history) : undefined,
    end: isDown && control?.isShutDown ? control.checkpoint : undefined,
    consistentAt: control?.minimum,
  };
}
