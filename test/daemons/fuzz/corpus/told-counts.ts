// Cases with impossibly high numbers. Each of them once crashed an elector, deposed a leader, or would have
// pushed a counter to its limit.
import { type CorpusStory, outsider, report, toAll } from './corpus-story.ts';

const MAX = BigInt(Number.MAX_SAFE_INTEGER);
const kill = (whom: 'leader' | 'master') => ({ do: 'kill' as const, whom });
const wait = (milliseconds: number) => ({ do: 'wait' as const, milliseconds });

/** A number that can be represented, but that no cluster reaches. */
const FAR = 2n ** 40n;

/** The fields of a runner's report, and reports with that number in them. */
const FAR_AHEAD = [
  ['highest_term', report({ highestTerm: FAR })],
  ['epoch', report({ epoch: FAR })],
  ['released', report({ released: FAR })],
  ['maintenance_change', report({ maintenanceChange: FAR })],
] as const;

export const TOLD_COUNTS: readonly CorpusStory[] = [
  ...FAR_AHEAD.map(
    ([field, bytes]): CorpusStory => ({
      name: `a runner is further ahead than any cluster comes to: ${field}`,
      speakers: outsider('evil'),
      harmless: true,
      steps: toAll(0, bytes),
      refused: new RegExp(
        `report.${field} is 1099511627776, but the highest that this elector knows is \\d+`,
      ),
    }),
  ),
  {
    name: 'a runner that holds nothing has heard higher terms: it unseats the leader once a minute',
    speakers: outsider('evil'),
    harmless: false,
    steps: toAll(0, report({ highestTerm: 20n }), report({ number: 2n, highestTerm: 21n })),
  },
  {
    name: 'a runner has heard the last term there is: the next leader can still claim one',
    speakers: outsider('evil'),
    harmless: false,
    steps: [...toAll(0, report({ highestTerm: MAX })), kill('leader'), wait(3_000)],
    refused: /report\.highest_term is 9007199254740991, which is too large for this daemon/,
  },
  {
    name: 'a runner holds the last epoch there is: the next master still gets one',
    speakers: outsider('evil'),
    harmless: false,
    steps: [...toAll(0, report({ epoch: MAX })), kill('master'), wait(8_000)],
    refused: /report\.epoch is 9007199254740991/,
  },
  {
    name: 'a runner has released the last epoch there is',
    speakers: outsider('evil'),
    harmless: false,
    steps: [...toAll(0, report({ released: MAX })), kill('master'), wait(8_000)],
    refused: /report\.released is 9007199254740991/,
  },
  {
    name: 'a runner has carried out the last change of maintenance there is',
    speakers: outsider('evil'),
    harmless: true,
    steps: toAll(0, report({ maintenanceChange: MAX })),
    refused: /report\.maintenance_change is 9007199254740991/,
  },
  {
    name: 'a runner tells ever newer changes of maintenance: the leader commits one of them',
    speakers: outsider('evil'),
    harmless: true,
    steps: Array.from({ length: 100 }, (_, index) => BigInt(index + 1)).flatMap((number) =>
      toAll(0, report({ number, maintenanceChange: 10n * number })),
    ),
  },
  {
    name: 'an elector that is not in the list has granted the last term there is',
    speakers: outsider('e-z'),
    harmless: false,
    steps: [
      ...toAll(0, new Uint8Array([8, ...new Array(7).fill(0xff), 0x0f])),
      kill('leader'),
      wait(3_000),
    ],
    refused: /^term is 9007199254740991, which is too large for this daemon/,
  },
];
