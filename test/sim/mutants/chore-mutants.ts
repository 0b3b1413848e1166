// Mutants of the chore that confirms commits in the place of a standby.
import { agent, type Mutant } from './mutant.ts';

const chores = agent('mysql/core/chore-rules.ts');
const promise = 'no confirmed commit is lost';

export const CHORE_MUTANTS: readonly Mutant[] = [
  {
    name: 'commits are released although the standby lacks them',
    rule: 'D1',
    edits: [chores(' && hasAll(one)', '')],
    story: 'only-a-replica-has-the-waiting-commits',
    promise,
  },
  {
    name: 'commits are released for a host that is not in sync',
    rule: 'D1',
    edits: [chores('confirming.includes(one.host) && ', '')],
    story: 'only-a-replica-has-the-waiting-commits',
    promise,
  },
  {
    name: 'commits are released although the log has grown since the look',
    rule: 'D1',
    edits: [chores('logged === loggedAtDecision', 'true')],
    story: 'mysql-releases-waiting-commits',
    promise,
  },
];
