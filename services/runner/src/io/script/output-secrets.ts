// K1: hides the credentials of a service's checks in what its scripts and programs print. A web server logs each
// request with its query, and its last line becomes part of a failure.
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import { hiderOf, secretsOfChecks } from '@koi/lib/services/check-secrets';
import type { FolderEntry } from '@koi/lib/services/service-place';
import type { ScriptEvent } from '../../core/facts/input.ts';

export class OutputSecrets {
  /** Credentials from earlier settings are kept, because a program may still print them. */
  readonly #credentials = new Set<string>();
  #hide = hiderOf([]);

  /**
   * Adds these services' credentials. They are hidden in every service's output, since a check may pass through a
   * proxy.
   */
  place(entries: readonly Pick<FolderEntry, 'status'>[]): void {
    const known = this.#credentials.size;
    for (const { status } of entries)
      for (const one of secretsOfChecks(status).credentials) this.#credentials.add(one);
    if (this.#credentials.size > known) this.#hide = hiderOf([...this.#credentials]);
  }

  /** Returns a log that hides the credentials in the output of scripts, which has the level `info`. */
  inLog(log: SentenceLog): SentenceLog {
    return { ...log, info: (text, fields) => log.info(this.#hide(text), fields) };
  }

  /** Returns an event without the credentials in the script's last lines and in the texts of its checks. */
  inEvent(event: ScriptEvent): ScriptEvent {
    if (event.kind !== 'script-ended' || this.#credentials.size === 0) return event;
    const { output, health } = event.reported ?? {};
    const checks = health?.checks.map((check) => ({ ...check, text: this.#hide(check.text) }));
    const reported = {
      ...event.reported,
      ...(output && { output: this.#hide(output) }),
      ...(health && checks && { health: { ...health, checks } }),
    };
    return { ...event, reported };
  }
}
