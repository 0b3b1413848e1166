// Mutants of the rules by which no slow application holds up the way down, and none is left running (M4, F3, F6, F8).
import { editorOf, type Mutant } from './mutant.ts';

const byHand = editorOf('services/runner/src/core/service/start-by-hand.ts');
const containment = editorOf('services/runner/src/core/service/containment.ts');
const failedDatabase = editorOf('services/runner/src/core/service/failed-database.ts');
const permission = editorOf('services/runner/src/core/service/permission.ts');
const service = editorOf('services/runner/src/core/service/service.ts');

export const TAKEDOWN_MUTANTS: readonly Mutant[] = [
  {
    name: 'a late stop waits for a slow application',
    rule: 'M4',
    edits: [permission("haste === 'overdue' || ", '')],
    story: 'a-mount-waits-for-no-slow-application',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'an address waits for a slow application',
    rule: 'F6',
    edits: [permission(' || service.skipsOrder', '')],
    story: 'an-address-waits-for-no-slow-application',
    promise: {
      mustHold: '"r-b: demotes address" comes within 50 ms of "the lease of epoch 1 ended"',
    },
  },
  {
    name: 'a failover waits for a slow application',
    rule: 'F8',
    edits: [failedDatabase('this.deadline = now + time', 'this.deadline = NEVER')],
    story: 'a-crashed-database-waits-for-no-slow-application',
    promise: { mustHold: '"r-b: released epoch 1" comes 1.5 s to 2 s after "r-b: s1 has failed"' },
  },
  {
    name: 'only a status shows a start by hand',
    rule: 'F3',
    edits: [byHand('= isDownOnMaster(service)', '= false')],
    story: 'a-start-by-hand-ends-with-the-lease',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'the record lacks a possible start by hand',
    rule: 'F3',
    edits: [service('{ mayRunByHand: true }', '{}')],
    story: 'the-deadman-ends-a-start-by-hand',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'the next koi-runner forgets a start by hand',
    rule: 'F3',
    edits: [
      byHand('if (service.mayRunByHand) return true;', ''),
      byHand("service.isOptional && restarts.failure !== ''", 'false'),
    ],
    story: 'a-start-by-hand-outlasts-koi-runner',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a start by hand is expected only in the pause after a failure',
    rule: 'F3',
    edits: [byHand("service.isOptional && restarts.failure !== ''", 'false')],
    story: 'a-start-by-hand-before-the-next-promotion',
    promise: 'priorities are honoured',
  },
  {
    name: 'a service that is back as a standby still counts as started by hand',
    rule: 'F3',
    edits: [byHand('service.isOptional && ', '')],
    story: 'a-restarted-standby-is-master-for-a-moment',
    promise: 'priorities are honoured',
  },
  {
    name: 'a service stays down after a start by hand',
    rule: 'F3',
    edits: [containment(" || state === 'failing' || state === 'failed'", '')],
    story: 'a-service-returns-after-a-start-by-hand',
    promise: { mustHold: 'all is well at the end' },
  },
];
