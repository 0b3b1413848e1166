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

test('the core learns of a memory problem, and of its end', (t) => {
  const told: (string | undefined)[] = [];
  const watch = new ConditionWatch({
    directory: tmpdir(),
    http: undefined,
    clock: createClock(),
    feed: (input) => input.kind === 'condition' && told.push(input.condition.memoryProblem),
  });
  watch.noteMemoryProblem('it may be killed first');
  watch.start();
  watch.noteMemoryProblem(undefined);
  watch.stop();
  t.deepEqual(told, ['it may be killed first', undefined]);
});

test('a state directory that takes no writes is found without a write', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-condition-'));
  t.is(await obstacleToWrites(directory), '');
  rmSync(directory, { recursive: true });
  t.regex(await obstacleToWrites(directory), /ENOENT/);
});

test('a slow write is reported until a quick one follows, or for ten minutes', async (t) => {
  let now = 0;
  let check = Promise.withResolvers<() => void>();
  let slowWrite: number | undefined;
  const at = (_moment: number, run: () => void) => {
    check.resolve(run);
    return () => {};
  };
  const watch = new ConditionWatch({
    directory: tmpdir(),
    http: undefined,
    clock: { ...createClock(), now: () => now, at },
    feed: (input) => {
      if (input.kind === 'condition') slowWrite = input.condition.slowWrite;
    },
  });
  const checkAt = async (moment: number) => {
    const run = await check.promise;
    check = Promise.withResolvers();
    now = moment;
    run();
    await check.promise;
    return slowWrite;
  };
  watch.start();
  watch.noteWrite(800.2);
  t.is(slowWrite, 800);
  watch.noteWrite(20);
  t.is(slowWrite, undefined);
  watch.noteWrite(4_000);
  t.is(await checkAt(599_000), 4_000);
  t.is(await checkAt(600_000), undefined);
});
