// Measures the silence of a resident agent, without the time in which it waits for a CPU or for its pages. On a
// strained host a new agent would be no faster, and its start would add to the strain.
import type { Duration } from '@koi/lib/base/time';
import type { ProcessWork } from '../process/living-process.ts';

export class AgentSilence {
  readonly #readWork: () => ProcessWork | undefined;
  #cpuTime: Duration | undefined;
  #length: Duration = 0;

  constructor(readWork: () => ProcessWork | undefined) {
    this.#readWork = readWork;
  }

  /** Counts an interval without an answer. Returns the length of the silence. */
  add(interval: Duration): Duration {
    const [before, work] = [this.#cpuTime, this.#readWork()];
    this.#cpuTime = work?.cpuTime;
    this.#length +=
      work?.isBusy && before !== undefined ? Math.min(interval, work.cpuTime - before) : interval;
    return this.#length;
  }

  end(): void {
    this.#length = 0;
  }
}
