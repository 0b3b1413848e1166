// Tests when a standby that koi stops has to leave the in-sync sets first (D14).
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import { serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { confirmsCommits } from './leaving-members.ts';
import { having, LOST, sealedAt, setOf, situation, type Told } from './rule-input.fixture.ts';

const MASTER: Told = { state: 'master', ...having(sealedAt('4.9', { inForce: 1 })) };
const PAIR = setOf(['r', 's']);
/** s has left this set, but the master still has the earlier one in force. */
const WITHOUT_S = setOf(['r'], { number: 2 });
const removing = (name: string) => having(serviceReportOf(name, { removed: true }));

const ROWS: readonly (readonly [string, boolean, InSyncSet, Told?, Told?])[] = [
  ['it is a member', true, PAIR],
  ['it is the last standby with strict', false, { ...PAIR, commits: 'strict' }],
  ['it is one of two standbys with strict', true, setOf(['r', 's', 't'], { commits: 'strict' })],
  ['the master is lost', false, PAIR, {}, LOST],
  ['the master is not promoted', false, PAIR, {}, { state: 'standby' }],
  ['it has stopped, and the master does not know', true, WITHOUT_S, { state: 'stopped' }],
  ['it has failed, and the master does not know', true, WITHOUT_S, { state: 'failed' }],
  ['it removes the service, and the master does not know', true, WITHOUT_S, removing('db')],
  ['it removes another service', false, WITHOUT_S, removing('web')],
  ['it has stopped, and the master knows', false, setOf(['r']), { state: 'stopped' }],
];

for (const [title, confirms, set, s = {}, r = {}] of ROWS) {
  test(`D14: commits ${confirms ? 'may' : 'do not'} wait for a standby if ${title}`, (t) => {
    const input = situation({ r: { ...MASTER, ...r }, s }, { master: 'r', inSync: [set] });
    const answers = input.roster.all().map((entry) => confirmsCommits(entry, input));
    t.deepEqual(answers, [false, confirms]);
  });
}
