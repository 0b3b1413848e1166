// Tests which calls and messages of excluded hosts an elector refuses.

import { setImmediate } from 'node:timers/promises';
import { createChangeSignal } from '@koi/lib/base/change-signal';
import type { Exclusion } from '@koi/lib/protocol/exclusion';
import type { Caller } from '@koi/lib/server/caller';
import test from 'ava';
import { charterOf } from '../../core/elector-core.fixture.ts';
import type { Charter } from '../../core/facts/charter.ts';
import { ExcludedHosts } from './excluded-hosts.ts';

const NAME = { host: 'c', key: '' };
const OLD = { host: 'c', key: 'old' };

const VOTE = '/koi.election.v1.ElectionService/Converse';
const PATHS = [
  VOTE,
  '/koi.admin.v1.AdminService/DemoteMaster',
  '/koi.runner.v1.RunnerService/Attach',
  '/koi.runner.v1.ManifestService/GetManifest',
];

function callerWith(key: string): Caller {
  const identities = (['elector', 'runner'] as const).map((role) => ({ role, name: 'c' }));
  return { trust: 'certificates', identities, key, address: '192.0.2.3' };
}

function judgeWith(exclusions: readonly Exclusion[], electors = ['a', 'b'], hasCommitted = true) {
  return new ExcludedHosts({ exclusions, hasCommitted }, electors);
}

function allowedPaths(exclusions: readonly Exclusion[], key: string) {
  return PATHS.filter((path) => !judgeWith(exclusions).objectionToCall(callerWith(key), path));
}

test('P14: a replaced machine may call nothing, and its successor everything', (t) => {
  t.deepEqual(allowedPaths([OLD], 'old'), []);
  t.deepEqual(allowedPaths([OLD], 'new'), PATHS);
});

test("P14: a removed host loses a runner's rights with any key, and the list decides on its vote", (t) => {
  for (const key of ['old', 'new']) t.deepEqual(allowedPaths([NAME, OLD], key), PATHS.slice(0, 2));
});

test('P14: only the leader gives the reason that makes a runner stop', (t) => {
  const reasons = [true, false].map(
    (leads) => judgeWith([OLD], [], leads).objectionToCall(callerWith('old'), VOTE)?.reason,
  );
  t.deepEqual(reasons, ['HOST_EXCLUDED', 'PERMISSION_DENIED']);
});

test('P12, P14: a removed elector is refused only once it is unlisted and has stored that', (t) => {
  const greet = (judge: ExcludedHosts, part: Partial<Charter>) => () =>
    judge.checkElector('c', { kind: 'hello', digest: '', charter: charterOf(1, part) });
  const informed = { electors: ['a', 'b'], exclusions: [NAME] };
  const unlisted = judgeWith([NAME]);
  t.notThrows(greet(judgeWith([NAME], ['a', 'b', 'c']), informed));
  t.notThrows(greet(unlisted, { ...informed, electors: ['a', 'b', 'c'] }));
  t.throws(greet(unlisted, informed), { message: /^c has been removed/ });
  t.throws(() => unlisted.checkElector('c', { kind: 'stored', version: { term: 1, index: 1 } }));
});

test('P14: an open stream to an elector is renewed when one of its keys is excluded', async (t) => {
  const core = { exclusions: [] as readonly Exclusion[], hasCommitted: false };
  const [changes, ended] = [createChangeSignal(), new AbortController()];
  const renewed: string[] = [];
  const links = ['b', 'c'].map((peer) => ({ peer, renew: async () => void renewed.push(peer) }));
  const watching = new ExcludedHosts(core, ['a', 'b', 'c']).renewLinks(
    links,
    changes,
    ended.signal,
  );
  for (const exclusions of [[OLD], [{ ...OLD }]]) {
    core.exclusions = exclusions;
    changes.raise();
    await setImmediate();
  }
  ended.abort();
  await watching;
  t.deepEqual(renewed, ['c']);
});
