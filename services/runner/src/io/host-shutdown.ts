// Tells a shutdown of the whole host from a stop of koi-runner alone. Both arrive as SIGTERM.
import { execFile } from 'node:child_process';
import type { Duration } from '@koi/lib/base/time';
import { SCRIPT_PATH } from '@koi/lib/config/script-check';

const ANSWER_MAX: Duration = 5_000;

/** Resolves to whether systemd is shutting the host down. False on a host without systemd, or if it does not answer. */
export function isHostShuttingDown(): Promise<boolean> {
  const options = { env: { PATH: SCRIPT_PATH }, timeout: ANSWER_MAX };
  return new Promise((resolve) => {
    // The command fails for every state but `running`, so only its output counts.
    execFile('systemctl', ['is-system-running'], options, (_, state) =>
      resolve(state.trim() === 'stopping'),
    );
  });
}
