// Tests for how long a new primary reports the differences with which it has taken over (T5).
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setImmediate as turn } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { inheritanceChecks } from '../core/rules/turned-roles.ts';
import { BootFiles } from './boot-files.ts';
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
  readonly hasAgentRestarted?: true;
  readonly isRemoved?: true;
}

/** Returns the checks of a host that has taken over without the users `app` and `guest`. */
async function checksAfter(t: ExecutionContext, later: Later) {
  const { own = [], former, differs = [], hasAgentRestarted, isRemoved } = later;
  const directory = mkdtempSync(`${tmpdir()}/koi-former-`);
  t.teardown(() => rmSync(directory, { recursive: true }));
  const invocation = { members: isRemoved ? [] : [{ name: 'a', address: '192.0.2.1' }] };
  const startAgent = () =>
    new FormerPrimary<readonly string[]>(
      { run: new BootFiles(directory), agent: { log: t.fail }, invocation },
      {
        read: async () => former ?? Promise.reject(new Error('a is down')),
        compare: async (_, other) => lacked(own, other),
      },
    );
  const profile = ['app', 'guest'];
  const first = startAgent();
  first.takeOver('a', profile, lacked([], profile));
  const comparison = hasAgentRestarted ? startAgent() : first;
  comparison.refresh(differs);
  await turn();
  return inheritanceChecks(comparison.inheritance, differs, 0);
}

test('T5: a difference stays while the former primary is down, when it is back, and in a new agent', async (t) => {
  const restarted = { hasAgentRestarted: true } as const;
  for (const later of [{}, { former: ['app'] }, restarted, { ...restarted, former: ['app'] }]) {
    const [check] = await checksAfter(t, later);
    t.like(check, { name: 'serves-same-clients', result: 'failed' });
    t.regex(check?.text ?? '', /^this host has taken over although it lacks app\. .* setting$/);
  }
});

const ENDS: Readonly<Record<string, Later>> = {
  'this host is repaired while the former primary is down': { own: ['app'] },
  'the former primary gets the same change': { former: [] },
  'only a later change of the former primary is left': { own: ['app'], former: ['app', 'new'] },
  'this host is repaired after a restart of its agent': {
    own: ['app'],
    former: ['app'],
    hasAgentRestarted: true,
  },
  'a new agent finds that the former primary is removed': {
    hasAgentRestarted: true,
    isRemoved: true,
  },
  'it is intended': { differs: ['app'] },
};

for (const [title, later] of Object.entries(ENDS))
  test(`T5: a difference ends when ${title}`, async (t) => {
    t.deepEqual(await checksAfter(t, later), []);
  });
