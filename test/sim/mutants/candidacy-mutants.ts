// Mutants that break the way to a claim: which elector stands, to which one others defer, and which term is claimed
// (P4 to P6).
import { editorOf, type Mutant } from './mutant.ts';

const CORE = 'services/elector/src/core';

const leadership = editorOf(`${CORE}/leadership/leadership.ts`);
const candidacy = editorOf(`${CORE}/leadership/candidacy.ts`);
const period = editorOf(`${CORE}/leadership/claim-period.ts`);
const writes = editorOf(`${CORE}/leadership/durable-writes.ts`);
const conversation = editorOf(`${CORE}/conversation.ts`);
const selection = editorOf(`${CORE}/mastership/master-selection.ts`);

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
        'new ClaimPeriod(now + CLAIM_HEARTBEATS',
        'new ClaimPeriod(now + 1_000 * CLAIM_HEARTBEATS',
      ),
    ],
    story: 'a-claim-has-an-end',
    promise: { mustHold: 'e-b leads at the end' },
  },
  {
    name: 'an elector does not say that it is writing its grant',
    rule: 'P6',
    edits: [conversation('!isSent && voter.disk.works(now)', 'false')],
    story: 'a-claim-waits-for-a-slow-granter',
    promise: { mustHold: 'e-b leads at the end' },
  },
  {
    name: 'a claimant does not wait for its own disk',
    rule: 'P6',
    edits: [period("own === 'stuck' ||", "own !== 'durable' ||")],
    story: 'a-claim-waits-for-its-own-disk',
    promise: { mustHold: 'e-b leads at the end' },
  },
  {
    name: 'a claimant with a slow disk never gives way',
    rule: 'P6',
    edits: [leadership('claim.givesWay &&', 'false &&')],
    story: 'a-claim-has-an-end',
    promise: { mustHold: 'e-b leads at the end' },
  },
  {
    name: 'a claimant with a slow disk always gives way',
    rule: 'P6',
    edits: [leadership('this.#gaveWayAfter = voter.lastLedTerm;', '')],
    story: 'a-slow-claimant-gives-way-once',
    promise: { mustHold: 'e-a leads at the end' },
  },
  {
    name: 'a claim waits for ever for a disk that hangs',
    rule: 'P6',
    edits: [
      writes('WRITE_HANGS_AFTER: Duration = 10_000', 'WRITE_HANGS_AFTER: Duration = Infinity'),
    ],
    story: 'a-claim-does-not-wait-for-a-hung-disk',
    promise: { mustHold: 'e-d leads at the end' },
  },
  {
    name: 'a very slow disk always counts as hung',
    rule: 'P6',
    edits: [writes('2 * this.#lastTook', '0')],
    story: 'a-claim-waits-for-a-very-slow-disk',
    promise: { mustHold: 'somebody leads at the end' },
  },
  {
    name: 'probes do not wait longer after a late reply',
    rule: 'P5',
    edits: [candidacy('LATE_HEARTBEATS = 2;', 'LATE_HEARTBEATS = 0;')],
    story: 'slow-hosts-elect-a-leader',
    promise: { mustHold: 'e-a leads at the end' },
  },
  {
    name: 'the wait for runners at a first start begins before the first commit',
    rule: 'C2',
    edits: [
      selection(
        'this.#startedAt = Math.min(this.#startedAt, now);',
        'this.#startedAt = this.#dependencies.startedAt;',
      ),
    ],
    story: 'a-slow-first-start-waits-for-all-runners',
    promise: { mustHold: 'r-b is never promoted' },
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
