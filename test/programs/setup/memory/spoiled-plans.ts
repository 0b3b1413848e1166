// Tests that the invariants of hosts in memory can fail: each plan here is spoiled on purpose, and must be found out.
import { PRESETS } from '@koi/lib/config/timing-rules';
import test from 'ava';
import { prepare as addHost } from '../../../../services/setup/src/commands/add-host.ts';
import { prepare as continueWithout } from '../../../../services/setup/src/commands/continue-without.ts';
import { prepare as copyServices } from '../../../../services/setup/src/commands/copy-services.ts';
import { prepare as reboot } from '../../../../services/setup/src/commands/reboot.ts';
import { prepare as removeHost } from '../../../../services/setup/src/commands/remove-host.ts';
import { prepare as setTimes } from '../../../../services/setup/src/commands/set-times.ts';
import type { Prepare } from '../../../../services/setup/src/hosts/host-interpreter.ts';
import type { Step } from '../../../../services/setup/src/hosts/host-work.ts';
import type { StepOptions } from '../../../../services/setup/src/hosts/setup-steps.ts';
import { nodeAt } from './file-actions.ts';
import {
  dataKept,
  oneAwayAtMost,
  requireMembers,
  requireTimes,
  servicesUntouched,
} from './host-invariants.ts';
import { KILL } from './interruptions.ts';
import { DATABASE, INVALID, LOCAL, putService } from './service-files.ts';
import { allowing, command, findingsOf, type HostStory, lose, settle } from './story-runner.ts';

type Spoil = (steps: readonly Step[]) => readonly Step[];

function spoiled<Options extends StepOptions>(
  prepare: Prepare<Options>,
  spoil: Spoil,
  args: readonly string[],
  options: NoInfer<Options>,
) {
  return command<Options>(async (...all) => spoil(await prepare(...all)), args, options);
}

function without(...kinds: readonly Step['kind'][]): Spoil {
  return (steps) => steps.filter(({ kind }) => !kinds.includes(kind));
}

function last(kind: Step['kind']): Spoil {
  return (steps) => steps.toSorted((a, b) => Number(a.kind === kind) - Number(b.kind === kind));
}

function finds(
  title: string,
  finding: RegExp,
  story: Pick<HostStory, 'type'> & Partial<HostStory>,
) {
  test(`a wrong plan is found: ${title}`, async (t) => {
    const three = { voters: 'abc', runners: 'abc', typedOn: 'b' };
    const findings = await findingsOf({ ...three, faults: [KILL], atEnd() {}, ...story });
    t.regex(findings.join('\n'), finding);
  });
}

function addingVoter(spoil: Spoil) {
  const type = spoiled(addHost, spoil, ['d'], { package: 'koi.deb', vote: true });
  return { blank: 'd', type };
}

finds('two electors join at once', /a,b,c and a,b,c,[de],[de] have disjoint majorities/, {
  ...addingVoter((steps) =>
    steps.map((step) =>
      step.kind === 'write-electors'
        ? { ...step, list: [...step.list, { ...nodeAt('e'), priority: 0 }] }
        : step,
    ),
  ),
  blank: 'de',
});

finds('the list changes outside maintenance', /no majority, and maintenance is off/, {
  ...addingVoter(without('maintenance')),
});

finds('maintenance starts before the note', /maintenance is on without a note/, {
  ...addingVoter(last('write-note')),
});

finds('a runner starts before its services are there', /on d, the database is missing/, {
  ...addingVoter(last('take-services')),
});

finds('runners keep the old list', /runners that run with the leader's list: d, and not abcd/, {
  ...addingVoter((steps) =>
    steps.filter((one) => one.kind !== 'restart' || one.daemon !== 'runner'),
  ),
  atEnd: (world) => requireMembers(world, 'abcd', 'abcd'),
});

finds('the CA is removed with its host', /no host has the whole CA/, {
  type: spoiled(removeHost, without('copy-authority'), ['a'], {}),
});

finds('the only host with the data is dropped', /no host of the cluster has the confirmed/, {
  before(world) {
    for (const name of 'bc') world.host(name).stop('runner');
    settle(world);
    lose(world, 'a');
  },
  type: spoiled(removeHost, without('await-unneeded'), ['a'], {}),
  always: [dataKept],
});

finds('services go live unchecked', /on b, a file of db is missing, empty or invalid/, {
  before: (world) => putService(world.host('b'), '/root/new', DATABASE, INVALID),
  type: spoiled(copyServices, last('check-services'), [], { from: '/root/new' }),
});

finds('a service goes live before its agent', /a file of the agent counter is missing/, {
  before(world) {
    putService(world.host('b'), '/root/new', LOCAL, 'new');
    putService(world.host('b'), '/root/agents', LOCAL, 'new');
  },
  type: spoiled(copyServices, last('take-agents'), [], { from: '/root/new' }),
});

finds('the master reboots without a switchover', /the master a was taken down/, {
  type: spoiled(reboot, without('promote', 'await-all-ready'), ['a'], {}),
});

finds('a host reboots before the last one is in sync', /b,c are away together/, {
  typedOn: 'a',
  type: spoiled(reboot, without('await-all-ready'), ['b', 'c'], {}),
  always: [oneAwayAtMost],
});

finds('the times change outside maintenance', /no majority, and maintenance is off/, {
  type: spoiled(setTimes, without('maintenance'), ['patient'], {}),
});

finds('the runners keep the old times', /the master has lost its role/, {
  type: spoiled(
    setTimes,
    (steps) => steps.filter((one) => one.kind !== 'try-restart' || one.daemon !== 'runner'),
    ['patient'],
    {},
  ),
  always: [servicesUntouched],
});

finds('the witness keeps the old times', /the elector of c runs with other times/, {
  runners: 'ab',
  type: spoiled(
    setTimes,
    (steps) =>
      without('await-votes')(steps).filter(
        (one) => one.kind !== 'try-restart' || one.host.name !== 'c',
      ),
    ['patient'],
    {},
  ),
  atEnd: (world) => requireTimes(world, PRESETS.patient),
});

// Undisturbed, this plan works.
finds(
  'the note goes too early',
  /^the command is killed after removing the note .* are still a majority/,
  {
    typedOn: 'c',
    before: (world) => lose(world, 'ab'),
    type: allowing(
      /^the cluster has no host named/,
      spoiled(continueWithout, last('forget-lost'), ['a', 'b'], { yes: true }),
    ),
    always: [],
  },
);
