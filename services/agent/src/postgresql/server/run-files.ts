// The files in which the agent remembers something until the host boots. A server that the scripts of 05514e2 have
// started reads its configuration from here, too, so the files keep the names and forms of that release.
import { BootFiles } from '../../io/boot-files.ts';

type RunFile =
  /** The server's directories, one in each line. The kill after a lost lease reads the first. */
  | 'places'
  /** The server's configuration file. It includes the host's own, and then the next three. */
  | 'postgresql.conf'
  | 'follow.conf'
  | 'confirmers.conf'
  | 'archive.conf'
  /** The same for the server that replays a restored backup. */
  | 'restoring.conf'
  /** The host's restore_command. Only postgres may read it. */
  | 'restore-command'
  /** The same for its recovery_end_command. */
  | 'end-command'
  /** The segments that this server must not take from the archive, one in each line. */
  | 'forks'
  /** The server's command line, and the host's own values of the mirrored settings at that time. */
  | 'settings'
  | 'fitted'
  /** koi has started the server, and has not stopped it. */
  | 'up'
  /** The standby needs WAL that its primary has removed, so it uses the archive. */
  | 'missing'
  /** A line for each copy since the server last followed, and why the last one did not help. */
  | 'copies'
  | 'vain'
  /** The slot that this standby used before koi. */
  | 'former-slot'
  /** The first segment that the primary may not have archived; and, after a failover, the segments that this leaves. */
  | 'unarchived'
  | 'inherited'
  /** A directory for the servers that run during a major upgrade. */
  | 'upgrade';

export class RunFiles extends BootFiles<RunFile> {
  /** The lines NAME=value of a file. */
  values(name: 'settings' | 'fitted'): ReadonlyMap<string, string> {
    const lines = [...this.read(name).matchAll(/^#?(\w+)=(.*)$/gm)];
    return new Map(lines.map(([, key = '', value = '']) => [key, value]));
  }
}
