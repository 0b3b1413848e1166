// Mutants of the rules for a service whose stop has failed (L1 to L3).
import { editorOf, type Mutant } from './mutant.ts';

const failedStops = editorOf('services/runner/src/core/failed-stops.ts');
const kills = editorOf('services/runner/src/core/service/kill-transitions.ts');
const selection = editorOf('services/elector/src/core/mastership/master-selection.ts');
const switchover = editorOf('services/elector/src/core/mastership/leader-switchover.ts');

export const FAILED_STOP_MUTANTS: readonly Mutant[] = [
  {
    name: 'a kill ends every service',
    rule: 'L1',
    edits: [kills('if (isEndedBy(reach, service)) ', '')],
    story: 'a-busy-mount-is-cut-off',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'a failed host gives up its role before its reset',
    rule: 'L2',
    edits: [failedStops('} else if (options.hasFence) {', '} else if (!options.name) {')],
    story: 'a-busy-mount-fails',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a host without a lease does not wait for its reset',
    rule: 'L2',
    edits: [failedStops('this.#awaitReset(now);', 'this.#abandon();')],
    story: 'a-busy-mount-is-cut-off',
    promise: 'a lost lease is down within demoteGrace',
  },
  {
    name: 'a failed demotion fails the host at once',
    rule: 'L3',
    edits: [failedStops("failure.action !== 'demote'", "failure.action === 'demote'")],
    story: 'a-busy-mount-ends-a-switchover',
    promise: { mustHold: 'the watchdog of r-b never resets it' },
  },
  {
    name: 'a master that stays gets no new epoch',
    rule: 'L3',
    edits: [selection(' || this.#renewEpoch(now)', '')],
    story: 'a-busy-mount-ends-a-switchover',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'the master that stays counts as one without a lease',
    rule: 'L3',
    edits: [
      selection(
        'const inSync = setsAfterStay(',
        'this.#assumedLease.elected(epoch, now);\n    const inSync = setsAfterStay(',
      ),
    ],
    story: 'a-master-that-stays-loses-its-runner',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a stopped master never hears of a forced switchover',
    rule: 'L3',
    edits: [switchover('couldStay || forced', 'couldStay')],
    story: 'a-busy-mount-holds-up-a-stop',
    promise: { mustHold: 'r-a is master at the end' },
  },
];
