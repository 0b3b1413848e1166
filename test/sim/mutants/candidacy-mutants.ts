// Mutants that break the way to a claim: which elector stands, to which one others defer, and which term is claimed
// (P4 to P6).
import { editorOf, type Mutant } from './mutant.ts';

const CORE = 'services/elector/src/core';

const leadership = editorOf(`${CORE}/leadership/leadership.ts`);
const candidacy = editorOf(`${CORE}/leadership/candidacy.ts`);

/** P4 without its last condition: an elector that hears a majority stands even if it has no stream to ask anybody. */
const HEARD_IS_ENOUGH = candidacy(
  'this.#dependencies.peers.reachesMajority(now) &&',
  'this.#dependencies.peers.hearsMajority(now) &&',
);

export const CANDIDACY_MUTANTS: readonly Mutant[] = [
  {
    name: 'all electors stand at once, whatever their rank',
    rule: 'P4',
    edits: [
      candidacy('export const STAGGER_HEARTBEATS = 0.15;', 'export const STAGGER_HEARTBEATS = 0;'),
    ],
    story: 'five-electors-take-turns',
    promise: { mustHold: 'nobody leads for at most 1.2 s' },
  },
  {
    name: 'an elector that can ask nobody stands and answers',
    rule: 'P4',
    edits: [HEARD_IS_ENOUGH],
    story: 'a-high-elector-that-nobody-lets-in',
    promise: { mustHold: 'nobody leads for at most 150 ms' },
  },
  {
    name: 'an elector stands although its disk hangs',
    rule: 'P4',
    edits: [
      candidacy(
        'this.#dependencies.voter.disk.sound(now)',
        'this.#dependencies.voter.disk.problem.length >= 0',
      ),
    ],
    story: 'a-returning-elector-with-a-bad-disk',
    promise: { mustHold: 'nobody leads for at most 150 ms' },
  },
  {
    name: 'others always defer to an elector that answers but never claims',
    rule: 'P5',
    edits: [candidacy('this.#passedOver = this.#deferredTo;', 'this.#passedOver = new Set();')],
    story: 'a-high-elector-that-nobody-lets-in',
    promise: { mustHold: 'e-c leads at the end' },
    cover: {
      argument:
        'An elector that answers reaches a majority, is not bound and has a working disk (P4), so others reply to ' +
        'its probe, and it claims. If the claim fails, its disk has failed or it no longer reaches a majority, ' +
        'and it does not answer the next time. Kept because P4 depends on what an elector knows of itself, ' +
        'and this rule does not.',
      edits: [HEARD_IS_ENOUGH],
    },
  },
  {
    name: 'a claim without grants never ends',
    rule: 'P6',
    edits: [
      leadership(
        'return claim.startedAt + CLAIM_HEARTBEATS * this.#dependencies.options.times.heartbeat;',
        'return claim.startedAt + 1_000 * CLAIM_HEARTBEATS * this.#dependencies.options.times.heartbeat;',
      ),
    ],
    story: 'a-claim-has-an-end',
    promise: { mustHold: 'e-b leads at the end' },
  },
  {
    name: 'a claim uses the highest known term instead of the next one',
    rule: 'P6',
    edits: [
      leadership(
        'const term = this.#dependencies.voter.highestTerm + 1;',
        'const term = Math.max(1, this.#dependencies.voter.highestTerm);',
      ),
    ],
    story: 'a-leader-returns-with-a-new-term',
    promise: 'what is committed is never lost',
  },
  {
    name: 'a claimant leads before a majority has granted its term',
    rule: 'P6',
    edits: [
      leadership(
        'if (claim.grants.size + 1 < majority(options) || now >= claim.lease.end) return;',
        'if (claim.grants.size + 2 < majority(options)) return;',
      ),
    ],
    story: 'a-term-is-granted-once',
    promise: 'what is committed is never lost',
  },
];
