// Mutants of the rule for a primary whose writes have stalled (D16).
import { editorOf, type Mutant } from './mutant.ts';

const keeper = editorOf('services/elector/src/core/mastership/in-sync-keeper.ts');
const assignments = editorOf('services/elector/src/core/mastership/assignments.ts');
const parts = editorOf('services/runner/src/core/runner-parts.ts');
const router = editorOf('services/runner/src/core/input-router.ts');

const IN_MAINTENANCE = 'a-mirror-loses-its-standby-in-maintenance';

export const STALL_MUTANTS: readonly Mutant[] = [
  {
    name: 'a primary may still write alone while a standby is proposed',
    rule: 'D16',
    edits: [parts('isAloneIn(set, this', 'isAloneIn({ ...set, next: [] }, this')],
    story: 'a-mirror-is-cut-off-as-the-standby-joins',
    promise: 'no confirmed commit is lost',
  },
  {
    name: 'a stalled primary may write alone before the electors have recorded that',
    rule: 'D16',
    edits: [
      router(
        'if (isStalled) this.#onStalled(service);',
        "if (isStalled) this.#parts.emit({ kind: 'alone', services: [service] });",
      ),
    ],
    story: 'a-stalled-mirror-is-cut-off',
    promise: 'no confirmed commit is lost',
  },
  {
    name: 'the leader ignores a stall in maintenance',
    rule: 'D16',
    edits: [keeper('if (!stalled ||', 'if (!stalled || charter.maintenance ||')],
    story: IN_MAINTENANCE,
    promise: { mustHold: 'the mirror of r-e confirms writes at the end' },
  },
  {
    name: 'a stalled primary gets the new set only with the answer to its next report',
    rule: 'D16',
    edits: [assignments('return !deepEqual(sent.inSync, charter.inSync);', 'return false;')],
    story: IN_MAINTENANCE,
    promise: {
      mustHold:
        '"r-e: its mirror may write alone" comes within 20 ms of "r-e: s1: writes are waiting"',
    },
  },
];
