// Tests what the steps of a hand-back claim to start.
import test from 'ava';
import type { DepartureChoice } from './departure-choice.ts';
import { stepsOf } from './hand-back-plan.ts';

function titlesFor(agents: Readonly<Record<string, string>>): readonly string[] {
  const hosts = ['a', 'b'];
  const departures = Object.entries(agents).map(([service, agent]) => ({
    agent,
    handover: { service, primary: 'a', hosts, keepsStandbys: true },
    installed: hosts,
    unreleased: hosts,
  }));
  const steps = stepsOf({ departures, hasMaintenance: false } as unknown as DepartureChoice);
  return steps.filter(({ kind }) => kind === 'release').map(({ title }) => title);
}

test('a hand-back does not claim to start an application on a standby', (t) => {
  t.deepEqual(titlesFor({ db: 'postgresql', web: 'systemd-unit' }), [
    'starts db, web on a under systemd',
    'starts db on b under systemd, and any standby units of web',
  ]);
  t.deepEqual(titlesFor({ web: 'systemd-unit' }), [
    'starts web on a under systemd',
    'leaves web stopped on b, except for any units that run on standbys',
  ]);
});
