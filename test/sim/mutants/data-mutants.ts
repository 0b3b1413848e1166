// Mutants of the rules for services that replicate their data: nearly all lose a confirmed commit. The duties of such a
// service are broken in the simulated one.
import { editorOf, type Mutant } from './mutant.ts';

const sealed = editorOf('services/elector/src/core/choice/sealed-data.ts');
const keeper = editorOf('services/elector/src/core/mastership/in-sync-keeper.ts');
const conversation = editorOf('services/elector/src/core/conversation.ts');
const sets = editorOf('lib/src/protocol/in-sync-set.ts');
const service = editorOf('test/sim/hosts/sim-store.ts');

/** Storms in which a service of each host replicates its data. */
const storms = (from: number, count: number) =>
  ({ seeds: { from, count, database: true } }) as const;

const promise = 'no confirmed commit is lost';

export const DATA_MUTANTS: readonly Mutant[] = [
  {
    name: 'a primary takes commits before its set is in force',
    rule: 'D1',
    edits: [
      service(
        'this.#inForce = inSync === undefined ? UNKNOWN : confirmersOf(inSync);',
        'this.#inForce = NOBODY;',
      ),
    ],
    trap: storms(1, 1),
    promise,
  },
  {
    name: 'a set counts as in force as soon as it is configured',
    rule: 'D1',
    edits: [
      service('this.#inForce !== this.#wanted || ', ''),
      service('return this.#inForce.number;', 'return this.#wanted.number;'),
    ],
    trap: storms(28, 1),
    promise,
  },
  {
    name: 'new members need not have what was confirmed before',
    rule: 'D2',
    edits: [service(' || !this.#isOnMajority(this.#before, last)', ' || last === undefined')],
    trap: storms(170, 1),
    promise,
  },
  {
    name: 'the proposed hosts are members before commits wait for them',
    rule: 'D2',
    edits: [keeper('return change({ next: aim });', 'return change({ members: aim });')],
    trap: storms(1, 1),
    promise,
  },
  {
    name: 'the proposed hosts become members without the proof that commits wait for them',
    rule: 'D2',
    edits: [keeper('set.next.length > 0 && inForce === set.number', 'set.next.length > 0')],
    trap: storms(58, 1),
    promise,
  },
  {
    name: 'a standby leaves the set while the master is silent',
    rule: 'D2',
    edits: [keeper('told, draft, holder.heardAt);', 'told, draft, now);')],
    trap: { scenario: 'the-master-dies-while-a-standby-lags' },
    promise: { mustHold: 'r-a is master at the end' },
  },
  {
    name: 'a service reports what it has replayed, not what is on its disk',
    rule: 'D3',
    edits: [
      service(
        'if (this.#cluster.now < this.#replayedAt) return {};',
        'if (this.#cluster.now < this.#replayedAt) return this.#report({ position: "0.0" });',
      ),
    ],
    trap: storms(0, 1),
    promise,
  },
  {
    name: 'a service that has sealed goes on following its old primary',
    rule: 'D3',
    edits: [
      service(
        '      this.follows = undefined;\n      this.sync();\n      return',
        '      this.sync();\n      return',
      ),
    ],
    trap: { scenario: 'a-commit-after-the-seal' },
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
    trap: storms(0, 1),
    promise,
  },
  {
    name: 'the chosen host need not have what another one has',
    rule: 'D4',
    edits: [sealed("set.end ?? (set.commits === 'off' ? undefined : most(sealed))", 'set.end')],
    trap: storms(1, 1),
    promise,
  },
  {
    name: 'the end of a master counts for every later election',
    rule: 'D5',
    edits: [
      sealed(
        'return { ...set, ...NOTHING, number: nextNumber(input.charter), members, needed };',
        'return { ...set, ...NOTHING, end: set.end, number: nextNumber(input.charter), members, needed };',
      ),
    ],
    trap: storms(81, 1),
    promise,
  },
  {
    name: 'a host whose data are gone seals',
    rule: 'D8',
    edits: [
      service(
        '    if (!this.isGood) {\n      this.#copy(environment);\n',
        '    if (!this.isGood) {\n      this.isGood = true;\n',
      ),
    ],
    trap: storms(16, 1),
    promise,
  },
  {
    name: 'a member without data counts as sealed',
    rule: 'D8',
    edits: [sealed("    if (commits !== 'off' && isEmpty(found)) return [];\n", '')],
    trap: storms(323, 1),
    promise,
  },
  {
    name: 'a member with less than it has reported counts as sealed',
    rule: 'D9',
    edits: [
      sealed(
        'if (intact.length === answers.length) return answers;',
        'if (intact) return answers;',
      ),
    ],
    trap: storms(163, 1),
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
    trap: { scenario: 'a-standby-is-set-back' },
    promise,
  },
];
