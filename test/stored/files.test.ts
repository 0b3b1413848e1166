// R2, R5: tests that the agent `files` still trusts the copies of any release, and that the files which a release has
// set aside or kept can still be restored.
import type { ExecutionContext } from 'ava';
import { ALL, type Mark } from '../../services/agent/src/files/core/mark.ts';
import { tokensIn } from '../../services/agent/src/files/core/value.ts';
import { MarkStore } from '../../services/agent/src/files/mark-store.ts';
import { clearKept } from '../../services/agent/src/files/shelves.ts';
import { surveyShelves } from '../../services/setup/src/restoring/shelf-survey.ts';
import { type Fixture, filesIn, testFormat } from './fixtures.ts';
import { storedValue } from './stored-value.ts';

const DIRECTORY = '/srv/up loads';

/** The key of that directory in the service's value. */
const KEY = '5395870b';

async function assertMark(t: ExecutionContext, file: string, mark: Mark): Promise<void> {
  const store = new MarkStore(file, t.fail);
  t.deepEqual(store.mark, mark);
  await store.store();
  t.deepEqual(new MarkStore(file, t.fail).mark, mark, 'the next write keeps it');
}

/**
 * Checks that `koi-setup restore-files` finds each of these entries with its files. Then checks that a full disk
 * removes all entries but those in `aside`.
 */
async function assertShelves(
  t: ExecutionContext,
  fixture: Fixture,
  entries: Readonly<Record<string, readonly string[]>>,
): Promise<void> {
  const state = fixture.path('state');
  const aside: string[] = [];
  for (const [entry, names] of Object.entries(entries)) {
    const [shelf, time] = entry.split('/');
    const { parcels = [] } = surveyShelves(state, [DIRECTORY], `${state}/${entry}`);
    t.like(parcels, [{ shelf, times: [time], directory: DIRECTORY, files: names.length }]);
    for (const name of names) t.not(fixture.text('state', entry, DIRECTORY, name), '');
    if (shelf === 'aside') aside.push(...names.map((name) => `${entry}${DIRECTORY}/${name}`));
  }
  await clearKept(state, () => true);
  t.deepEqual(filesIn(state), [...aside, 'mark']);
}

testFormat('files', {
  async c8f39c40(t, fixture) {
    const token = '9dc5f962';
    t.deepEqual(tokensIn(storedValue(fixture, '.')), new Map([[KEY, token]]));
    // This release stored five paths as samples instead of the number of files, and no lineage.
    const directory = { token, mount: '/srv', files: 5, unsyncedIn: '' };
    const common = { epoch: 2, lineage: [], isServing: false, excluded: [], unknownOwners: [] };
    await assertMark(t, fixture.path('state/mark'), {
      ...common,
      until: 1799424143019,
      number: 1799424130337003,
      copiedAt: 1799424143625,
      directories: { [DIRECTORY]: { ...directory, identity: '1799424110537582593' } },
    });
    await assertMark(t, fixture.path('mark-of-master'), {
      ...common,
      until: 1799424130223,
      number: ALL,
      copiedAt: 1799424130241,
      inherited: { epoch: 1, until: 1799424130223 },
      directories: { [DIRECTORY]: { ...directory, identity: '1799424110558946092' } },
    });
    await assertShelves(t, fixture, {
      'aside/2027-01-08T160219.273Z': ['draft'],
      'superseded/2027-01-08T160219.288Z': ['photo-1', 'photo-2'],
    });
  },

  async f0966d52(t, fixture) {
    const token = '4bf3285d';
    t.deepEqual(tokensIn(storedValue(fixture, '.')), new Map([[KEY, token]]));
    const directory = { token, mount: '/srv', files: 4, unsyncedIn: '' };
    const lineage = [
      { epoch: 2, until: 1799424211587, isProven: true, isHandedOver: false },
      { epoch: 1, until: 1799424198408, isProven: true, isHandedOver: true },
      { epoch: 0, until: 0, isProven: false, isHandedOver: false },
    ];
    const common = { epoch: 3, lineage, excluded: ['cache'], unknownOwners: [] };
    await assertMark(t, fixture.path('state/mark'), {
      ...common,
      until: 1799424247520,
      number: 1799424225939001,
      copiedAt: 1799424252948,
      isServing: false,
      directories: { [DIRECTORY]: { ...directory, identity: '1799424178745582998' } },
    });
    await assertMark(t, fixture.path('mark-of-master'), {
      ...common,
      until: 1799424211587,
      number: ALL,
      copiedAt: 1799424212427,
      isServing: true,
      inherited: { epoch: 2, until: 1799424211587 },
      directories: { [DIRECTORY]: { ...directory, identity: '1799424178693582998' } },
    });
    await assertShelves(t, fixture, {
      'aside/2027-01-08T160411.491Z-last': ['upload'],
      'kept/2027-01-08T160412.115Z': ['photo-4'],
    });
  },
});
