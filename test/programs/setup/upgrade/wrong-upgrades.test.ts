// Shows that the invariants of upgrades in memory can fail: each plan here is a right one with one mistake.
import type { Upgrade } from '@koi/lib/services/major-upgrade';
import test from 'ava';
import { survey } from '../../../../services/setup/src/hosts/cluster-survey.ts';
import { takeSteps } from '../../../../services/setup/src/hosts/setup-steps.ts';
import {
  backSteps,
  convertSteps,
  finishSteps,
  openSteps,
  tendSteps,
} from '../../../../services/setup/src/upgrade/conversion-steps.ts';
import { furthestOf } from '../../../../services/setup/src/upgrade/upgrade-course.ts';
import { UpgradeHosts } from '../../../../services/setup/src/upgrade/upgrade-hosts.ts';
import { UpgradeInterpreter } from '../../../../services/setup/src/upgrade/upgrade-interpreter.ts';
import type { Step } from '../../../../services/setup/src/upgrade/upgrade-steps.ts';
import {
  interruptEverywhere,
  KILL,
  Moments,
  quietSession,
  type Story,
} from '../memory/interruptions.ts';
import { SERVICE } from './cluster-report.ts';
import { NEXT, OLD } from './database-host.ts';
import { moveFrom } from './host-steps.ts';
import {
  executorOf,
  finishing,
  goingBack,
  THREE_HOSTS,
  TIMEOUT,
  upgrading,
} from './upgrade-uses.ts';
import type { UpgradeWorld } from './upgrade-world.ts';

const BEGUN: Upgrade = {
  number: 1,
  stage: 'begun',
  version: NEXT,
  service: SERVICE,
  primary: 'a',
  wayBack: 'c',
  inSync: ['a', 'b', 'c'],
  moves: { a: moveFrom(OLD), b: moveFrom(OLD), c: moveFrom(OLD) },
};

type Use = 'upgrade' | 'go-back' | 'finish';

type Mistake = (steps: readonly Step[]) => readonly Step[];

/** Takes the steps of the command, without its checks and its recovery. */
async function takePlan(world: UpgradeWorld, use: Use, mistake: Mistake): Promise<void> {
  const [session, executor] = [quietSession(), executorOf(world)];
  const hosts = new UpgradeHosts(executor, await survey(session, executor, {}));
  const interpreter = new UpgradeInterpreter(hosts, executor.clock, () => 0);
  const take = (steps: readonly Step[]) =>
    takeSteps(session, interpreter, mistake(steps), { timeout: TIMEOUT });
  await hosts.refreshFacts();
  const stored = furthestOf(hosts.stored) ?? BEGUN;
  if (use === 'upgrade') {
    await take(convertSteps(stored, await hosts.group(SERVICE)));
    const converted = interpreter.conversion.withFindings(stored);
    await take([...openSteps(hosts, converted), ...tendSteps(hosts, converted)]);
  } else {
    await take((use === 'finish' ? finishSteps : backSteps)(hosts, stored));
  }
  await world.settle();
}

const STORIES = { upgrade: upgrading, 'go-back': goingBack, finish: finishing };

/** After a kill, people type the real command. */
async function findingsOf(use: Use, mistake: Mistake, changes: Partial<Story<UpgradeWorld>> = {}) {
  const { findings } = await interruptEverywhere({
    ...(await STORIES[use](THREE_HOSTS)),
    type: (world) => takePlan(world, use, mistake),
    faults: [KILL],
    ...changes,
  });
  return findings;
}

function without(kind: Step['kind']): Mistake {
  return (steps) => steps.filter((step) => step.kind !== kind);
}

function swapping(one: Step['kind'], other: Step['kind']): Mistake {
  return (steps) => {
    const stepOf = (kind: Step['kind']) => steps.find((step) => step.kind === kind);
    return steps.map(
      (step) => (step.kind === one ? stepOf(other) : step.kind === other && stepOf(one)) || step,
    );
  };
}

function changing<Kind extends Step['kind']>(
  kind: Kind,
  change: (step: Step & { kind: Kind }) => Step,
): Mistake {
  const isMeant = (step: Step): step is Step & { kind: Kind } => step.kind === kind;
  return (steps) => steps.map((step) => (isMeant(step) ? change(step) : step));
}

const tellsNoStandby = changing('note-open', (step) => ({ ...step, standbys: [] }));
const keepsOldStage = changing('open', (step) => ({ ...step, upgrade: BEGUN, unaware: [] }));

const WRONG: readonly (readonly [string, Use, Mistake, RegExp])[] = [
  ['converts before it stops the servers', 'upgrade', swapping('compare', 'convert'), /not those/],
  ['never ends manual mode', 'upgrade', without('serve'), /db has no primary/],
  [
    'starts the new version on the way back too',
    'upgrade',
    changing('open', (step) => ({ ...step, names: [...step.names, 'c'] })),
    /c is in sync/,
  ],
  [
    'starts the new version before the hosts store that',
    'upgrade',
    (steps) => without('require-version')(keepsOldStage(tellsNoStandby(steps))),
    /^the command is killed .* may have taken writes/,
  ],
  [
    'goes back without a demotion',
    'go-back',
    changing('undo', (step) => ({ ...step, demotes: false })),
    /there is no primary yet/,
  ],
  [
    'promotes the old version before it has its data',
    'go-back',
    swapping('undo', 'serve'),
    /15 takes no writes/,
  ],
  [
    'removes the old data of the way back first',
    'finish',
    swapping('bring-along', 'clean'),
    /koi does not use the new data yet/,
  ],
];

for (const [title, use, mistake, expected] of WRONG) {
  test(`a plan is caught that ${title}`, async (t) => {
    const findings = await findingsOf(use, mistake);
    t.regex(findings[0] ?? '', expected);
  });
}

test('going back is caught if nobody has asked for it', async (t) => {
  const { build } = await finishing(THREE_HOSTS);
  t.regex(
    `${await findingsOf('go-back', (steps) => steps, { build })}`,
    /both versions have taken writes/,
  );
});

/** The hosts' own checks keep wrong plans from these states. */
const DAMAGES: Readonly<Record<string, (world: UpgradeWorld) => void>> = {
  'two servers are writable'({ cluster }) {
    cluster.host('c').server = { version: OLD, isPrimary: true };
  },
  'the primary c lacks confirmed rows'({ cluster }) {
    cluster.host('a').stopServer();
    cluster.host('c').server = { version: OLD, isPrimary: true };
  },
  'no usable copy has all confirmed rows'({ cluster }) {
    for (const host of cluster.runners) {
      host.stopServer();
      host.next.mark = 'broken';
    }
  },
};

for (const [message, damage] of Object.entries(DAMAGES)) {
  test(`it is noticed if ${message}`, async (t) => {
    const world = (await finishing(THREE_HOSTS)).build(new Moments());
    world.requireSafety();
    damage(world);
    t.throws(() => world.requireSafety(), { message });
  });
}
