// Tests when a volume is thawed for a service that does not stop, with the records of a real core.
import { FakeClock } from '@koi/lib/loop/fake-clock.fixture';
import test from 'ava';
import type { ServiceDefinition } from '../core/facts/service-definition.ts';
import { definition, Trial } from '../core/runner-core.fixture.ts';
import { FrozenVolumes } from './frozen-volumes.ts';

const settings = { agent: '/agents/drbd', shared: [], variables: { KOI_SET_DIRECTORY: '/srv' } };
const VOLUME: ServiceDefinition = {
  ...definition('volume', 10),
  place: { kind: 'directory', directory: '/services/10-volume', settings },
};

/** Returns the directories that are thawed within five seconds after these events on a master. */
function thawedAfter(events: (trial: Trial) => void, priority = 20): readonly string[] {
  const trial = Trial.master(VOLUME, {
    ...definition('web', priority),
    onFailure: { restarts: 1 },
  });
  events(trial);
  const clock = new FakeClock();
  const thawed: string[] = [];
  const volumes = new FrozenVolumes(clock, { warn: () => {} }, async (one) => thawed.push(one) > 0);
  for (const effect of trial.effects)
    if (effect.kind === 'record') volumes.noteRecord(effect.record);
  clock.pass(5_000);
  return thawed;
}

function failAndHang(trial: Trial): void {
  trial.feed({ kind: 'status-wanted', service: 'web' });
  trial.end('web', 1);
  trial.finish(0, ['stop']);
}

test('a volume is thawed if a failed service above it does not stop', (t) => {
  t.deepEqual(thawedAfter(failAndHang), ['/srv']);
});

test('a quick stop, a service below the volume and a switchover leave the backup alone', (t) => {
  const failAndStop = (trial: Trial) => {
    failAndHang(trial);
    trial.finish();
  };
  t.deepEqual(thawedAfter(failAndStop), []);
  t.deepEqual(thawedAfter(failAndHang, 5), []);
  t.deepEqual(
    thawedAfter((trial) => trial.assign({ target: 'standby', release: 1 })),
    [],
  );
});
