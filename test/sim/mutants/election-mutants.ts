// Mutants that break the leadership of electors: their list, terms, bindings, residue and the leader's lease (P1 to
// P3, P7 to P10), and the rate of messages (P11).
import { editorOf, type Mutant } from './mutant.ts';

const CORE = 'services/elector/src/core';

const voter = editorOf(`${CORE}/leadership/voter.ts`);
const lease = editorOf(`${CORE}/leadership/lease.ts`);
const leadership = editorOf(`${CORE}/leadership/leadership.ts`);
const lostMajority = editorOf(`${CORE}/leadership/lost-majority.ts`);

export const ELECTION_MUTANTS: readonly Mutant[] = [
  {
    name: 'an elector accepts any list, whatever its charter names',
    rule: 'P1',
    edits: [voter('return added + removed > LIST_DIFFERENCE_MAX;', 'return false;')],
    story: 'the-list-changes-by-two',
    promise: 'at most one valid leader lease',
  },
  {
    name: 'the survivors of a lost majority skip no epochs',
    rule: 'P12',
    edits: [lostMajority('newestEpoch(charter) + SKIPPED_EPOCHS,', 'newestEpoch(charter),')],
    story: 'a-lost-majority-comes-back',
    promise: 'epochs of different holders rise',
  },
  {
    name: 'electors that were given up ignore the charter that a survivor shows',
    rule: 'P12',
    edits: [voter('newestOf([this.charter, ...shown])?.electors;', 'this.charter?.electors;')],
    story: 'given-up-electors-boot-together',
    promise: 'at most one valid leader lease',
  },
  {
    name: 'a grant leaves before it is durable',
    rule: 'P2',
    edits: [voter(', this.#grantWrite, now, (then) => {', ', 0, now, (then) => {')],
    story: 'first-election',
    promise: 'durable before sent',
  },
  {
    name: 'a term is granted twice',
    rule: 'P2',
    edits: [
      voter(
        'return term === this.#record.grantedTerm && this.#record.grantedTo !== to;',
        'return false;',
      ),
      voter(
        'if (term > this.#record.grantedTerm ||',
        'if (term > this.#record.grantedTerm || to !== this.#record.grantedTo ||',
      ),
    ],
    story: 'a-term-is-granted-once',
    promise: 'what is committed is never lost',
  },
  {
    name: 'a term below the granted one is granted',
    rule: 'P2',
    edits: [
      voter('if (term < this.term) return true;', ''),
      voter('if (term > this.#record.grantedTerm ||', 'if (term !== this.#record.grantedTerm ||'),
    ],
    story: 'a-claim-of-a-lower-term',
    promise: 'what is committed is never lost',
  },
  {
    name: 'a grant binds only once it is durable',
    rule: 'P3',
    edits: [
      voter('    this.binding.bind(to, term, now);\n', ''),
      voter(
        'if (this.#record.grantedTerm === term && this.#record.grantedTo === to) onDurable(then);',
        'this.binding.bind(to, term, now);\n      onDurable(then);',
      ),
    ],
    story: 'a-disk-slower-than-two-claims',
    promise: 'at most one valid leader lease',
  },
  {
    name: 'a binding ignores the drift of the clocks',
    rule: 'P3',
    edits: [lease('this.#length = boundFor(times);', 'this.#length = times.leaderLease;')],
    story: 'a-binding-outlasts-a-slow-clock',
    promise: 'at most one valid leader lease',
  },
  {
    name: 'the drift is added as a time instead of a share',
    rule: 'P3',
    edits: [
      lease('this.#length = boundFor(times);', 'this.#length = times.leaderLease + times.drift;'),
    ],
    story: 'a-binding-outlasts-a-slow-clock',
    promise: 'at most one valid leader lease',
  },
  {
    name: 'a leader does not bind itself',
    rule: 'P3',
    edits: [
      voter(
        '    this.binding.bind(to, term, now);\n',
        '    if (to !== this.#options.name) this.binding.bind(to, term, now);\n',
      ),
    ],
    story: 'highest-returns',
    promise: 'at most one valid leader lease',
  },
  {
    name: 'an elector does not abstain after its start',
    rule: 'P3',
    edits: [
      voter(
        'return now < this.#abstainsUntil && towards !== this.#storedGrantee;',
        'return false;',
      ),
    ],
    story: 'a-granter-that-starts-abstains',
    promise: 'at most one valid leader lease',
  },
  {
    name: 'a grant carries no residue',
    rule: 'P3',
    edits: [
      voter(
        'return Math.max(this.binding.residue(term, now), this.#abstainsUntil - now, 0);',
        'return 0;',
      ),
    ],
    story: 'residue-of-a-resigned-term',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a resigned term leaves no residue',
    rule: 'P3',
    edits: [
      lease(
        'if (this.#held?.term === term) this.#held = undefined;',
        'if (this.#held?.term === term) this.#held = undefined;\n    this.#full.delete(term);',
      ),
    ],
    story: 'residue-of-a-resigned-term',
    promise: 'at most one promoted runner',
  },
  {
    name: "the residue leaves out the same elector's earlier terms",
    rule: 'P3',
    edits: [
      lease(
        '    this.#held = { to, term, until };\n',
        '    if (this.#held?.to === to) this.#full.delete(this.#held.term);\n    this.#held = { to, term, until };\n',
      ),
    ],
    story: 'residue-of-the-same-leader',
    promise: 'at most one promoted runner',
    cover: {
      argument:
        'The omitted residue covers leases that the new leader itself gave. Its own residue covers them too: ' +
        'its binding to itself in its earlier terms or, if it has restarted since, its abstention. Both end ' +
        'no earlier than the bindings of others to it. Kept so that the rule is the same for all grants.',
      edits: [
        leadership(
          'residue: Math.max(voter.residue(claim.term, now), ...residues),',
          'residue: Math.max(0, ...residues),',
        ),
      ],
    },
  },
  {
    name: 'the residue leaves out the abstention after a start',
    rule: 'P3',
    edits: [
      voter(
        'return Math.max(this.binding.residue(term, now), this.#abstainsUntil - now, 0);',
        'return this.binding.residue(term, now);',
      ),
    ],
    story: 'residue-of-a-granter-that-restarted',
    promise: 'at most one promoted runner',
  },
  {
    name: "a leader's lease counts from the arrival of the grant",
    rule: 'P7',
    edits: [
      leadership(
        '    claim.lease.grantedBy(from.name, grant.round);\n',
        '    claim.lease.sent(grant.round, now);\n    claim.lease.grantedBy(from.name, grant.round);\n',
      ),
    ],
    story: 'a-lease-counts-from-the-round',
    promise: 'no assignment without a majority',
  },
  {
    name: 'a leader continues after the end of its lease',
    rule: 'P7',
    edits: [
      leadership(
        'if (claim.leading && now >= claim.lease.end) {',
        'if (claim.leading && now < 0) {',
      ),
    ],
    story: 'leader-cut-from-all',
    promise: 'no assignment without a majority',
  },
  {
    name: 'a leader that hears no elector renews the bindings of the others',
    rule: 'P7',
    edits: [
      leadership(
        'if (this.#unheard && this.#claim?.leading',
        'if (now < 0 && this.#claim?.leading',
      ),
    ],
    story: 'leader-and-master-deaf',
    promise: { mustHold: 'the gap is at most 1400 ms' },
  },
  {
    name: 'a leader continues although an elector can no longer grant its term',
    rule: 'P7',
    edits: [
      leadership(
        "if (refusal.reason !== 'term' || refusal.term",
        "if (refusal.reason !== 'digest' || refusal.term",
      ),
    ],
    story: 'a-leader-that-one-cannot-follow',
    promise: { mustHold: 'e-a leads at the end' },
  },
  {
    name: 'a leader resigns after any refusal, not only one of its term',
    rule: 'P7',
    edits: [leadership("if (refusal.reason !== 'term' || refusal.term", 'if (refusal.term')],
    story: 'an-empty-disk-under-a-leader',
    promise: { mustHold: 'at most 1 term' },
  },
  {
    name: 'a leader ignores the terms that runners report',
    rule: 'P7',
    edits: [
      {
        file: `${CORE}/conversation.ts`,
        text: 'if (report.highestTerm > leadership.term) {',
        instead: 'if (report.highestTerm < 0) {',
      },
    ],
    story: 'all-terms-are-forgotten',
    promise: { mustHold: 'all is well at the end' },
  },
  {
    name: 'a resignation does not end the bindings to the leader',
    rule: 'P8',
    edits: [
      {
        file: `${CORE}/conversation.ts`,
        text: '    if (voter.binding.to(now) === peer.name) voter.binding.free(term);\n',
        instead: '    if (voter.binding.to(now) === undefined) voter.binding.free(term);\n',
      },
    ],
    story: 'a-resignation-frees-at-once',
    promise: { mustHold: 'nobody leads for at most 60 ms' },
  },
  {
    name: 'a higher-ranked elector asks for the leadership as soon as it hears a majority',
    rule: 'P9',
    edits: [
      {
        file: `${CORE}/leadership/preemption.ts`,
        text: 'export const PREEMPT_INTERVAL: Duration = 60_000;',
        instead: 'export const PREEMPT_INTERVAL: Duration = 0;',
      },
    ],
    story: 'preempt-unstable',
    promise: { mustHold: 'at most 2 terms' },
  },
  {
    name: 'an event loop that wakes late reads messages first',
    rule: 'P10',
    edits: [
      {
        file: 'lib/src/loop/loop.ts',
        text: `        catchUp(now);
        const input = queue.shift();
        if (input !== undefined) step(input, now);`,
        instead: `        const input = queue.shift();
        if (input !== undefined) step(input, now);
        catchUp(now);`,
      },
      {
        file: `${CORE}/elector.ts`,
        text: 'leadership.expire(now);\n    voter.disk.expire(now);\n    actByKind(this.#inputHandlers, input, now);',
        instead:
          'actByKind(this.#inputHandlers, input, now);\n    leadership.expire(now);\n    voter.disk.expire(now);',
      },
    ],
    story: 'a-leader-that-was-paused',
    promise: 'no assignment without a majority',
  },
  {
    name: 'an elector that does not lead needs every report',
    rule: 'P11',
    edits: [
      {
        file: `${CORE}/conversation.ts`,
        text: 'const fewer = leaderState() === undefined && peers.isLed(now) && !isAsked;',
        instead: 'const fewer = false;',
      },
    ],
    story: 'a-calm-cluster',
    promise: 'in calm messages keep their rate',
  },
  {
    name: 'all electors get each report for the leader',
    rule: 'P11',
    edits: [
      {
        file: 'services/runner/src/core/report/reporting.ts',
        text: 'this.#except = isForAll ? [] : this.#electors.wantingFewer;',
        instead: 'this.#except = [];',
      },
    ],
    story: 'a-calm-cluster',
    promise: 'in calm messages keep their rate',
  },
  {
    name: 'a leader needs only every fifth report of the master',
    rule: 'P11',
    edits: [
      {
        file: `${CORE}/mastership/assignments.ts`,
        text: 'const fewer = entry.name !== charter.master && this.#isCalm(now);',
        instead: 'const fewer = this.#isCalm(now);',
      },
    ],
    story: 'a-calm-cluster',
    promise: 'in calm messages keep their rate',
  },
  {
    name: 'a leader does not resign when its lease ends',
    rule: 'P7',
    edits: [
      leadership(
        "      this.#withdraw(claim, now);\n      this.#listener.end('its",
        "      this.#claim = undefined;\n      this.#listener.end('its",
      ),
    ],
    story: 'a-leader-wakes-as-its-lease-ends',
    promise: { mustHold: 'r-f is never disturbed' },
  },
];
