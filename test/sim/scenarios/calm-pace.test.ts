// Tests I8 at the calm pace of long leases (P11): whenever the leader dies, the master does not notice.
import { paceOf } from '@koi/lib/base/pace';
import { PRESETS, type PresetName } from '@koi/lib/config/timing-rules';
import test from 'ava';
import { play } from './scenario-play.ts';
import { parseScenario } from './scenario-text.ts';

/** So many moments between two calm renewals are tried, and as many before the next one. */
const MOMENTS = 8;

interface Death {
  readonly times: PresetName;
  readonly electors: number;
  /** The delay of each message of the other electors. With enough of it, a report overtakes their grants. */
  readonly distance: number;
  readonly after: number;
}

function storyOf({ times, electors, distance, after }: Death): string {
  const letters = [...'abcde'.slice(0, electors)];
  const lines = [
    `cluster electors=${electors} runners=2 runner-priorities=2,1 times=${times} unasked`,
    'skip until r-a is master within 30 s',
    'expect e-a leads',
    ...letters.slice(1).map((letter) => `far host-${letter} ${distance} ms`),
    `run ${5_000 + after} ms`,
    'crash e-a',
    'run 15 s',
  ];
  return `must hold: r-a is never disturbed\n# A leader's death.\n\n${lines.join('\n')}\n----\n`;
}

for (const [times, electors] of [
  ['virtual', 3],
  ['patient', 5],
] as const)
  test(`${times}: the master keeps its lease, whenever the leader dies`, (t) => {
    t.timeout(120_000);
    const step = paceOf(PRESETS[times]).calm / MOMENTS;
    for (const distance of [0, 15])
      for (let moment = 0; moment < 2 * MOMENTS; moment += 1) {
        const story = storyOf({ times, electors, distance, after: moment * step });
        const { faults } = play(parseScenario('generated', story));
        t.is(faults.map(({ text }) => text).join('\n'), '', story);
      }
  });
