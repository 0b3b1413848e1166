// Mutants that break the rules with which Redis' agent guards data. `Redis` stands for docs/guides/redis.md.
import { agent, editorOf, type Mutant } from './mutant.ts';

const stop = agent('redis/core/stop-rules.ts');
const promote = agent('redis/core/promote-rules.ts');
const replica = agent('redis/core/replica-rules.ts');
const restarted = agent('redis/core/restarted-data.ts');
const situation = agent('redis/core/situation.ts');
const upkeep = agent('redis/core/chore-rules.ts');
const lone = agent('redis/core/lone-master.ts');
const declines = editorOf('services/runner/src/core/service/held-declines.ts');

const REPLACED = 'a restarted server replaces no newer data';

export const REDIS_MUTANTS: readonly Mutant[] = [
  {
    name: "Redis' clients are not paused for a demotion",
    rule: 'Redis',
    edits: [stop('pausesWrites: true', 'pausesWrites: false')],
    story: 'redis-switches-over-to-a-late-replica',
    promise: 'a switchover loses no write',
  },
  {
    name: 'a Redis replica is promoted without the writes that koi demands',
    rule: 'D5',
    edits: [promote(' || server.offset < BigInt(offset)', '')],
    story: 'redis-switches-over-past-a-slow-replica',
    promise: 'a switchover loses no write',
  },
  {
    name: 'an old dump counts although another host has more',
    rule: 'Redis',
    edits: [restarted("? 'more' : 'no-more'", "? 'no-more' : 'no-more'")],
    story: 'redis-restarts-with-an-old-dump',
    promise: REPLACED,
  },
  {
    name: 'a lone Redis master does not save',
    rule: 'Redis',
    edits: [lone("needsDump ? once(situation, { kind: 'save' }) : undefined", 'undefined')],
    story: 'redis-restarts-after-it-was-alone',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'a host that was passed over gives up its newer data',
    rule: 'Redis',
    edits: [replica('server.offset > passedOver.offset', 'false')],
    story: 'redis-passes-over-a-host-with-more',
    promise: REPLACED,
  },
  {
    name: 'a repeated promotion of Redis forgets the hosts that it has passed over',
    rule: 'A6',
    edits: [promote('[...unstoredPassedOver(situation), ...unasked]', 'unasked')],
    story: 'redis-repeats-a-promotion',
    promise: REPLACED,
  },
  {
    name: 'a repeated promotion declines although Redis may take writes',
    rule: 'A6',
    edits: [
      agent('redis/core/decisions.ts')('promotion?.epoch === epoch', 'promotion?.epoch === -epoch'),
    ],
    story: 'redis-loses-its-agent-in-a-promotion',
    promise: 'at most one promoted runner',
  },
  {
    name: "a restarted Redis copies a master before the cluster has that master's value",
    rule: 'Redis',
    edits: [replica('? loaded !== undefined : server.hasKeys', '? false : server.hasKeys')],
    story: 'redis-loses-its-master-before-the-value',
    promise: REPLACED,
  },
  {
    name: 'a Redis replica stays with a master that it cannot reach',
    rule: 'Redis',
    edits: [replica('?.isReached === false', ' === null')],
    story: 'redis-leaves-a-master-that-restarts',
    promise: REPLACED,
  },
  {
    name: 'a restarted Redis does not wait until its replicas have left',
    rule: 'Redis',
    edits: [
      restarted('REPLICAS_NOTICE_WITHIN: Duration = 20_000', 'REPLICAS_NOTICE_WITHIN = 1_000'),
    ],
    story: 'redis-passes-over-a-busy-replica',
    promise: REPLACED,
  },
  {
    name: 'a Redis replica that was cut off follows before it has heard the leader',
    rule: 'Redis',
    edits: [replica('NEWS_WITHIN: Duration = 10_000', 'NEWS_WITHIN = 0')],
    story: 'redis-leaves-a-master-that-restarts',
    promise: REPLACED,
  },
  {
    name: 'a Redis replica stays with a former master that has restarted',
    rule: 'Redis',
    edits: [replica('if (isDown && ', 'if (false && ')],
    story: 'redis-passes-over-a-busy-replica',
    promise: REPLACED,
  },
  {
    name: "a demoted Redis master's data count as an old dump",
    rule: 'Redis',
    edits: [restarted(' && !peer.hasUnsavedWrites', '')],
    story: 'redis-restarts-while-the-last-master-is-away',
    promise: { mustHold: 'the Redis of r-b has the noted data at the end' },
  },
  {
    name: 'an empty Redis counts as complete',
    rule: 'D8',
    edits: [situation('clusterValue?.isOnDisk === true', 'false')],
    story: 'redis-returns-with-an-empty-disk',
    promise: 'no server that is far behind is promoted',
  },
  {
    name: 'a paused Redis replica is promoted without the writes that it has received',
    rule: 'T2',
    edits: [replica('situation.server.unapplied > 0n', 'false')],
    story: 'redis-takes-over-despite-its-clients',
    promise: { mustHold: 'the Redis of r-a has the noted data at the end' },
  },
  {
    name: 'a Redis replica keeps the writes of its own clients',
    rule: 'A3',
    edits: [upkeep('!mayHaveOwnWrites || server', 'true || server')],
    story: 'redis-is-changed-by-hand',
    promise: { mustHold: 'the Redis of r-a follows at the end' },
  },
  {
    name: 'a Redis that was promoted by hand counts with its own writes',
    rule: 'Redis',
    edits: [upkeep('&& wasPromotedByHand(situation)', '&& false')],
    story: 'redis-is-promoted-by-hand-in-maintenance',
    promise: 'no server that is far behind is promoted',
  },
  {
    name: 'a Redis gives way to a replica that is not in sync yet',
    rule: 'D6',
    edits: [agent('redis/core/status-rules.ts')('?.members.includes(name) === false', ' === null')],
    story: 'redis-that-cannot-save-stops-at-once',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'a decline ends the role although no other host can have it',
    rule: 'F9',
    edits: [declines('!this.#isWorthHolding(service, role)', 'true')],
    story: 'redis-waits-until-the-other-database-is-in-sync',
    promise: { mustHold: 'at most 3 epochs' },
  },
  {
    name: 'handovers in vain also count for a host that was not in sync then',
    rule: 'F9',
    edits: [declines('this.#handovers.get(host) ?? 0', 'Math.max(0, ...this.#handovers.values())')],
    story: 'the-host-with-redis-data-joins-last',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'a Redis without its data keeps the other database down',
    rule: 'F9',
    edits: [declines('inSync.length < 2', 'true')],
    story: 'redis-loses-its-data-on-the-last-host',
    promise: { mustHold: 's2 of r-b is reported as failing at the end' },
  },
  {
    name: 'another attempt passes over the host that had more',
    rule: 'F9',
    edits: [restarted('isRetry && fuller.host === host', 'false')],
    story: 'redis-waits-for-a-busy-host-with-more',
    promise: REPLACED,
  },
  {
    name: 'a Redis that has not copied the last master compares its offset with it',
    rule: 'Redis',
    edits: [restarted(' || mayHaveCountedAnew(situation, host, invocation.host)', '')],
    story: 'redis-counts-anew-after-its-log',
    promise: { mustHold: 'r-a is master at the end' },
  },
];
