// Tests how long a stand-in waits for the next koi-runner.
import { PRESETS } from '@koi/lib/config/timing-rules';
import test from 'ava';
import { standInPatience } from './stand-in.ts';

test('a stand-in waits longer on a host with slow times', (t) => {
  t.is(standInPatience(PRESETS.default.masterLease), 30_000);
  t.is(standInPatience(PRESETS.patient.masterLease), 80_000);
});
