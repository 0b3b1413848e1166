// Mutants that only rare circumstances reveal: stopped clocks, slow networks, protocol times that changed between two
// starts, a single elector, and a promote script that never started (P3, P7, M1, M2, M6).
import { editorOf, type Mutant } from './mutant.ts';

const ELECTOR = 'services/elector/src/core';
const RUNNER = 'services/runner/src/core';

const voter = editorOf(`${ELECTOR}/leadership/voter.ts`);
const leaseLengths = editorOf(`${ELECTOR}/facts/lease-lengths.ts`);
const eligibility = editorOf(`${ELECTOR}/choice/eligibility.ts`);

export const RARITY_MUTANTS: readonly Mutant[] = [
  {
    name: 'a single elector counts its heartbeats from a rounded moment',
    rule: 'P7',
    edits: [
      {
        file: `${ELECTOR}/leadership/lease.ts`,
        text: 'some((at) => at > this.#decisive)',
        instead: 'some((at) => at > this.end - this.#length)',
      },
    ],
    story: 'a-lone-elector',
    promise: { mustHold: 'term 2 at the end' },
  },
  {
    name: 'after a start an elector ignores the protocol times of its earlier grants',
    rule: 'P3',
    edits: [voter('maxReach(this.#own, record.reach ?? this.#own)', 'this.#own')],
    story: 'other-times-one-by-one',
    promise: 'at most one valid leader lease',
  },
  {
    name: 'after a clock stood still every later report counts as late',
    rule: 'M1',
    edits: [leaseLengths('before.replied && report.unanswered === 0 ? since : behind', 'behind')],
    story: 'a-backup-whose-clocks-stood-still',
    promise: { mustHold: 'r-f is master at the end' },
  },
  {
    name: 'a runner is elected although it cannot get a lease',
    rule: 'M2',
    edits: [
      leaseLengths('before.replied && report.unanswered === 0 ? since : behind', 'behind'),
      eligibility(
        'isLeasable({ ...entry, report }, options.times, now)',
        'isLeasable({ ...entry, report }, options.times, now) || true',
      ),
    ],
    story: 'a-backup-whose-clocks-stood-still',
    promise: { mustHold: 'the gap is at most 2800 ms' },
  },
  {
    name: 'every late answer causes a further report',
    rule: 'M1',
    edits: [
      {
        file: `${RUNNER}/report/reporting.ts`,
        text: 'if (late && !this.#late)',
        instead: 'if (late)',
      },
    ],
    story: 'a-long-way-to-the-master',
    promise: { mustHold: 'r-f is master at the end' },
  },
  {
    name: 'a promote counts as successful although no process saw it start',
    rule: 'M6',
    edits: [
      {
        file: `${RUNNER}/service/unproven-state.ts`,
        text: "return before === 'promoted' && outcome === 'succeeded' ? UNSEEN_PROMOTE : undefined;",
        instead: 'return undefined;',
      },
    ],
    story: 'a-promote-that-never-began',
    promise: { mustHold: 'r-e is master at the end' },
  },
];
