// Tests that the driver of interruptions finds a plan that cannot continue, and one that breaks an invariant.
import assert from 'node:assert/strict';
import test from 'ava';
import { takeSteps, waitOutcome } from '../../../../services/setup/src/hosts/setup-steps.ts';
import { interruptEverywhere, KILL, type Moments } from './interruptions.ts';

type Work = { readonly kind: 'copy' | 'remove' };

interface World {
  readonly moments: Moments;
  readonly files: Set<string>;
}

/** Moves a file. */
function tryPlan(plan: (files: ReadonlySet<string>) => readonly Work['kind'][]) {
  return interruptEverywhere<World>({
    build: (moments) => ({ moments, files: new Set(['old']) }),
    type({ moments, files }, session) {
      const attempt = async ({ kind }: Work) => {
        moments.effect(kind, () => (kind === 'copy' ? files.add('new') : files.delete('old')));
        return waitOutcome(undefined);
      };
      const steps = plan(files).map((kind) => ({ kind, title: kind }));
      return takeSteps(session, { clock: moments, commandOf: () => undefined, attempt }, steps, {});
    },
    faults: [KILL],
    always: ({ files }) => assert(files.size > 0, 'the file is lost'),
    atEnd: ({ files }) => assert(!files.has('old'), 'the old file is left'),
  });
}

test('a right plan survives a kill before and after each effect', async (t) => {
  t.deepEqual(await tryPlan(() => ['copy', 'remove']), { runs: 5, findings: [] });
});

test('a broken invariant is found', async (t) => {
  const { findings } = await tryPlan(() => ['remove', 'copy']);
  t.deepEqual(findings, ['undisturbed: after remove: the file is lost']);
});

test('a plan that does not continue is found', async (t) => {
  const { findings } = await tryPlan((files) => (files.has('new') ? [] : ['copy', 'remove']));
  t.deepEqual(findings, [
    'the command is killed after copy (moment 1): the old file is left',
    'the command is killed before remove (moment 2): the old file is left',
  ]);
});
