// Tests what an elector finds out about its own host: whether HTTP listens, and whether it could store a vote.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClock } from '@koi/lib/loop/clock';
import test from 'ava';
import type { HostCondition } from '../core/facts/host-condition.ts';
import { ConditionWatch, obstacleToWrites } from './condition-watch.ts';

test('a listener that cannot be opened is a problem until it is open, unless it has the default address', async (t) => {
  const problemsOf = async (http: string) => {
    const told: HostCondition[] = [];
    const watch = new ConditionWatch({
      directory: tmpdir(),
      http,
      clock: createClock(),
      feed: (input) => input.kind === 'condition' && told.push(input.condition),
    });
    await t.throwsAsync(watch.listen(() => Promise.reject(new Error('it is taken'))));
    watch.start();
    await watch.listen(() => Promise.resolve());
    watch.stop();
    return told.map((one) => `${one.http} ${one.httpProblem.split(':')[0]}`);
  };
  t.deepEqual(await problemsOf('10.0.0.1:42080'), ['network it is taken', 'network ']);
  t.deepEqual(await problemsOf('127.0.0.1:42080'), ['unset ']);
});

test('a state directory that takes no writes is found without a write', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-condition-'));
  t.is(await obstacleToWrites(directory), '');
  rmSync(directory, { recursive: true });
  t.regex(await obstacleToWrites(directory), /ENOENT/);
});
