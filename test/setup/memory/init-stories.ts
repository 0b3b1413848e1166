// Interrupts `koi-setup init` at every moment.
import { PRESETS } from '@koi/lib/config/timing-rules';
import test from 'ava';
import { init } from '../../../services/setup/src/commands/init.ts';
import { authorityKept, oneMajority, requireMembers, requireTimes } from './host-invariants.ts';
import { quietSession } from './interruptions.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import { executorOn } from './memory-executor.ts';
import { SERVICES } from './memory-host.ts';
import { DATABASE, PASSWORD, putService } from './service-files.ts';
import { clusterOf, findingsOf } from './story-runner.ts';

test('init: two new hosts and a witness, with a preset', async (t) => {
  const findings = await findingsOf({
    voters: '',
    runners: '',
    blank: 'abc',
    before({ hosts }) {
      for (const host of hosts) {
        putService(host, SERVICES, DATABASE, 'old');
        host.disk.store(PASSWORD, 'secret');
      }
    },
    type: (world, session) =>
      init(executorOn(world), session, ['a', 'b'], {
        package: 'koi.deb',
        witness: ['c'],
        times: 'patient',
      }),
    always: [oneMajority],
    atEnd(world) {
      requireMembers(world, 'abc', 'ab');
      authorityKept(world);
      requireTimes(world, PRESETS.patient);
    },
  });
  t.deepEqual(findings, []);
});

function blankHosts(virtual: string): MemoryCluster {
  const world = clusterOf({ voters: '', runners: '', blank: 'abc' });
  for (const name of virtual) world.host(name).isVirtual = true;
  return world;
}

/** Returns the questions and the output. `answer`: undefined if there is no terminal. */
async function typeInit(
  world: MemoryCluster,
  answer: string | undefined,
  options: Parameters<typeof init>[3] = {},
): Promise<string> {
  const lines: string[] = [];
  const quiet = quietSession(lines);
  const ask = async (question: string) => {
    lines.push(question);
    return answer ?? '';
  };
  const session = answer === undefined ? quiet : { ...quiet, terminal: { ...quiet.terminal, ask } };
  await init(executorOn(world), session, ['a', 'b', 'c'], { package: 'koi.deb', ...options });
  return lines.join('\n');
}

const QUESTION =
  /^b, c are virtual machines.*\n.*takes 11\.3 s instead of 2\.7 s\n.*Redis.*\n.*yes or no/m;
const ADVICE = /^note: b, c are virtual machines.*`koi-setup set-times patient`/m;

for (const [title, virtual, answer, options, preset, says] of [
  ['a person takes the offer', 'bc', 'yes', {}, 'patient', QUESTION],
  ['a person declines it', 'bc', 'no', {}, 'default', QUESTION],
  ['a script gets advice', 'bc', undefined, {}, 'default', ADVICE],
  ['--times answers the question', 'bc', 'yes', { times: 'fast' }, 'fast', undefined],
  ['real machines get no offer', '', 'yes', {}, 'default', undefined],
] as const) {
  test(`init, times: ${title}`, async (t) => {
    const world = blankHosts(virtual);
    const said = await typeInit(world, answer, options);
    requireTimes(world, PRESETS[preset]);
    if (says === undefined) t.notRegex(said, /virtual/);
    else t.regex(said, says);
  });
}

test('init, times: Ctrl-C at the question changes nothing, and a dry run does not ask', async (t) => {
  const world = blankHosts('bc');
  await t.throwsAsync(typeInit(world, ''), { message: 'nothing was changed' });
  t.regex(await typeInit(world, '', { dryRun: true }), /note: b, c are virtual/);
  t.deepEqual(world.moments.trace, []);
});

test('init, times: a cluster that has started keeps its times', async (t) => {
  const world = blankHosts('bc');
  await typeInit(world, undefined);
  t.regex(await typeInit(world, 'yes'), ADVICE);
  await t.throwsAsync(typeInit(world, undefined, { times: 'patient' }), {
    message: 'the cluster has started, and a has other times than patient',
  });
  requireTimes(world, PRESETS.default);
});
