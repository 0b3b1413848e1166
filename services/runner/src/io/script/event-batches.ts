// Passes all events of scripts from one turn of the event loop to the core at once. Each step of the core writes the
// record and may send a report, both with all services. So the busier koi-runner is, the fewer steps it takes.
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Input, ScriptEvent } from '../../core/facts/input.ts';
import type { ScriptRunnerOptions } from './script.ts';

/**
 * Returns the callbacks for a `ScriptRunner` that collect its events during one turn of the event loop, and pass them
 * to `feed` as a single input.
 */
export function inBatches(
  feed: (input: Input) => void,
): Required<Pick<ScriptRunnerOptions, 'tell' | 'whenRecorded'>> {
  const waiting: ScriptEvent[] = [];
  let fed = Promise.resolve();
  return {
    tell(event) {
      waiting.push(event);
      if (waiting.length > 1) return;
      fed = nextTurn().then(() => feed({ kind: 'script-events', events: waiting.splice(0) }));
    },
    whenRecorded: () => fed,
  };
}
