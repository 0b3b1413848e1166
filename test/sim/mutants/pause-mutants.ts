// Mutants that only a pause of a whole host reveals: leases and their grace hide them otherwise (I11).
import { agent, common, editorOf, type Mutant } from './mutant.ts';

const assignments = editorOf('services/elector/src/core/mastership/assignments.ts');

const promise = 'no confirmed commit is lost';

export const PAUSE_MUTANTS: readonly Mutant[] = [
  {
    name: 'a primary gives up its standbys without the electors',
    rule: 'D2',
    edits: [
      common('rules/synchronous-standbys.ts')(
        "if (server.kind === 'primary') {",
        "if (server.kind === 'primary') { if (server.followers.length === 0) return NOBODY;",
      ),
    ],
    story: 'a-halted-primary-confirms-nothing',
    promise,
  },
  {
    name: 'a server follows its source until it is promoted',
    rule: 'D4',
    edits: [common('rules/promote-rules.ts')('situation.source && once(', 'undefined && once(')],
    story: 'a-promotion-is-halted',
    promise,
    cover: {
      argument:
        'Its timeline does not count if the successor has stored its own (D3). That may come too late.',
      edits: [agent('postgresql/core/standby-rules.ts')('!server.hadTimelineAtStart', 'true')],
    },
  },
  {
    name: 'a woken leader assigns to a new session',
    rule: 'D13',
    edits: [assignments('if (this.#mayBeOutdatedFor(entry, charter)) return;', '')],
    story: 'a-woken-leader-meets-a-booted-standby',
    promise,
  },
];
