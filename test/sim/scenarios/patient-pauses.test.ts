// Tests with generated stories what `virtual` and `patient` promise: on slow hosts, one after another pauses for up to
// 5 s, whether or not its clock counts that, and neither master nor leader changes. KOI_STORIES sets their number.
import { longestToleratedPause, PRESETS, type PresetName } from '@koi/lib/config/timing-rules';
import test from 'ava';
import { Random } from '../simulation/random.ts';
import { play } from './scenario-play.ts';
import { parseScenario } from './scenario-text.ts';

const STORIES = Number(process.env['KOI_STORIES'] ?? 12);

const PAUSES = 8;
const PAUSE_MAX = longestToleratedPause(PRESETS.patient);

/** As in the manual. Streams may need 2 s to open again, and then both leases are renewed in turn. */
const GAP_MIN = 5_000;

const SERVICES = ['', 'commits=available status=1s', 'commits=available mysql status=1s'];

function pauseOf(random: Random, host: string): readonly string[] {
  const [stop, wake] = random.chance(0.5) ? ['freeze', 'thaw'] : ['pause', 'resume'];
  return [
    `cut ${host} from all`,
    `${stop} ${host}`,
    `run ${random.oneOf(PAUSE_MAX, random.whole(1, PAUSE_MAX))} ms`,
    'mend all',
    `${wake} ${host}`,
    `run ${GAP_MIN + random.oneOf(0, random.whole(0, 3_000))} ms`,
  ];
}

function storyOf(seed: number, times: PresetName): string {
  const random = new Random(seed, 'patient pauses');
  const letters = [...'abcde'.slice(0, random.oneOf(2, 3, 3, 5))];
  // The elector on host-a leads, unless another clock is faster.
  const master = random.oneOf('a', 'b');
  const cluster = [
    `cluster electors=${letters.length} runners=${letters.length} times=${times} seed=${seed}`,
    `runner-priorities=${letters.map((letter) => (letter === master ? 2 : 1))}`,
    `rates=${letters.map(() => random.oneOf(0.99, 1, 1.01))}`,
    // P11: a master that no client asks for renews its lease less often.
    ...(seed % 4 === 0 ? [] : ['unasked']),
    SERVICES[seed % SERVICES.length],
  ];
  const lines = [
    cluster.join(' ').trim(),
    'skip until somebody is master within 30 s',
    `order promote r-${master}`,
    'run 10 s',
    `skip until r-${master} is master`,
    // Overload delays each message and each write.
    ...letters.flatMap((letter) => [
      `far host-${letter} ${random.whole(0, 40)} ms`,
      `slow disk e-${letter} ${random.whole(2, 1_000)} ms`,
    ]),
    ...Array.from({ length: PAUSES }, () =>
      pauseOf(random, `host-${random.oneOf('a', master, ...letters)}`),
    ).flat(),
    'run 12 s',
  ];
  const promises = `r-${master} is never disturbed; at most 1 terms`;
  return `must hold: ${promises}\n# Seed ${seed}.\n\n${lines.join('\n')}\n----\n`;
}

function faultsOf(story: string): string {
  const { faults } = play(parseScenario('generated', story));
  return faults.map(({ text }) => text).join('\n');
}

for (const times of ['virtual', 'patient'] as const)
  test(`${times}: pauses of up to 5 s change neither the master nor the leader`, (t) => {
    t.timeout(60_000 + STORIES * 5_000);
    for (let seed = 1; seed <= STORIES; seed += 1) {
      const story = storyOf(seed, times);
      t.is(faultsOf(story), '', story);
    }
  });

test('the default times do not hold these pauses', (t) => {
  t.regex(faultsOf(storyOf(3, 'default')), /never disturbed|at most one promoted runner/);
});
