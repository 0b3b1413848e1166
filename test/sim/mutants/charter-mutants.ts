// Mutants that break the replication of the charter: commits, a change of leader, disks, and orders (C1 to C4).
import { editorOf, type Mutant } from './mutant.ts';

const CORE = 'services/elector/src/core';

const voter = editorOf(`${CORE}/leadership/voter.ts`);
const replication = editorOf(`${CORE}/choice/replication.ts`);
const verdicts = editorOf(`${CORE}/mastership/order-verdicts.ts`);
const elector = editorOf(`${CORE}/elector.ts`);

export const CHARTER_MUTANTS: readonly Mutant[] = [
  {
    name: 'a version is acknowledged before it is durable',
    rule: 'C1',
    edits: [voter('this.#charterWrite, now, onDurable);', '0, now, onDurable);')],
    story: 'first-election',
    promise: 'durable before sent',
  },
  {
    name: 'a version of a lower term is stored',
    rule: 'C1',
    edits: [voter('if (charter.version.term < this.term) return false;', '')],
    story: 'a-late-store-of-an-old-leader',
    promise: 'what is committed is never lost',
  },
  {
    name: 'a leader counts acknowledgements of other terms',
    rule: 'C1',
    edits: [
      replication(
        'if (this.#closed || version.term !== this.term) return;',
        'if (this.#closed) return;',
      ),
    ],
    story: 'an-acknowledgement-of-an-earlier-term',
    promise: 'what is committed is never lost',
  },
  {
    name: 'a version is committed by less than a majority',
    rule: 'C1',
    edits: [
      replication(
        'return indexes[majority(this.#dependencies.options) - 1] ?? 0;',
        'return indexes[0] ?? 0;',
      ),
    ],
    story: 'nothing-is-told-before-its-commit',
    promise: 'maintenance is committed before it is told',
  },
  {
    name: 'a version is never sent again',
    rule: 'C1',
    edits: [
      replication(
        'if ((this.#acknowledged.get(peer.name) ?? 0) < this.draft.version.index) {',
        'if (this.draft.version.index < 0) {',
      ),
    ],
    story: 'an-empty-disk-under-a-leader',
    promise: { mustHold: 'all disks agree at the end' },
  },
  {
    name: 'an order is answered before it is committed',
    rule: 'C1',
    edits: [
      {
        file: `${CORE}/mastership/commands.ts`,
        text: `          onCommit(charter);
        });
        return;`,
        instead: `        });
        onCommit(mastership.replication.draft);
        return;`,
      },
    ],
    story: 'nothing-is-told-before-its-commit',
    promise: 'what is committed is never lost',
  },
  {
    name: 'an order that changes nothing is answered before the present version is committed',
    rule: 'C1',
    edits: [
      {
        file: `${CORE}/mastership/commands.ts`,
        text: 'if (held && leaderState.replication.draft === leaderState.replication.committed) {',
        instead: 'if (held && leaderState.replication.committed !== undefined) {',
      },
    ],
    story: 'nothing-is-told-before-its-commit',
    promise: 'what is committed is never lost',
  },
  {
    name: 'a new leader continues from its own charter',
    rule: 'C2',
    edits: [
      {
        file: `${CORE}/leadership/leadership.ts`,
        text: 'charter: newestOf([...granted.map((grant) => grant.charter), voter.charter]),',
        instead: 'charter: voter.charter,',
      },
    ],
    story: 'succession-by-grants',
    promise: 'what is committed is never lost',
  },
  {
    name: 'a new leader takes the charters sent when streams opened, not those sent with grants',
    rule: 'C2',
    edits: [
      {
        file: `${CORE}/leadership/leadership.ts`,
        text: 'charter: newestOf([...granted.map((grant) => grant.charter), voter.charter]),',
        instead:
          'charter: newestOf([...this.#dependencies.peers.listed().map((p) => p.told?.charter), voter.charter]),',
      },
    ],
    story: 'succession-by-grants',
    promise: 'what is committed is never lost',
  },
  {
    name: 'only the first grant of a term carries the charter',
    rule: 'C2',
    edits: [
      {
        file: `${CORE}/conversation.ts`,
        text: 'const charter = claims ? voter.charter : undefined;',
        instead: 'const charter = claims && boundTo !== peer.name ? voter.charter : undefined;',
      },
    ],
    story: 'succession-by-a-repeated-grant',
    promise: 'what is committed is never lost',
  },
  {
    name: 'a new leader decides before its first commit',
    rule: 'C2',
    edits: [
      replication(
        'this.draft = { ...inherited, version: { term, index: 0 } };',
        'this.draft = { ...inherited, version: { term, index: 0 } };\n    this.committed = this.draft;',
      ),
    ],
    story: 'nothing-is-told-before-its-commit',
    promise: 'maintenance is committed before it is told',
  },
  {
    name: 'a damaged file is accepted',
    rule: 'C3',
    edits: [
      {
        file: 'services/elector/src/io/record-file.ts',
        text: 'if (checksum(body) !== header[2]) {',
        instead: 'if (checksum(body) === file) {',
      },
    ],
    story: 'a-damaged-file',
    promise: 'a damaged file is refused',
  },
  {
    name: 'an elector with an empty disk grants although it hears one with a charter',
    rule: 'C4',
    edits: [
      voter("if (this.charter === undefined && this.#peers.hearsCharter(now)) return 'empty';", ''),
    ],
    story: 'an-empty-disk-beside-an-old-one',
    promise: 'what is committed is never lost',
  },
  {
    name: 'an elector with an empty disk takes a charter before all others have sent theirs',
    rule: 'C4',
    edits: [
      voter(
        'this.#peers.listed().map((peer: Peer) => peer.told);',
        'this.#peers.listed().flatMap((peer: Peer) => peer.told ?? []);',
      ),
    ],
    story: 'an-empty-disk-beside-an-old-one',
    promise: 'what is committed is never lost',
  },
  {
    name: 'demote clears the master',
    rule: '2',
    edits: [
      verdicts(
        '{ manual: true, target: undefined,',
        '{ manual: true, master: undefined, target: undefined,',
      ),
    ],
    story: 'demote-frees-nobody',
    promise: 'at most one promoted runner',
  },
  {
    name: 'stop clears the master',
    rule: '2',
    edits: [
      verdicts(
        'return change({ stopped }, runner',
        'return change({ stopped, master: undefined }, runner',
      ),
    ],
    story: 'stop-frees-nobody',
    promise: 'at most one promoted runner',
  },
  {
    name: 'promote clears the master',
    rule: '2',
    edits: [
      verdicts(
        'returnTo, manual: false, inSync }',
        'returnTo, manual: false, inSync, master: undefined }',
      ),
    ],
    story: 'promote-frees-nobody',
    promise: 'at most one promoted runner',
  },
  {
    name: 'a write that ends after the leadership still answers its order',
    rule: 'C1',
    edits: [elector('    this.#leaderState?.replication.close();\n', '')],
    story: 'a-write-outlasts-its-leader',
    promise: 'an order is answered once',
  },
];
