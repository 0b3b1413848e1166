// Tests for how long a new primary reports the differences with which it has taken over (T5).
import { setImmediate as turn } from 'node:timers/promises';
import test from 'ava';
import { inheritanceChecks } from '../core/rules/turned-roles.ts';
import { FormerPrimary } from './former-primary.ts';

/** A server is described by its users. Only the user `guest` is not needed by any client. */
function lacked(own: readonly string[], other: readonly string[]) {
  return other
    .filter((name) => !own.includes(name))
    .map((name) => ({ name, turnsAway: name !== 'guest', text: `it lacks ${name}`, remedy: '' }));
}

interface Later {
  readonly own?: readonly string[];
  /** Absent: the former primary is down. */
  readonly former?: readonly string[];
  readonly differs?: readonly string[];
}

/** Returns the checks of a host that has taken over without the users `app` and `guest`. */
async function checksAfter({ own = [], former, differs = [] }: Later) {
  const profile = ['app', 'guest'];
  const comparison = new FormerPrimary<readonly string[]>({
    host: 'a',
    profile,
    differences: lacked([], profile),
    read: async () => former ?? Promise.reject(new Error('a is down')),
    compare: async (other) => lacked(own, other),
  });
  comparison.refresh(differs);
  await turn();
  return inheritanceChecks(comparison.inheritance, differs, 0);
}

test('T5: a difference stays while the former primary is down, and when it is back', async (t) => {
  for (const later of [{}, { former: ['app'] }]) {
    const [check] = await checksAfter(later);
    t.like(check, { name: 'serves-same-clients', result: 'failed' });
    t.regex(check?.text ?? '', /^this host has taken over although it lacks app\. .* setting$/);
  }
});

const ENDS: Readonly<Record<string, Later>> = {
  'this host is repaired while the former primary is down': { own: ['app'] },
  'the former primary gets the same change': { former: [] },
  'only a later change of the former primary is left': { own: ['app'], former: ['app', 'new'] },
  'it is intended': { differs: ['app'] },
};

for (const [title, later] of Object.entries(ENDS))
  test(`T5: a difference ends when ${title}`, async (t) => {
    t.deepEqual(await checksAfter(later), []);
  });
