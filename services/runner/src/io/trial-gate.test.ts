// Tests that koi-runner waits for the end of a running `koi-admin try` before it acts again, and does not wait
// if there is none.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { lockDirectory } from '@koi/lib/daemon/directory-lock';
import type { Assignment } from '@koi/lib/protocol/report';
import test from 'ava';
import type { Input } from '../core/facts/input.ts';
import { TrialGate, trialDirectory } from './trial-gate.ts';

const assignment: Assignment = {
  term: 1,
  sequence: 1,
  session: '',
  number: 0,
  lease: undefined,
  maintenance: undefined,
  release: 0,
  master: undefined,
  recovery: 0,
  reconfigure: 0,
  reason: '',
  fewer: false,
  target: 'standby',
};
const END: Input = {
  kind: 'assignment',
  elector: 'a',
  assignment: { ...assignment, maintenance: { on: false, change: 2 } },
};

test('the core learns of the end of maintenance when each trial has ended', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-gate-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const said: string[] = [];
  const say = (text: string) => void said.push(text);
  const log = { info: say, warn: say };
  const gate = new TrialGate(directory, log);
  t.is(gate.pass(END, true), END);
  const ended: string[] = [];
  for (const service of ['web', 'store']) {
    const lock = await lockDirectory(trialDirectory(directory, service), () => {
      ended.push(service);
      void lock.release();
    });
  }
  t.deepEqual(ended, [], 'trials do not end each other');
  t.is(gate.pass(END, false), END, 'there was no maintenance');
  t.deepEqual(gate.pass(END, true), { ...END, assignment });
  await gate.whenOver(() => t.deepEqual(ended.toSorted(), ['store', 'web']));
  t.is(gate.pass(END, true), END);
  t.deepEqual(said, ['waiting for koi-admin try to finish on this host']);
});
