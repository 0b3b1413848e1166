// A step or a job that decides by a table of its own logs the rule, as the loop does for the rules of an action.
import type { Task } from './database.ts';

/** Logs the name of a rule and the move that it has decided on. */
export function logRule(task: Pick<Task, 'say'>, rule: string, move: string): void {
  task.say(`rule ${rule} decided: ${move}`);
}
