// Tests P12 with generated stories: a majority goes on unheard, dies, is given up, and comes back at any moment. All
// checkers watch, so no two lead or are master at once, and no epoch comes twice. KOI_STORIES sets their number.
import test from 'ava';
import { Random } from '../simulation/random.ts';
import { play } from './scenario-play.ts';
import { parseScenario } from './scenario-text.ts';

const STORIES = Number(process.env['KOI_STORIES'] ?? 20);

function storyOf(seed: number): string {
  const random = new Random(seed, 'lost majority');
  const count = random.whole(2, 5);
  const letters = [...'abcde'.slice(0, count)]
    .map((letter) => ({ letter, place: random.next() }))
    .toSorted((a, b) => a.place - b.place)
    .map(({ letter }) => letter);
  const left = letters.slice(0, random.whole(1, Math.floor(count / 2)));
  const lost = letters.slice(left.length);
  const named = (kind: string, all: readonly string[]) =>
    all.map((letter) => `${kind}-${letter}`).join(' ');
  const pause = (most: number) => `run ${random.whole(1, most)} ms`;
  // They use terms and epochs of which the others never hear.
  const unheard = [
    ...left.flatMap((one) => lost.map((other) => `cut host-${one} host-${other}`)),
    ...lost.flatMap((letter) => [
      pause(5_000),
      `crash host-${letter}`,
      pause(500),
      `boot host-${letter}`,
    ]),
    pause(5_000),
  ];
  const lines = [
    `cluster electors=${count} runners=${count} seed=${seed}${random.chance(0.3) ? ' wire' : ''}`,
    'skip until all is well',
    pause(2_000),
    ...(random.chance(0.7) ? unheard : []),
    `crash ${named('host', lost)}`,
    'mend all',
    pause(3_000),
    `crash ${named('e', left)}`,
    `continue with ${named('e', left)}`,
    ...left.flatMap((letter) => [`start e-${letter}`, pause(300)]),
    ...(random.chance(0.7) ? ['run until somebody is master'] : []),
    ...lost.flatMap((letter) => [
      ...(random.chance(0.5) ? [pause(2_000)] : []),
      `boot host-${letter}`,
    ]),
    'run 15 s',
    'expect somebody is master',
    `crash ${named('e', left)}`,
    'run 10 s',
    'expect nobody leads',
    `start ${named('e', left)}`,
    'run 10 s',
  ];
  const promises = 'must hold: somebody leads at the end; somebody is master at the end';
  return `${promises}\n# Seed ${seed}.\n\n${lines.join('\n')}\n----\n`;
}

test('the electors that were given up neither lead nor disturb, whenever they come back', (t) => {
  t.timeout(60_000 + STORIES * 1_000);
  for (let seed = 1; seed <= STORIES; seed += 1) {
    const story = storyOf(seed);
    const { faults } = play(parseScenario('generated', story));
    t.is(faults.map(({ text }) => text).join('\n'), '', story);
  }
});
