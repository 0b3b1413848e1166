// F4: finds the restarts in place of one runner's services, for the timeline.
import type { FailureReport, Report } from '@koi/lib/protocol/report';
import { CHANGE } from '../facts/rule-names.ts';
import type { EventNote } from './timeline-writer.ts';

/** Whether a failure has led to a restart of its service, and not to the failure of the host. */
export function isRestartedAfter({ service }: FailureReport, { state, services }: Report): boolean {
  const { restarts = 0, contained = false } = services.find(({ name }) => name === service) ?? {};
  return restarts > 0 && (contained || state !== 'failed');
}

export class RestartWatch {
  readonly #runner: string;
  #before: Report['services'] = [];

  constructor(runner: string) {
    this.#runner = runner;
  }

  /**
   * Returns events for the restarts that come without a new failure in the report. A runner does not list a repeated
   * failure for ever.
   */
  update({ services }: Report, fresh: readonly FailureReport[]): readonly EventNote[] {
    const before = this.#before;
    this.#before = services;
    return services.flatMap(({ name, restarts }) => {
      if (restarts === undefined || fresh.some(({ service }) => service === name)) return [];
      if (restarts <= (before.find((one) => one.name === name)?.restarts ?? restarts)) return [];
      const text = `${name} on ${this.#runner}: failed again in the same way (restart ${restarts})`;
      return { subject: this.#runner, rule: CHANGE.serviceRestarted, text };
    });
  }
}
