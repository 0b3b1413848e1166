// Tests for which measured times a runner reports that a lost lease would reset its host. demoteGrace is 1 s.
import test from 'ava';
import type { ServiceDefinition } from '../facts/service-definition.ts';
import { definition, Trial } from '../runner-core.fixture.ts';

const DISK = definition('disk', 10);
const WEB = definition('web', 20);

const settings = {
  agent: '/usr/share/koi/agents/command',
  shared: ['start', 'promote', 'demote', 'stop', 'status'],
  variables: {},
} as const;
const PROGRAM: ServiceDefinition = {
  ...WEB,
  place: { kind: 'directory', directory: '/etc/koi/services/web', settings },
};

type Demotes = readonly (readonly [ServiceDefinition, number])[];

/** Lets a master step down. Each demote ends so long after the one before it. */
function afterSwitchover(demotes: Demotes, trial = Trial.master(...demotes.map(([one]) => one))) {
  const { epoch = 0 } = trial.report ?? {};
  trial.promote(epoch, 60_000);
  trial.assign({ target: 'standby', release: epoch });
  for (const [{ name }, took] of demotes) {
    trial.pass(took);
    trial.end(name);
  }
  trial.finish();
  trial.pass(1_000);
  return trial;
}

const CASES: readonly (readonly [string, Demotes, object | undefined])[] = [
  ['a quick script', [[WEB, 600]], undefined],
  ['a slow script', [[WEB, 1_500]], { service: 'web', demotion: 1_500, neededGrace: 3_000 }],
  [
    'two scripts in a row',
    [
      [WEB, 400],
      [DISK, 400],
    ],
    { service: 'disk', demotion: 800, neededGrace: 1_500 },
  ],
  [
    'two scripts side by side',
    [
      [definition('web', 10), 400],
      [DISK, 100],
    ],
    undefined,
  ],
  ['a slow program, which a kill ends', [[PROGRAM, 5_000]], undefined],
  [
    'a quick unmount below that program',
    [
      [PROGRAM, 5_000],
      [DISK, 100],
    ],
    undefined,
  ],
  [
    'a slow unmount below it',
    [
      [PROGRAM, 5_000],
      [DISK, 500],
    ],
    { service: 'disk', demotion: 5_500, neededGrace: 3_000 },
  ],
  [
    'a database, which hurries after a lost lease',
    [[{ ...WEB, inSuspension: 'frozen' }, 5_000]],
    undefined,
  ],
];

for (const [title, demotes, expected] of CASES) {
  test(`W1: the report of a slow takedown for ${title}`, (t) => {
    t.deepEqual(afterSwitchover(demotes).report?.slowTakedown, expected);
  });
}

test('W1: a slow demote is remembered across a restart, until a quick one follows', (t) => {
  const trial = afterSwitchover([[WEB, 1_500]]);
  trial.restart();
  trial.finish();
  trial.pass(1_000);
  t.is(trial.report?.slowTakedown?.service, 'web');
  trial.promote(2);
  trial.finish();
  t.is(afterSwitchover([[WEB, 100]], trial).report?.slowTakedown, undefined);
});

test('W1: a slow demote does no harm if the stop after a kill has been seen to be quick', (t) => {
  const trial = Trial.master(WEB);
  trial.pass(1_600 + 710);
  trial.endAs('web', { kind: 'signalled', signal: 'SIGKILL' });
  trial.feed({ kind: 'killed', service: 'web', reach: 'cgroups' });
  trial.pass(50);
  trial.end('web');
  trial.pass(1_000);
  t.like(trial.report, { promoted: false, slowTakedown: undefined });
});
