// Thaws a mirrored volume that a backup has frozen with fsfreeze, if that may be holding up a failure's takedown. A
// process that waits for a frozen file system cannot even be killed, and the volume's own demotion comes after it.
import { execFile } from 'node:child_process';
import type { Clock, Duration } from '@koi/lib/base/time';
import { SCRIPT_PATH } from '@koi/lib/config/script-check';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import type { RunnerRecord } from '../core/facts/record.ts';
import { agentOf, settingsOf } from '../core/service/held-settings.ts';

/** A freeze for a snapshot is over within this time, and so is the stop of a service that it does not hold up. */
const THAW_AFTER: Duration = 3_000;

/** Resolves to whether the file system was frozen. The command fails if it was not, which is the usual case. */
function unfreeze(directory: string): Promise<boolean> {
  const options = { env: { PATH: SCRIPT_PATH } };
  return new Promise((resolve) => {
    execFile('fsfreeze', ['--unfreeze', directory], options, (error) => resolve(error === null));
  });
}

/** Returns the directories of the mounted volumes above which a service is going down because of a failure. */
function awaitedVolumes({ services }: RunnerRecord): readonly string[] {
  if (services.every(({ failure }) => failure === '')) return [];
  const stopping = services.filter(
    ({ promoted, state }) => promoted && state !== 'promoted' && state !== 'promoting',
  );
  return services.flatMap(({ definition, held, state }) => {
    const settings = held ?? settingsOf(definition);
    if (agentOf(settings) !== 'drbd' || state !== 'promoted') return [];
    const isAwaited = stopping.some(
      (one) => (one.definition.priority ?? Infinity) > (definition.priority ?? 0),
    );
    return (isAwaited && settings?.variables['KOI_SET_DIRECTORY']) || [];
  });
}

export class FrozenVolumes {
  readonly #clock: Clock;
  readonly #log: Pick<SentenceLog, 'warn'>;
  readonly #unfreeze: typeof unfreeze;
  /** For each awaited volume, the function that cancels its thaw. */
  readonly #planned = new Map<string, () => void>();

  constructor(clock: Clock, log: Pick<SentenceLog, 'warn'>, thaw = unfreeze) {
    this.#clock = clock;
    this.#log = log;
    this.#unfreeze = thaw;
  }

  /** Plans or cancels the thaws that the runner's newest record calls for. */
  noteRecord(record: RunnerRecord): void {
    const awaited = awaitedVolumes(record);
    for (const [directory, cancel] of this.#planned) {
      if (awaited.includes(directory)) continue;
      cancel();
      this.#planned.delete(directory);
    }
    for (const directory of awaited.filter((one) => !this.#planned.has(one))) {
      const cancel = this.#clock.at(
        this.#clock.now() + THAW_AFTER,
        () => void this.#thaw(directory),
      );
      this.#planned.set(directory, cancel);
    }
  }

  async #thaw(directory: string): Promise<void> {
    if (await this.#unfreeze(directory))
      this.#log.warn(`koi has thawed ${directory}, so that services can stop after a failure`);
  }
}
