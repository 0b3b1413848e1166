// What both roles of the agent need of their host.
import type { Invocation } from '../core/facts/invocation.ts';
import type { Agent } from '../io/database.ts';
import type { LocalDirectory } from './local-directory.ts';
import type { MarkStore } from './mark-store.ts';

export interface HostFiles {
  readonly agent: Pick<Agent, 'log' | 'askStatus'>;
  /** That of koi-runner's last call. */
  readonly invocation: Invocation;
  readonly directories: readonly LocalDirectory[];
  readonly marks: MarkStore;
  readonly exclude: readonly string[];
  /** Where the mark is, and where displaced files go. */
  readonly stateDirectory: string;
  /** The directory in which rsync's daemon notes the names of owners. */
  readonly owners: string;
}
