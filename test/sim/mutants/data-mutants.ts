// Mutants of the rules for services that replicate their data: nearly all lose a confirmed commit. The duties of such a
// service are broken in the database agent, or in what it sees of the simulated server.
import { agent, common, editorOf, type Mutant } from './mutant.ts';

const answers = editorOf('services/elector/src/core/choice/seal-answers.ts');
const sealed = editorOf('services/elector/src/core/choice/sealed-data.ts');
const keeper = editorOf('services/elector/src/core/mastership/in-sync-keeper.ts');
const eligibility = editorOf('services/elector/src/core/choice/eligibility.ts');
const replicas = editorOf('services/elector/src/core/choice/read-replicas.ts');
const unproven = editorOf('services/elector/src/core/choice/unproven-standbys.ts');
const runnerReplicas = editorOf('services/runner/src/core/service/replicas.ts');
const conversation = editorOf('services/elector/src/core/conversation.ts');
const sets = editorOf('lib/src/protocol/in-sync-set.ts');
const snapshot = editorOf('test/sim/database/server-snapshot.ts');

const promise = 'no confirmed commit is lost';

export const DATA_MUTANTS: readonly Mutant[] = [
  {
    name: 'a primary takes commits before its set is in force',
    rule: 'D1',
    edits: [
      common('rules/promote-rules.ts')(
        'if (areSynchronousStandbysInForce(situation)) return undefined;',
        'if (situation.now > 0) return undefined;',
      ),
    ],
    story: 'a-busy-standby-is-chosen',
    promise,
  },
  {
    name: 'a set counts as in force as soon as it is configured',
    rule: 'D1',
    edits: [
      snapshot(
        'synchronousStandbys: configuration.settled',
        'synchronousStandbys: configuration.wanted.synchronousStandbys',
      ),
    ],
    story: 'a-standby-joins-a-busy-primary',
    promise,
  },
  {
    name: 'new members need not have what was confirmed before',
    rule: 'D2',
    edits: [
      common('rules/replication-progress.ts')('isStreaming && flushed >= barrier.offset && ', ''),
    ],
    story: 'a-standby-joins-without-the-last-commits',
    promise,
  },
  {
    name: 'each burst of writes takes back the offer of a standby outside the set',
    rule: 'A8',
    edits: [
      common('rules/replication-progress.ts')(
        'if (awaited === undefined) return mayJoin;',
        'if (awaited === undefined) return false;',
      ),
    ],
    story: 'a-passive-standby-of-a-busy-primary',
    promise: 'in calm messages keep their rate',
  },
  {
    name: 'the proposed hosts are members before commits wait for them',
    rule: 'D2',
    edits: [keeper('return change({ next: aim });', 'return change({ members: aim });')],
    story: 'a-standby-joins-a-busy-primary',
    promise,
  },
  {
    name: 'the proposed hosts become members without the proof that commits wait for them',
    rule: 'D2',
    edits: [keeper('set.next.length > 0 && inForce === set.number', 'set.next.length > 0')],
    story: 'a-standby-joins-a-busy-primary',
    promise,
  },
  {
    name: 'a standby leaves the set while the master is silent',
    rule: 'D2',
    edits: [keeper('told, draft, holder.heardAt);', 'told, draft, now);')],
    story: 'the-master-dies-while-a-standby-lags',
    promise: { mustHold: 'r-a is master at the end' },
  },
  {
    name: 'a service reports what it has replayed, not what is on its disk',
    rule: 'D3',
    edits: [
      common('rules/standby-rules.ts')(
        'if (!isChangedByHand(situation)) return server.position;',
        'if (!isChangedByHand(situation)) return { ...server.position, offset: server.replayed };',
      ),
    ],
    story: 'a-standby-has-not-replayed-everything',
    promise,
  },
  {
    name: 'a service that has sealed goes on following its old primary',
    rule: 'D3',
    edits: [
      common('rules/status-rules.ts')(
        "(invocation.isSealing || server.kind === 'primary')",
        "server.kind === 'primary'",
      ),
      snapshot('!mayReceive && data.last === server.memory', 'true'),
    ],
    story: 'a-commit-after-the-seal',
    promise,
  },
  {
    name: 'one member that has sealed is enough',
    rule: 'D4',
    edits: [
      sets(
        "return commits === 'off' ? 1 : members.length - Math.floor(members.length / 2);",
        'return commits === undefined || members.length > 0 ? 1 : 0;',
      ),
    ],
    story: 'a-member-has-an-empty-disk',
    promise,
  },
  {
    name: 'the chosen host need not have what another one has',
    rule: 'D4',
    edits: [
      sealed("set.end ?? (set.commits === 'off' ? undefined : highestPoint(sealed))", 'set.end'),
    ],
    story: 'the-next-master-fetches-commits',
    promise,
  },
  {
    name: 'the end of a master counts for every later election',
    rule: 'D5',
    edits: [
      sealed(
        'return { ...set, ...NOTHING, number: nextSetNumber(input.charter), members, needed };',
        'return { ...set, ...NOTHING, end: set.end, number: nextSetNumber(input.charter), members, needed };',
      ),
    ],
    story: 'the-next-master-fetches-commits',
    promise,
  },
  {
    name: 'a service gets its first set before its value is stored',
    rule: 'D2',
    edits: [keeper('if (index < 0 && values.some(isOwn)', 'if (index < -1 && values.some(isOwn)')],
    story: 'the-first-primary-ends-before-its-value-is-stored',
    promise: { mustHold: 'the leader says READY at the end' },
  },
  {
    name: 'without a set, hosts with less than the most become members',
    rule: 'D6',
    edits: [sealed('compareServiceData(data, best) === 0', 'compareServiceData(data, best) <= 0')],
    story: 'the-first-primary-ends-before-there-is-a-set',
    promise,
  },
  {
    name: "a seal counts as a master's report for the first set",
    rule: 'D2',
    edits: [keeper("if (told.position !== '') return set;", '')],
    story: 'a-seal-does-not-make-the-first-set',
    promise,
  },
  {
    name: 'a host whose data are gone seals',
    rule: 'D8',
    edits: [
      common('decide.ts')("hasNothing && { position: '0' }", "hasNothing && { position: '1.0' }"),
    ],
    story: 'a-member-has-an-empty-disk',
    promise,
  },
  {
    name: 'a member without data counts as sealed',
    rule: 'D8',
    edits: [answers("    if (commits !== 'off' && isEmpty(found)) return [];\n", '')],
    story: 'a-member-has-an-empty-disk',
    promise,
  },
  {
    name: 'a member with less than it has reported counts as sealed',
    rule: 'D9',
    edits: [
      answers(
        'if (intact.length === answers.length) return answers;',
        'if (intact) return answers;',
      ),
    ],
    story: 'a-standby-is-set-back',
    promise,
  },
  {
    name: 'electors do not pass on what hosts have reported',
    rule: 'D9',
    edits: [
      conversation(
        "if ('durable' in message.body) rosters",
        "if ('durable' in message.body && !peer) rosters",
      ),
    ],
    story: 'a-standby-is-set-back',
    promise,
  },
  {
    name: 'a standby that was restarted in maintenance counts as sealed',
    rule: 'D15',
    edits: [
      unproven(
        'sealed.includes(standby.host) && !hasKeptRunning(standby)',
        '!hasKeptRunning(standby) && sealed.length === 0',
      ),
    ],
    story: 'a-standby-is-set-back-in-maintenance',
    promise,
  },
  {
    name: 'a standby is proven by its position from before the maintenance',
    rule: 'D15',
    edits: [
      runnerReplicas(
        'this.#reports.set(name, rest);',
        'this.#reports.set(name, { ...report, ...rest });',
      ),
    ],
    story: 'the-primary-dies-just-after-maintenance',
    promise,
  },
  {
    name: "a read replica joins the set if the master's file does not name it",
    rule: 'D10',
    edits: [keeper('report === undefined || isReadReplica(report)', 'report === undefined')],
    story: 'a-read-replica-only-follows',
    promise: { mustHold: 'r-d is master at the end' },
  },
  {
    name: 'a read replica is chosen while it is still in the set',
    rule: 'D10',
    edits: [replicas('!isOnlyMember(runner, charter);', 'charter.inSync.length === 0;')],
    story: 'a-member-becomes-a-read-replica',
    promise: { mustHold: 'r-b is master at the end' },
    cover: {
      argument:
        'The agent never reports it as promotable either. Kept for other services, and because it names the cause.',
      edits: [common('rules/standby-rules.ts')(' && !isBarredFromPromotion(invocation)', '')],
    },
  },
  {
    name: 'a read replica only follows although it is in the set',
    rule: 'D10',
    edits: [
      agent('core/rules/read-replica.ts')(
        '![...members, ...next].includes(invocation.host)',
        'members !== next',
      ),
    ],
    story: 'a-delayed-replica-takes-over-after-a-loss',
    promise: { mustHold: 'r-f is master at the end' },
  },
  {
    name: 'the first master is chosen before it has reported whether it replicates',
    rule: 'D4',
    edits: [
      sealed(
        'return report?.services.some(isOpen) === true;',
        'return now < 0 && report?.services.some(isOpen) === true;',
      ),
    ],
    story: 'the-first-master-waits-for-its-set',
    promise: { mustHold: 'r-d is never promoted' },
  },
  {
    name: 'a host with a later history than the needed one is promoted',
    rule: 'D4',
    edits: [
      common('rules/promote-rules.ts')(
        'server.position.history <= needed.position.history',
        'server.position.history > 0',
      ),
    ],
    story: 'an-unsealed-host-has-a-later-history',
    promise: 'no confirmed commit is lost',
  },
  {
    name: 'a host that has declined is elected again before it has sealed',
    rule: 'D4',
    edits: [sealed('report?.sinceDeclined === undefined ||', 'report !== undefined ||')],
    story: 'two-hosts-decline-in-turn',
    promise: { mustHold: 'somebody is master at the end' },
  },
  {
    name: 'the set of a service ends when the master lacks it',
    rule: 'D12',
    edits: [
      keeper(
        '[...draft.inSync]',
        'draft.inSync.filter((set) => services.some(({ name }) => name === set.service))',
      ),
    ],
    story: 'a-database-comes-back-on-a-stale-host',
    promise,
  },
  {
    name: 'a member is elected without the service',
    rule: 'D6',
    edits: [eligibility("commits !== 'off' && hasRemoved", "commits === 'off' && hasRemoved")],
    story: 'a-host-without-the-database-is-not-elected',
    promise: { mustHold: 'r-e is never promoted' },
  },
];
