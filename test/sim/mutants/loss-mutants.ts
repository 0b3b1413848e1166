// Mutants of the orders that accept a loss or forget a service: each risks more than it has to.
import { editorOf, type Mutant } from './mutant.ts';

const survivor = editorOf('services/elector/src/core/choice/best-survivor.ts');
const forgetting = editorOf('services/elector/src/core/choice/forgotten-service.ts');

const promise = 'no confirmed commit is lost';

export const LOSS_MUTANTS: readonly Mutant[] = [
  {
    name: 'after an accepted loss a host with less data is chosen',
    rule: 'D11',
    edits: [survivor('toSorted(compareServiceData).at(-1)', 'toSorted(compareServiceData).at(0)')],
    story: 'the-leader-chooses-the-best-survivor',
    promise,
  },
  {
    name: 'a host that restarts counts as lost',
    rule: 'D11',
    edits: [survivor('silence >= ABSENT_AFTER', 'silence >= 0')],
    story: 'a-loss-waits-for-a-host-that-restarts',
    promise: { mustHold: 'r-e is master at the end' },
  },
  {
    name: 'a loss is accepted before each host has told its data',
    rule: 'D11',
    edits: [survivor('?? awaitUnreportedData(known) ', '')],
    story: 'a-loss-waits-for-a-server-that-starts',
    promise,
  },
  {
    name: 'a stopped host outside the set is left out',
    rule: 'D11',
    edits: [
      survivor(
        'if (charter.stopped.includes(name)) {',
        'if (charter.stopped.includes(name)) {\nif (!members.includes(name)) continue;',
      ),
    ],
    story: 'a-loss-is-refused-for-a-stopped-replica',
    promise,
  },
  {
    name: 'the data of a host that cannot be master are given up',
    rule: 'D11',
    edits: [
      survivor(
        'let left = survivors(input).filter(',
        'let left = survivors(input).filter((one) => !rejectionAfterLoss(one, input)).filter(',
      ),
    ],
    story: 'a-loss-is-refused-for-a-stopped-host',
    promise,
    cover: {
      argument: 'A stopped host is refused earlier, since it may have more than it has reported.',
      edits: [
        survivor(
          'if (charter.stopped.includes(name)) {',
          'if (charter.stopped.includes(name)) continue;\nif (!name) {',
        ),
      ],
    },
  },
  {
    name: 'a service is forgotten while a host is silent',
    rule: 'D12',
    edits: [
      forgetting(
        'const entry = roster.get(runner);',
        'const entry = roster.get(runner);\nif (!roster.heard(roster.get(runner), now)) continue;',
      ),
    ],
    story: 'a-service-is-not-forgotten-while-a-host-is-silent',
    promise: { mustHold: 'r-d is never promoted' },
  },
];
