// A table of the hosts' notes, and the command that continues the work.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { HandBackNote } from '@koi/lib/services/hand-back';
import type { Stage } from '@koi/lib/services/major-upgrade';
import test from 'ava';
import { type HostNotes, unfinishedCommands } from './unfinished-commands.ts';

type Notes = Partial<HostNotes>;

function hostsWith(a: Notes, b: Notes): readonly HostNotes[] {
  const none = {
    unfinished: '',
    rebootDue: '',
    differs: [],
    isUnwatched: false,
    configs: [],
    services: [],
    upgrade: undefined,
  };
  return [
    { ...none, name: 'a', ...a },
    { ...none, name: 'b', ...b },
  ];
}

function leaving(stage: HandBackNote['stage'], isInstalled = false): Notes {
  const handover = {
    service: 'db',
    primary: 'a',
    address: '',
    epoch: 1,
    hosts: [],
    keepsStandbys: true,
  };
  return { services: [{ name: 'db', agent: 'redis', isInstalled, note: { stage, handover } }] };
}

function upgrading(stage: Stage): Notes {
  const layout = { data: '/d', configuration: '/c', rules: '/r', bin: '/b', version: 15 };
  const move = { old: layout, next: layout, oldSettings: {}, nextSettings: {} };
  const hosts = { primary: 'a', wayBack: '', inSync: [], moves: { a: move, b: move } };
  return { upgrade: { number: 1, stage, version: 18, service: 'db', ...hosts } };
}

const HAND_BACK = 'hand-back db --keep-standbys';
const UPGRADE = 'upgrade-postgresql 18';

const ROWS: readonly (readonly [string, Notes, Notes, command?: string, down?: string[]])[] = [
  ['a change of the hosts', {}, { unfinished: 'koi-setup remove-host c\nc' }, 'remove-host c'],
  ['a hand-back that has only prepared', leaving('noted', true), {}, HAND_BACK],
  ['a withdrawn service', leaving('noted'), leaving('noted'), HAND_BACK, ['db']],
  ['a hand-back before its last steps', leaving('released'), leaving('released'), HAND_BACK],
  ['a complete hand-back', leaving('closed'), leaving('released')],
  ['an upgrade that lacks a host', upgrading('upgraded'), upgrading('open'), UPGRADE],
  ['an upgrade with old data', upgrading('upgraded'), upgrading('upgraded'), `${UPGRADE} --finish`],
  ['a way back', upgrading('gone-back'), upgrading('returning'), `${UPGRADE} --go-back`],
  ['a finished upgrade', upgrading('finished'), upgrading('finished')],
  ['a reboot', {}, { rebootDue: 'due' }, 'reboot'],
  ['a reboot that has not begun', { rebootDue: 'planned' }, {}],
  ['a copy of services', {}, { isUnwatched: true }, 'copy-services'],
  ['a copy of a configuration', { configs: ['db'] }, { configs: ['db'] }, 'copy-config db'],
];

for (const [title, a, b, expected, down = []] of ROWS) {
  test(`unfinished after ${title}: ${expected ?? 'nothing'}`, (t) => {
    t.deepEqual(
      unfinishedCommands(hostsWith(a, b), undefined).map((one) => [one.command, one.mayBeDown]),
      expected === undefined ? [] : [[`koi-setup ${expected}`, down]],
    );
  });
}

test('a service that a host lacks points to add-service, unless that is meant', (t) => {
  const runners = [
    { name: 'a', state: RunnerState.MASTER, services: [{ name: 'db' }] },
    { name: 'b', state: RunnerState.STANDBY },
  ];
  const find = (a: Notes, b: Notes) =>
    unfinishedCommands(hostsWith(a, b), create(ClusterSchema, { runners }));
  t.regex(find({}, {})[0]?.text ?? '', /^db is missing on b: run `koi-setup add-service`/);
  t.deepEqual([...find({ differs: ['db'] }, {}), ...find({}, { differs: ['db'] })], []);
});

test('copy-config is not asked for after its service is gone', (t) => {
  t.deepEqual(unfinishedCommands(hostsWith({ configs: ['db'] }, {}), create(ClusterSchema)), []);
});
